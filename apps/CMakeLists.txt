# The tool, the samples and what they share: apps/lib/cli.

# The part of apps/lib/cli that scripts/demo needs. It must not use the server or an optional component.
set(base_sources exit_codes json_text output program sorted_rows terminal topic_reader window_text)
list(TRANSFORM base_sources REPLACE "^.+$" "${CMAKE_CURRENT_SOURCE_DIR}/lib/cli/\\0.cc")
weir_add_library(weir_cli_base ${base_sources})
weir_compile_fast(weir_cli_base)
target_include_directories(weir_cli_base PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
target_link_libraries(weir_cli_base PUBLIC weir::log weir::operators weir::input_text
                      PRIVATE $<BUILD_INTERFACE:weir_warnings>)

# Without the tests, the samples and the manual's programs are built only on request.
if(NOT WEIR_BUILD_TESTS)
  set(on_request EXCLUDE_FROM_ALL)
endif()

add_library(weir_result_view STATIC EXCLUDE_FROM_ALL samples/common/result_view.cc)
weir_compile_fast(weir_result_view)
target_link_libraries(weir_result_view PUBLIC weir_cli_base PRIVATE weir_warnings)

# scripts/demo builds only word_count_local, which shares everything but main() with word_count.
file(GLOB word_count_sources CONFIGURE_DEPENDS samples/word_count/*.cc)
list(FILTER word_count_sources EXCLUDE REGEX "/main\\.cc$")
add_library(weir_word_count STATIC EXCLUDE_FROM_ALL ${word_count_sources})
weir_compile_fast(weir_word_count)
target_link_libraries(weir_word_count PUBLIC weir_result_view PRIVATE weir_warnings)
add_executable(word_count_local ${on_request} samples/word_count/local/main.cc)
weir_compile_fast(word_count_local)
target_link_libraries(word_count_local PRIVATE weir_word_count weir_warnings)
if(WEIR_DEMO_ONLY)
  return()
endif()

find_package(CLI11 REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS lib/cli/*.cc)
list(REMOVE_ITEM sources ${base_sources})
weir_add_library(weir_cli ${sources})
weir_compile_fast(weir_cli)
target_link_libraries(weir_cli PUBLIC weir_cli_base weir::input weir::server weir::export weir::console
                      PRIVATE $<BUILD_INTERFACE:CLI11::CLI11> $<BUILD_INTERFACE:weir_warnings>)

file(GLOB sources CONFIGURE_DEPENDS samples/common/*.cc)
list(FILTER sources EXCLUDE REGEX "/result_view\\.cc$")
add_library(weir_samples STATIC EXCLUDE_FROM_ALL ${sources})
weir_compile_fast(weir_samples)
target_link_libraries(weir_samples PUBLIC weir_result_view weir_cli PRIVATE CLI11::CLI11 weir_warnings)

add_custom_target(weir_sample_programs)
file(GLOB mains CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} weir/main.cc samples/*/main.cc)
foreach(main IN LISTS mains)
  cmake_path(GET main PARENT_PATH folder)
  cmake_path(GET folder FILENAME program)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cc)
  list(REMOVE_ITEM sources ${word_count_sources})
  add_executable(${program} ${sources})
  weir_compile_fast(${program})
  if(folder MATCHES "^samples/")
    target_link_libraries(${program} PRIVATE weir_samples)
    set_target_properties(${program} PROPERTIES EXCLUDE_FROM_ALL "$<BOOL:${on_request}>")
    add_dependencies(weir_sample_programs ${program})
  endif()
  target_link_libraries(${program} PRIVATE weir_cli weir::s3 CLI11::CLI11 nlohmann_json::nlohmann_json
                        weir_warnings)
  target_compile_definitions(${program} PRIVATE WEIR_VERSION="${PROJECT_VERSION}")
endforeach()

target_link_libraries(weir PRIVATE weir::registry_client weir::registry weir::import_postgres weir::report
                      weir::console weir::main)
target_link_libraries(console_demo PRIVATE weir::console)
target_link_libraries(orders PRIVATE weir::main)
target_link_libraries(word_count PRIVATE weir_word_count)

include(InstallPrograms)
include(ParquetProgram)

# The programs of the manual, one per file. In another project, their names could clash with its own targets.
if(PROJECT_IS_TOP_LEVEL OR WEIR_BUILD_TESTS)
  file(GLOB examples CONFIGURE_DEPENDS examples/*.cc)
else()
  set(examples "")
endif()
foreach(source IN LISTS examples)
  cmake_path(GET source STEM example)
  add_executable(${example} ${on_request} ${source})
  target_link_libraries(${example} PRIVATE weir::main weir_warnings)
  weir_compile_program(${example})
endforeach()
if(TARGET avro_orders)
  set(messages ${CMAKE_CURRENT_BINARY_DIR}/crossings.pb)
  add_custom_command(OUTPUT ${messages}.cc ${messages}.h DEPENDS examples/crossings.proto
    COMMAND protobuf::protoc --cpp_out=. --proto_path=${CMAKE_CURRENT_SOURCE_DIR}/examples crossings.proto)
  add_library(crossings_messages STATIC EXCLUDE_FROM_ALL ${messages}.cc ${messages}.h)
  target_include_directories(crossings_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
  target_link_libraries(crossings_messages PUBLIC protobuf::libprotobuf)
  add_dependencies(weir_protos crossings_messages)
  target_link_libraries(crossings PRIVATE crossings_messages)
  target_link_libraries(avro_orders PRIVATE weir::registry)
  target_link_libraries(revenue PRIVATE weir::import_postgres)
endif()
