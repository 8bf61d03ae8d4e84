# weir::reflect: compiles its users with C++26 reflection, for [[=weir::json]]. Weir's libraries stay C++23.
add_library(weir_reflect INTERFACE)
add_library(weir::reflect ALIAS weir_reflect)
set_target_properties(weir_reflect PROPERTIES EXPORT_NAME reflect)
target_link_libraries(weir_reflect INTERFACE weir::state)
target_compile_features(weir_reflect INTERFACE cxx_std_26)
# Another compiler stops at the #error of <weir/state/reflection.h>, before it reports each annotation.
target_compile_definitions(weir_reflect INTERFACE WEIR_REFLECT)
target_compile_options(weir_reflect INTERFACE
  $<$<COMPILE_LANGUAGE:CXX>:$<IF:$<CXX_COMPILER_ID:GNU>,-freflection,-Wfatal-errors>>)
install(TARGETS weir_reflect EXPORT weirTargets)
