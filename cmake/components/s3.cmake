# weir::s3: s3:// URLs for tiered storage, backups and replay.
find_package(EXPAT ${weir_required})
weir_needs(s3 weir::http_client EXPAT::EXPAT)
file(GLOB s3_sources CONFIGURE_DEPENDS log/s3/*.cc)
weir_library(s3 DEPENDS log http_client SOURCES ${s3_sources} BASE_DIR log/include
  LINK_PRIVATE EXPAT::EXPAT OpenSSL::Crypto $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
# open_object_store() refers to this symbol weakly, which alone would not make the linker keep the library.
if(weir_library_type STREQUAL SHARED)
  target_link_options(weir_s3 INTERFACE "LINKER:--push-state,--no-as-needed,$<TARGET_FILE:weir::s3>,--pop-state")
else()
  target_link_options(weir_s3 INTERFACE LINKER:--undefined=weir_s3_component)
endif()
