# What makes the build short (docs/adr/0008).

set(weir_cache "$ENV{XDG_CACHE_HOME}")
if(NOT weir_cache)
  set(weir_cache "$ENV{HOME}/.cache")
endif()
# scripts/setup installs the tests' packages into this environment.
set(Python3_FIND_STRATEGY LOCATION)
set(Python3_FIND_UNVERSIONED_NAMES FIRST)
block(PROPAGATE WEIR_PYTHON)
  if(WEIR_BUILD_TESTS AND EXISTS ${weir_cache}/weir/python/bin/python3)
    set(Python3_EXECUTABLE ${weir_cache}/weir/python/bin/python3)
  endif()
  find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
  set(WEIR_PYTHON ${Python3_EXECUTABLE})
endblock()

# A project that fetches Weir does not edit it, so it gets the shortest full build.
set(weir_group_files 0)
if(NOT PROJECT_IS_TOP_LEVEL)
  set(weir_group_files 32)
endif()
set(WEIR_GROUP_FILES ${weir_group_files} CACHE STRING "Maximum source files compiled together (0: each alone)")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/scripts/compile_groups.py)

# The build type of the preset local (docs/adr/0056).
if(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL Local)
  set(weir_is_local TRUE)
  add_link_options(${weir_hide_templates})
  install(CODE [[message(FATAL_ERROR "The preset local leaves most of Weir unoptimized, so it cannot be installed. "
                                     "Use the preset release, as docs/guide/install.md describes.")]] ALL_COMPONENTS)
endif()
include(Optimization)

# The other builds check format strings at compile time. From version 11 on, fmt defines this macro itself.
if((weir_is_local OR NOT PROJECT_IS_TOP_LEVEL) AND fmt_VERSION VERSION_LESS 11)
  add_compile_definitions(FMT_CONSTEVAL=)
endif()

