# weir-parquet, if Apache Arrow is found (docs/adr/0077). apps/CMakeLists.txt includes this file.

set(WEIR_ARROW_WHEEL ${weir_cache}/weir/arrow/pyarrow CACHE PATH "The folder of an unpacked pyarrow wheel")

# A conda environment that is merely on PATH has another C++ library.
find_package(Parquet CONFIG QUIET NO_SYSTEM_ENVIRONMENT_PATH)
file(GLOB wheel_libraries ${WEIR_ARROW_WHEEL}/libparquet.so.* ${WEIR_ARROW_WHEEL}/libarrow.so.*)
if(TARGET Parquet::parquet_shared AND Parquet_VERSION VERSION_GREATER_EQUAL 25)
  set(arrow Parquet::parquet_shared)
elseif(wheel_libraries)
  set(arrow weir_arrow_wheel)
  add_library(${arrow} INTERFACE IMPORTED)
  target_include_directories(${arrow} INTERFACE ${WEIR_ARROW_WHEEL}/include)
  target_link_libraries(${arrow} INTERFACE ${wheel_libraries})
  install(PROGRAMS ${wheel_libraries} DESTINATION ${weir_library_dir} COMPONENT parquet)
else()
  message(STATUS "Parquet is not available; run scripts/setup --parquet, or install Apache Arrow 25 or later")
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS parquet/*.cc)
add_executable(weir-parquet ${sources})
weir_compile_fast(weir-parquet)
target_include_directories(weir-parquet PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(weir-parquet PRIVATE weir::input_json ${arrow} weir_warnings)
# Arrow's macros use __COUNTER__. Unlike those of a target, a source's options follow -Wpedantic.
get_target_property(sources weir-parquet SOURCES)
set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)
if(arrow STREQUAL weir_arrow_wheel)  # its libraries are installed
  set_target_properties(weir-parquet PROPERTIES INSTALL_RPATH_USE_LINK_PATH OFF)
endif()
weir_install_program(weir-parquet parquet)
