# Every third-party package in one place. RocksDB is found last: its config puts modules for TBB, zstd
# and lz4 on CMAKE_MODULE_PATH that change what later calls find.
include(${CMAKE_CURRENT_LIST_DIR}/ImportLibrary.cmake)
find_package(Threads REQUIRED)
find_package(fmt 9 REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
find_package(TBB REQUIRED)
find_package(Protobuf REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(simdjson REQUIRED)
find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
find_package(zstd REQUIRED)
find_package(PkgConfig REQUIRED)
# Not called lz4: its variables would be taken for those of RocksDB's module.
pkg_check_modules(weir_lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(weir_xxhash REQUIRED IMPORTED_TARGET libxxhash)
if(NOT WEIR_DEMO_ONLY)
  find_package(OpenSSL 3 REQUIRED)
  pkg_check_modules(weir_rdkafka REQUIRED IMPORTED_TARGET rdkafka>=2.0.2)
  # On Debian 13, pkg-config needs most of a minute for RE2's dependencies on Abseil. Weir calls none of them.
  weir_import_library(re2 re2/re2.h)
endif()
# Debian ships neither a CMake nor a pkg-config file for cctz.
weir_import_library(cctz)
set(weir_saved_module_path "${CMAKE_MODULE_PATH}")
find_package(RocksDB REQUIRED)
set(CMAKE_MODULE_PATH "${weir_saved_module_path}")
