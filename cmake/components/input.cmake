# The reader of files, which is internal. Its two lower parts are libraries of their own, so that the export needs no
# decompressor and scripts/demo compiles only what it uses.
set(input_dir ${PROJECT_SOURCE_DIR}/apps/lib/input)
if(NOT WEIR_DEMO_ONLY)
  file(GLOB input_json_sources CONFIGURE_DEPENDS ${input_dir}/json/*.cc ${input_dir}/parquet/*.cc)
  weir_library(input_json DEPENDS runtime SOURCES ${input_json_sources} BASE_DIR ${input_dir}/include
    HEADERS ${input_dir}/include/weir/export/value.h ${input_dir}/include/weir/main/file_format.h)
endif()

if(WEIR_BUILD_APPS)
  set(input_required REQUIRED)
endif()
find_package(LibLZMA ${input_required})
find_package(BZip2 ${input_required})
weir_needs(input LibLZMA::LibLZMA BZip2::BZip2)
file(GLOB input_text_sources CONFIGURE_DEPENDS ${input_dir}/text/*.cc)
weir_library(input_text DEPENDS runtime SOURCES ${input_text_sources} BASE_DIR ${input_dir}/include
  LINK_PRIVATE ZLIB::ZLIB zstd::libzstd_shared LibLZMA::LibLZMA BZip2::BZip2 Iconv::Iconv)
if(WEIR_DEMO_ONLY)
  return()
endif()

weir_needs(input weir::schemas)
file(GLOB input_sources CONFIGURE_DEPENDS ${input_dir}/*.cc)
weir_library(input DEPENDS input_json input_text schemas operators SOURCES ${input_sources}
  BASE_DIR ${input_dir}/include LINK_PRIVATE TBB::tbb)
