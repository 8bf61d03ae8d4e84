# pkg-config files, derived from the targets: weir.pc for weir::weir, and weir-NAME.pc for each library.

# The pkg-config module of each third-party target, or its linker option if it has none.
set(weir_pkg_config_names
  Boost::headers= BZip2::BZip2=-lbz2 CURL::libcurl=libcurl EXPAT::EXPAT=expat fmt::fmt=fmt LibLZMA::LibLZMA=liblzma
  nlohmann_json::nlohmann_json=nlohmann_json OpenSSL::Crypto=libcrypto OpenSSL::SSL=libssl PkgConfig::weir_libpq=libpq
  PkgConfig::weir_lz4=liblz4 PkgConfig::weir_pcre2=libpcre2-8 PkgConfig::weir_rdkafka=rdkafka weir_re2::re2=-lre2
  PkgConfig::weir_xxhash=libxxhash protobuf::libprotobuf=protobuf RocksDB::rocksdb-shared=rocksdb
  simdjson::simdjson=simdjson Snappy::snappy=-lsnappy TBB::tbb=tbb Threads::Threads=-pthread
  weir_utf8proc::utf8proc=-lutf8proc ZLIB::ZLIB=zlib zstd::libzstd_shared=libzstd)
if(Iconv_IS_BUILT_IN)
  list(APPEND weir_pkg_config_names Iconv::Iconv=)
else()
  list(APPEND weir_pkg_config_names Iconv::Iconv=-liconv)
endif()

# weir_pkg_config_name(VARIABLE TARGET)
function(weir_pkg_config_name variable target)
  if(weir_pkg_config_names MATCHES "(^|;)${target}=([^;]*)")
    set(${variable} "${CMAKE_MATCH_2}" PARENT_SCOPE)
  elseif(target MATCHES "^weir(::|_)weir$")
    set(${variable} weir PARENT_SCOPE)
  elseif(target MATCHES "^weir(::|_)([a-z0-9_]+)$")
    set(${variable} weir-${CMAKE_MATCH_2} PARENT_SCOPE)
  else()
    message(FATAL_ERROR "${target} has no pkg-config name; add it to ${CMAKE_CURRENT_FUNCTION_LIST_FILE}")
  endif()
endfunction()

# weir_pkg_config_file(TARGET): writes and installs its file. The libraries are static, so no dependency is private.
function(weir_pkg_config_file target)
  get_property(links TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES)
  list(FILTER links EXCLUDE REGEX "BUILD_INTERFACE|^::@")
  list(TRANSFORM links REPLACE "^\\$<LINK_ONLY:(.*)>$" "\\1")
  get_property(options TARGET ${target} PROPERTY INTERFACE_LINK_OPTIONS)
  list(TRANSFORM options REPLACE "^LINKER:" "-Wl,")
  if(NOT target STREQUAL weir_weir)
    list(APPEND options "-L\${libdir}" -l${target})
  endif()
  set(modules "")
  foreach(link IN LISTS links)
    weir_pkg_config_name(name ${link})
    if(name MATCHES "^-")
      list(APPEND options ${name})
    else()
      list(APPEND modules ${name})
    endif()
  endforeach()
  get_property(definitions TARGET ${target} PROPERTY INTERFACE_COMPILE_DEFINITIONS)
  list(TRANSFORM definitions PREPEND " -D")

  # The prefix is relative to the file, because `cmake --install --prefix` and the packages choose it later.
  file(RELATIVE_PATH prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
  string(REGEX REPLACE "/$" "" prefix ${prefix})
  set(base "\${prefix}")
  cmake_path(APPEND base ${CMAKE_INSTALL_LIBDIR} OUTPUT_VARIABLE libdir)
  cmake_path(APPEND base ${CMAKE_INSTALL_INCLUDEDIR} OUTPUT_VARIABLE includedir)
  list(JOIN modules ", " modules)
  list(JOIN options " " options)
  list(JOIN definitions "" definitions)
  weir_pkg_config_name(name ${target})
  configure_file(${PROJECT_SOURCE_DIR}/cmake/weir.pc.in pkgconfig/${name}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/pkgconfig/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endfunction()
