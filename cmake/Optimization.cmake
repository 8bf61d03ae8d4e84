# How much each source file is optimized when files are compiled in groups (docs/adr/0008).
#
#   hot    -O2; -O1 with WEIR_SANITIZE      The files of HotSources.cmake, which profiles show.
#   cold   -Og; -O0 in the build type Local  All others.
include(HotSources)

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

# weir_temperature_of(VARIABLE SOURCE): hot or cold. SOURCE is relative to the project's root.
function(weir_temperature_of variable source)
  weir_matches_any(is_hot ${source} ${weir_hot_sources})
  weir_matches_any(is_exception ${source} ${weir_cold_exceptions})
  if(is_hot AND NOT is_exception)
    set(${variable} hot PARENT_SCOPE)
  else()
    set(${variable} cold PARENT_SCOPE)
  endif()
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
  if(WEIR_SANITIZE)
    set(weir_hot_options -O1)
  endif()
elseif(weir_chooses_levels AND WEIR_GROUP_FILES)
  set(weir_has_temperatures TRUE)
  # -Og can share the precompiled header with -O2. Below -O2, g++'s warning is often wrong.
  set(weir_cold_options -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    # -O2 implies these options, and g++ refuses the precompiled header if they differ.
    list(APPEND weir_cold_options -munroll-only-small-loops -mvzeroupper)
  endif()
endif()
