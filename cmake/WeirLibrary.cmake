include(InstallBinaries)

# weir_library(NAME [DEPENDS folder...] [LINK_PUBLIC target...] [LINK_PRIVATE target...] [EXCLUDE regex])
#
# One call per top-level folder: the library weir::NAME from every .cc below NAME/, public headers
# from NAME/include (each compiled alone by the target all_verify_interface_header_sets), install rules.
function(weir_library name)
  cmake_parse_arguments(arg "" "EXCLUDE;BASE_DIR" "DEPENDS;LINK_PUBLIC;LINK_PRIVATE;SOURCES;HEADERS" ${ARGN})
  if(arg_SOURCES)
    set(sources ${arg_SOURCES})
    set(headers ${arg_HEADERS})
    set(base_dirs ${PROJECT_SOURCE_DIR}/runtime/include ${PROJECT_SOURCE_DIR}/operators/include)
    if(arg_BASE_DIR)
      set(base_dirs ${arg_BASE_DIR})
    endif()
  else()
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${name}/*.cc)
    file(GLOB_RECURSE headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${name}/include/weir/${name}/*.h)
    list(FILTER sources EXCLUDE REGEX "/${name}/testing/")
    list(FILTER headers EXCLUDE REGEX "/${name}/testing/")
    if(arg_EXCLUDE)
      list(FILTER sources EXCLUDE REGEX "${arg_EXCLUDE}")
      list(FILTER headers EXCLUDE REGEX "${arg_EXCLUDE}")
    endif()
    set(base_dirs ${PROJECT_SOURCE_DIR}/${name}/include)
  endif()
  weir_add_library(weir_${name} ${sources})
  add_library(weir::${name} ALIAS weir_${name})
  set_target_properties(weir_${name} PROPERTIES EXPORT_NAME ${name} VERIFY_INTERFACE_HEADER_SETS ON)
  target_sources(weir_${name} PUBLIC FILE_SET HEADERS BASE_DIRS ${base_dirs} FILES ${headers})
  target_include_directories(weir_${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_features(weir_${name} PUBLIC cxx_std_23)
  foreach(dependency IN LISTS arg_DEPENDS)
    target_link_libraries(weir_${name} PUBLIC weir::${dependency})
  endforeach()
  target_link_libraries(weir_${name} PUBLIC ${arg_LINK_PUBLIC} PRIVATE ${arg_LINK_PRIVATE} $<BUILD_INTERFACE:weir_warnings>)
  weir_compile_fast(weir_${name})
  weir_install_library(weir_${name})
endfunction()

# weir_needs(COMPONENT TARGET...): leaves the calling file if a target is missing. A project that includes Weir then
# lacks that optional component, and still configures unless it links it.
macro(weir_needs component)
  foreach(weir_needed ${ARGN})
    if(NOT TARGET ${weir_needed})
      message(STATUS "weir::${component} is not available, because ${weir_needed} was not found. "
                     "To use it, run ${PROJECT_SOURCE_DIR}/scripts/setup and configure again")
      return()
    endif()
  endforeach()
endmacro()

add_custom_target(weir_protos)  # all generated code, for tools that read sources

# weir_proto(LIBRARY file.proto): its generated code becomes part of weir_LIBRARY, which includes it as
# "file.pb.h". A target of its own, without our warnings.
function(weir_proto library proto)
  get_filename_component(name ${proto} NAME_WE)
  get_filename_component(folder ${PROJECT_SOURCE_DIR}/${proto} DIRECTORY)
  set(generated ${PROJECT_BINARY_DIR}/generated/${library})
  file(MAKE_DIRECTORY ${generated})
  add_custom_command(
    OUTPUT ${generated}/${name}.pb.cc ${generated}/${name}.pb.h
    COMMAND protobuf::protoc --cpp_out=${generated} --proto_path=${folder} ${PROJECT_SOURCE_DIR}/${proto}
    DEPENDS ${PROJECT_SOURCE_DIR}/${proto})
  set(target weir_${library}_${name}_proto)
  add_library(${target} OBJECT ${generated}/${name}.pb.cc ${generated}/${name}.pb.h)
  target_link_libraries(${target} PUBLIC protobuf::libprotobuf)
  add_dependencies(weir_${library} ${target})
  add_dependencies(weir_protos ${target})
  target_sources(weir_${library} PRIVATE $<TARGET_OBJECTS:${target}>)
  target_include_directories(weir_${library} SYSTEM PRIVATE ${generated})
endfunction()

# weir_messages(LIBRARY folder/NAME.schema): its generated codecs become part of weir_LIBRARY, and everything in
# this project that links it can include "folder/NAME.h".
function(weir_messages library schema)
  get_filename_component(name ${schema} NAME_WE)
  get_filename_component(folder ${schema} DIRECTORY)
  set(root ${PROJECT_BINARY_DIR}/generated/messages)
  set(generator ${PROJECT_SOURCE_DIR}/scripts/generate_messages.py)
  set(outputs ${root}/${folder}/${name}.h ${root}/${folder}/${name}.cc)
  add_custom_command(OUTPUT ${outputs} DEPENDS ${generator} ${PROJECT_SOURCE_DIR}/${schema}
    COMMAND ${WEIR_PYTHON} ${generator} ${PROJECT_SOURCE_DIR}/${schema} ${root}/${folder})
  add_custom_target(weir_${name}_messages DEPENDS ${outputs})
  add_dependencies(weir_${library} weir_${name}_messages)
  add_dependencies(weir_protos weir_${name}_messages)
  weir_is_unused_by_demo(is_unused ${folder}/${name}.cc)
  if(NOT WEIR_DEMO_ONLY OR NOT is_unused)
    target_sources(weir_${library} PRIVATE ${outputs})
    weir_temperature_of(temperature ${folder}/${name}.cc)
    if(temperature STREQUAL cold)
      set_property(SOURCE ${outputs} APPEND PROPERTY COMPILE_OPTIONS ${weir_cold_options})
    endif()
  endif()
  target_include_directories(weir_${library} SYSTEM PUBLIC $<BUILD_INTERFACE:${root}>)
endfunction()