if(PROJECT_IS_TOP_LEVEL)
  # Otherwise ccache would miss every file that uses a precompiled header in a new clone.
  add_compile_options("$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
  include(CheckLinkerFlag)
  set(weir_mold_options -fuse-ld=mold)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    list(APPEND weir_mold_options -fno-link-libatomic)  # mold 2.40 cannot parse the linker script that g++ adds
  endif()
  check_linker_flag(CXX "${weir_mold_options}" WEIR_HAS_MOLD)
  if(WEIR_HAS_MOLD)
    add_link_options(${weir_mold_options})
  endif()
endif()

if(PROJECT_IS_TOP_LEVEL AND CMAKE_GENERATOR MATCHES "Ninja")
  # g++ collects its garbage from 1 GiB on, not from 128 MiB. So a compiler gets a core and 2 GiB of its own.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
  cmake_host_system_information(RESULT weir_cores QUERY NUMBER_OF_LOGICAL_CORES)
  cmake_host_system_information(RESULT weir_memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  math(EXPR weir_compilers "${weir_memory_mib} / 2048")
  if(weir_compilers GREATER weir_cores)
    set(weir_compilers ${weir_cores})
  elseif(weir_compilers EQUAL 0)
    set(weir_compilers 1)
  endif()
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${weir_compilers})
  set(CMAKE_JOB_POOL_COMPILE compilers)
endif()

# The library sources that the program of scripts/demo does not need, and exceptions to that. WEIR_DEMO_ONLY omits them.
# The preset local keeps them in separate groups, so that it finds the demo's groups in ccache. If the demo fails to
# link, add the file that defines the missing symbol to the exceptions.
set(weir_unused_by_demo
  "^log/(inspect|backup)/" "^log/client/embedded/(log_erasure|log_repair|bucket_takeover)"
  "^log/format/protocol/(frame|requests|backup_messages)"
  "^log/client/common/(consumer|commit_queue|fetches|membership)" "^runtime/(http/|lane/|io/shell_command)"
  "^state/serde/(field_codec|json_(kept_numbers|labels|layout|reader|scan|writer)|(list|protobuf)_serde|packed_)"
  "^operators/(calendar|changes|join|window|session)/" "^operators/task/(broadcast_|lane_clock)"
  "^operators/aggregate/(column|distinct_values|partial_values|quantile_sketch|rolling)"
  "^operators/app/(app_pages|app_snapshot_json|lanes_(calls|order|runner|runtime|status)|run_until_signal)"
  "^operators/app/(renamed_topics|replay_plan)" "^operators/plan/user_topics"
  "^operators/optimize/(direct_calls|explain|input_passes|packed_rows)")
set(weir_used_by_demo
  "/consumer_lag" "/http_(status|text)" "/global_(replica|store_writer)" "/grace_buffer"
  "/window_(plan|shape)" "/(calendar|time_zone|yearly_rule|zone_names)"
  "^runtime/lane/(commit_metadata|lane_map|retry_policy|session_claim|session_settings)")

# weir_is_unused_by_demo(VARIABLE SOURCE): SOURCE is relative to the project's root.
function(weir_is_unused_by_demo variable source)
  weir_matches_any(is_unused ${source} ${weir_unused_by_demo})
  weir_matches_any(is_exception ${source} ${weir_used_by_demo})
  if(is_exception)
    set(is_unused FALSE)
  endif()
  set(${variable} ${is_unused} PARENT_SCOPE)
endfunction()

# weir_compile_fast(TARGET): with the headers of cmake/precompiled.h, compiled once, by the first library, in
# groups of source files, and optimized as cmake/Optimization.cmake says. Call it last.
function(weir_compile_fast target)
  target_compile_options(${target} PRIVATE ${weir_sanitizer_options})
  weir_compile_in_groups(${target} BY_TEMPERATURE)
  if(NOT WEIR_PRECOMPILE)
    return()
  endif()
  if(target STREQUAL weir_runtime)
    target_precompile_headers(${target} PRIVATE <cmake/precompiled.h>)
  else()
    target_precompile_headers(${target} REUSE_FROM weir_runtime)
  endif()
endfunction()

# weir_compile_program(TARGET): like weir_compile_fast, for a program that uses the DSL. These share the header of
# weir::precompiled.
function(weir_compile_program target)
  weir_compile_in_groups(${target} BY_TEMPERATURE)
  if(NOT WEIR_PRECOMPILE)
    return()
  endif()
  if(NOT TARGET weir_program_header)
    add_library(weir_program_header OBJECT ${PROJECT_SOURCE_DIR}/cmake/precompiled.cc)
    target_link_libraries(weir_program_header PRIVATE weir::precompiled weir_warnings)
  endif()
  target_precompile_headers(${target} REUSE_FROM weir_program_header)
endfunction()

# weir_mix_in_optimized(UNIT...): what the hot units need in the build type Local, whose other units have -O0. Both
# compilers refuse a header that was precompiled at -O0. For clang, it differs only in two predefined macros.
function(weir_mix_in_optimized)
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS -Xclang -fno-validate-pch)
  else()
    set_property(SOURCE ${ARGN} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
  endif()
endfunction()

# weir_compile_in_groups(TARGET [BY_TEMPERATURE]): its .cc files together, as scripts/compile_groups.py puts them.
# When a name that a file got since the last configuration clashes with one of its group, configure again.
function(weir_compile_in_groups target)
  if(NOT WEIR_GROUP_FILES)
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  set(others ${sources})
  list(FILTER sources INCLUDE REGEX "^[^$]*\\.cc$")
  list(FILTER others EXCLUDE REGEX "^[^$]*\\.cc$")
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    set(temperature all)
    set(is_unused FALSE)
    if(BY_TEMPERATURE IN_LIST ARGN AND weir_has_temperatures)
      weir_temperature_of(temperature ${source})
      if(weir_is_local)
        weir_is_unused_by_demo(is_unused ${source})
      endif()
    endif()
    if(NOT is_unused)
      list(APPEND ${temperature}_sources ${source})
    elseif(NOT WEIR_DEMO_ONLY)
      list(APPEND ${temperature}_rest_sources ${source})
    endif()
  endforeach()
  # The linker keeps the first copy of each template, so the most optimized objects come first.
  foreach(temperature all hot cold)
    foreach(part ${temperature} ${temperature}_rest)
      if(${part}_sources)
        weir_group_sources(groups ${target}/${part} ${${part}_sources})
        set_property(SOURCE ${groups} APPEND PROPERTY COMPILE_OPTIONS ${weir_${temperature}_options})
        list(APPEND others ${groups})
        if(weir_is_local AND temperature STREQUAL hot)
          weir_mix_in_optimized(${groups})
        endif()
      endif()
    endforeach()
  endforeach()
  set_target_properties(${target} PROPERTIES SOURCES "${others}")
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
endfunction()

# weir_group_sources(VARIABLE FOLDER FILE...): writes groups of the files to groups/FOLDER, and returns what to compile.
function(weir_group_sources variable folder)
  if(ARGC EQUAL 3)  # one file: starting the script would only cost time
    cmake_path(ABSOLUTE_PATH ARGV2 BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE source)
    set(${variable} ${source} PARENT_SCOPE)
    return()
  endif()
  execute_process(COMMAND ${WEIR_PYTHON} scripts/compile_groups.py ${PROJECT_BINARY_DIR}/groups/${folder}
    ${WEIR_GROUP_FILES} ${ARGN}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE grouped OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "\n" ";" grouped "${grouped}")
  list(TRANSFORM grouped PREPEND "${PROJECT_SOURCE_DIR}/" REGEX "^[^/]")
  set(${variable} ${grouped} PARENT_SCOPE)
endfunction()
