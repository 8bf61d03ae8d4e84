cmake_minimum_required(VERSION 3.25...4.4)
project(weir VERSION 0.7.0 LANGUAGES CXX DESCRIPTION "Ordered, stateful stream processing with the log built in")

option(WEIR_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
set(WEIR_TEST_PARTS "" CACHE STRING "Which tests are built: parts or tiers (empty: all)")
# Each part belongs to one tier. The presets of the same names build them, and CI runs both.
set(weir_local_tier runtime log server cluster state operators components streams_cases apps crash scripts released
  readme)
set(weir_release_tier backend compat simulation integration reflect fuzz bench package)
if(NOT WEIR_TEST_PARTS)
  set(WEIR_TEST_PARTS local_tier release_tier)
endif()
foreach(tier local_tier release_tier)
  string(REPLACE ${tier} "${weir_${tier}}" WEIR_TEST_PARTS "${WEIR_TEST_PARTS}")
endforeach()
set(WEIR_TEST_MENTIONS "" CACHE STRING "Only test files with a line that matches this (empty: all)")
set(WEIR_TEST_OPTIONS "" CACHE STRING "Compiler options of the tests alone, after all others")
set(WEIR_TEST_SHARDS 0 CACHE STRING
    "Processes that share the cases of a test program (0: one for each case, which ctest then knows by name)")
option(WEIR_BUILD_BENCH "Build the benchmarks (with the tests: always, they are run once)" OFF)
option(WEIR_BUILD_APPS "Build the weir tool and the programs" ${PROJECT_IS_TOP_LEVEL})
option(WEIR_BUILD_COMPONENTS "Require, build and install every library (always, with the programs or the tests)"
  ${PROJECT_IS_TOP_LEVEL})
option(WEIR_BUILD_FUZZERS "Build the fuzzers of tests/fuzz (clang only; preset fuzz)" OFF)
option(WEIR_PRECOMPILE "Precompile the headers that nearly every file includes" ON)
option(WEIR_DEMO_ONLY "Build only the program of scripts/demo, and require only its packages (preset demo)" OFF)
option(WEIR_WERROR "Treat warnings as errors" OFF)

set(CMAKE_CXX_STANDARD 23)  # the public headers need only C++20 (docs/adr/0005)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)  # the others: programs, examples, debug
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
# The static libraries can be linked into a shared one. Programs get -fPIC too, not -fPIE, because they share the
# libraries' precompiled header. Without the second flag, g++ would stop inlining exported functions.
add_compile_options(-fPIC -fno-semantic-interposition)

set(weir_required "")  # the argument of find_package for what only the optional components need
set(weir_is_on_demand FALSE)
if(WEIR_BUILD_COMPONENTS OR WEIR_BUILD_APPS OR WEIR_BUILD_TESTS OR WEIR_BUILD_BENCH OR WEIR_BUILD_FUZZERS)
  set(weir_required REQUIRED)
elseif(NOT PROJECT_IS_TOP_LEVEL)
  # The parent project compiles only the libraries that it links, and installs none.
  set(weir_is_on_demand TRUE)
  set_directory_properties(PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(Dependencies)
include(BuildSpeed)
include(Warnings)
include(WeirLibrary)
if(PROJECT_IS_TOP_LEVEL OR WEIR_BUILD_TESTS)
  include(Checks)
endif()

weir_library(runtime LINK_PUBLIC fmt::fmt Threads::Threads LINK_PRIVATE Boost::headers weir_utf8proc::utf8proc)
weir_library(log DEPENDS runtime
  EXCLUDE "/log/(s3|client/kafka|(cluster|server)/[a-z]+)/[^/]*$|/(kafka_backend|server|shared_log|backup_client|group_admin|log_monitor|cluster_admin|cluster_options|s3[a-z_]*)\\.h$"
  LINK_PRIVATE TBB::tbb ZLIB::ZLIB Snappy::snappy zstd::libzstd_shared PkgConfig::weir_lz4 PkgConfig::weir_xxhash
  $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
target_compile_definitions(weir_log PRIVATE ZLIB_CONST)  # for whichever file of a group includes zlib.h first
weir_messages(log log/format/protocol/requests.schema)
weir_messages(log log/format/protocol/records.schema)
weir_messages(log log/format/protocol/backup_messages.schema)
weir_messages(log log/format/protocol/share_messages.schema)
weir_library(state DEPENDS runtime EXCLUDE "/state/(avro|schemas|registry)/"
  LINK_PUBLIC nlohmann_json::nlohmann_json Boost::headers
  LINK_PRIVATE TBB::tbb RocksDB::rocksdb-shared protobuf::libprotobuf simdjson::simdjson)
weir_proto(state state/checkpoint/position_record.proto)
weir_library(operators DEPENDS runtime state LINK_PRIVATE protobuf::libprotobuf)
target_compile_definitions(weir_operators PRIVATE WEIR_ZONEINFO_DIR="${WEIR_ZONEINFO_DIR}")
weir_proto(operators operators/plan/recorded_plan.proto)
weir_proto(operators operators/instances/assignment.proto)

if(WEIR_DEMO_ONLY)
  include(components/input)
  add_subdirectory(apps)
  return()
endif()

file(GLOB kafka_sources CONFIGURE_DEPENDS log/client/kafka/*.cc)
weir_library(kafka DEPENDS log SOURCES ${kafka_sources} HEADERS log/include/weir/log/kafka_backend.h
  BASE_DIR log/include LINK_PRIVATE PkgConfig::weir_rdkafka $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
file(GLOB_RECURSE server_sources CONFIGURE_DEPENDS log/cluster/*.cc log/server/*.cc)
weir_library(server DEPENDS log kafka SOURCES ${server_sources}
  HEADERS log/include/weir/log/server.h log/include/weir/log/shared_log.h
          log/include/weir/log/cluster_admin.h log/include/weir/log/cluster_options.h
          log/include/weir/log/backup_client.h log/include/weir/log/group_admin.h
          log/include/weir/log/log_monitor.h
  BASE_DIR log/include LINK_PRIVATE Boost::headers OpenSSL::SSL OpenSSL::Crypto weir_re2::re2)
foreach(part raft controller replica shard)
  weir_messages(server log/format/protocol/${part}_messages.schema)
endforeach()

# weir::weir and <weir/weir.h>: everything that an application on the embedded log needs.
add_library(weir_weir INTERFACE)
add_library(weir::weir ALIAS weir_weir)
set_target_properties(weir_weir PROPERTIES EXPORT_NAME weir VERIFY_INTERFACE_HEADER_SETS ON)
target_sources(weir_weir INTERFACE FILE_SET HEADERS BASE_DIRS operators/include FILES operators/include/weir/weir.h)
target_link_libraries(weir_weir INTERFACE weir::log weir::server weir::operators)
install(TARGETS weir_weir EXPORT weirTargets FILE_SET HEADERS)
include(components/reflect)

# weir::testing: TopologyTestDriver and, in a library of its own so that tests of the lower layers need
# no upper one, manual clock, in-memory files and log.
file(GLOB runtime_testing_sources CONFIGURE_DEPENDS runtime/testing/*.cc)
file(GLOB runtime_testing_headers CONFIGURE_DEPENDS runtime/include/weir/runtime/testing/*.h)
weir_library(runtime_testing DEPENDS runtime SOURCES ${runtime_testing_sources} HEADERS ${runtime_testing_headers})
file(GLOB testing_sources CONFIGURE_DEPENDS operators/testing/*.cc)
file(GLOB testing_headers CONFIGURE_DEPENDS operators/include/weir/operators/testing/*.h)
weir_library(testing DEPENDS runtime_testing state operators SOURCES ${testing_sources} HEADERS ${testing_headers})

# The optional components, each after those that it uses.
if(weir_required OR NOT PROJECT_IS_TOP_LEVEL)
  foreach(component schemas registry_client registry input export import s3 report console)
    include(components/${component})
  endforeach()
endif()

if(WEIR_BUILD_APPS)
  add_subdirectory(apps)
  include(components/main)
endif()
if(WEIR_BUILD_TESTS)
  enable_testing()
  include(Tests)
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${PROJECT_SOURCE_DIR}/tests/support/aws_environment.cmake)
  add_subdirectory(tests)
endif()
if(WEIR_BUILD_BENCH OR (WEIR_BUILD_TESTS AND "bench" IN_LIST WEIR_TEST_PARTS))
  add_subdirectory(bench)
endif()
if(WEIR_BUILD_FUZZERS OR (WEIR_BUILD_TESTS AND "fuzz" IN_LIST WEIR_TEST_PARTS))
  add_subdirectory(tests/fuzz)
endif()
if(NOT PROJECT_IS_TOP_LEVEL AND NOT WEIR_BUILD_APPS)
  include(components/main)
endif()
include(Package)
