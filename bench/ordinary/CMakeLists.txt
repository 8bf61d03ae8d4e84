add_executable(weir_ordinary latency.cc main.cc plain_jobs.cc special_jobs.cc state_jobs.cc)
weir_compile_fast(weir_ordinary)
weir_proto(ordinary bench/ordinary/order.proto)
target_include_directories(weir_ordinary PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_ordinary PRIVATE weir::main protobuf::libprotobuf weir_warnings)
# g++ 16 warns of the destructor in std::optional<Sizes>::emplace(), although reset() has just emptied the optional.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
  set_property(SOURCE special_jobs.cc APPEND PROPERTY COMPILE_OPTIONS -Wno-maybe-uninitialized)
endif()
