# How much the sources of each folder are optimized when files are compiled in groups (docs/adr/0008).
#
#   hot    -O2    Any folder that is not listed here, so that a new or moved file cannot be slow by mistake.
#   warm   -O1    With g++, this takes about 0.7 of the time of -O2.
#   cold   -Os    So does this, and the code has half the size. clang uses -Og, which keeps the precompiled header.
#
# A folder includes its subfolders. The build type Local has its own rule in LocalOptimization.cmake.

# Nothing here runs for every record or batch of a stream application.
set(weir_warm_folders
  apps/lib/export apps/samples/chat_sessions apps/samples/orders apps/weir
  log/cluster/controller log/cluster/net log/cluster/node log/cluster/raft log/coordinator/group log/coordinator/share
  log/directory log/inspect/stored log/inspect/verify log/s3 log/server/security log/storage/remote log/storage/tiering
  operators/instances operators/query operators/testing operators/upgrade
  runtime/http runtime/testing state/checkpoint tests)

# Planning, administration and reports.
set(weir_cold_folders
  apps/lib/console apps/lib/registry apps/lib/report apps/samples/console_demo
  log/backup log/format/metadata log/inspect/dump log/server/admin log/server/shared
  operators/optimize operators/plan state/registry)

foreach(folder IN LISTS weir_warm_folders weir_cold_folders)
  if(PROJECT_IS_TOP_LEVEL AND NOT IS_DIRECTORY ${PROJECT_SOURCE_DIR}/${folder})
    message(FATAL_ERROR "cmake/Optimization.cmake lists the folder ${folder}, which does not exist. Correct or remove it.")
  endif()
endforeach()
list(TRANSFORM weir_warm_folders REPLACE "(.+)" "^\\1/" OUTPUT_VARIABLE weir_warm_sources)
list(TRANSFORM weir_cold_folders REPLACE "(.+)" "^\\1/" OUTPUT_VARIABLE weir_cold_sources)
if(weir_is_local)
  include(LocalOptimization)
endif()

# weir_matches_any(VARIABLE TEXT PATTERN...). One expression would not do, because CMake allows it only nine groups.
function(weir_matches_any variable text)
  set(${variable} FALSE PARENT_SCOPE)
  foreach(pattern IN LISTS ARGN)
    if(text MATCHES "${pattern}")
      set(${variable} TRUE PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# weir_temperature_of(VARIABLE SOURCE): hot, warm or cold. SOURCE is relative to the project's root.
function(weir_temperature_of variable source)
  if(weir_is_local)
    weir_matches_any(is_hot ${source} ${weir_local_sources})
    weir_matches_any(is_excluded ${source} ${weir_local_exclusions})
    if(is_hot AND NOT is_excluded)
      set(${variable} hot PARENT_SCOPE)
    else()
      set(${variable} warm PARENT_SCOPE)
    endif()
    return()
  endif()
  set(${variable} hot PARENT_SCOPE)
  foreach(temperature warm cold)
    weir_matches_any(is_listed ${source} ${weir_${temperature}_sources})
    if(is_listed)
      set(${variable} ${temperature} PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# Weir chooses its own levels unless a parent project has chosen one. A debug build would only get more groups, each of
# which costs time.
string(TOUPPER "${CMAKE_BUILD_TYPE}" weir_build_type)
set(weir_chooses_levels FALSE)
if(NOT CMAKE_CONFIGURATION_TYPES AND weir_build_type MATCHES "^(RELEASE|RELWITHDEBINFO)?$")
  set(weir_chooses_levels TRUE)
endif()
if(NOT PROJECT_IS_TOP_LEVEL)
  include(ChosenOptimization)
  weir_report_missing_build_type()
  weir_has_explicit_level(weir_parent_has_level)
  if(weir_parent_has_level)
    set(weir_chooses_levels FALSE)
  elseif(weir_chooses_levels)
    add_compile_options(-O2)
  endif()
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    add_compile_definitions(NDEBUG)
  endif()
endif()

if(weir_is_local)
  set(weir_has_temperatures TRUE)
  set(weir_hot_options -O2)
elseif(weir_chooses_levels AND WEIR_GROUP_FILES)
  set(weir_has_temperatures TRUE)
  # -O1 and -Og can share the precompiled header with -O2. Below -O2, g++'s warning is often wrong.
  set(weir_warm_options -O1 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  set(weir_cold_options -Og)
  # On x86, -O2 implies these options, and g++ 14 refuses the precompiled header if they differ.
  include(CheckCXXCompilerFlag)
  check_cxx_compiler_flag(-munroll-only-small-loops WEIR_HAS_SMALL_LOOP_UNROLLING)
  if(WEIR_HAS_SMALL_LOOP_UNROLLING)
    list(APPEND weir_warm_options -munroll-only-small-loops -mvzeroupper)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    set(weir_cold_options -Os -Wno-maybe-uninitialized)
  endif()
endif()
