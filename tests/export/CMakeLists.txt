weir_tests(export DEPENDS weir::export weir::import weir::runtime_testing)

if(WEIR_BUILD_APPS)
  foreach(module files files_redrive)
    weir_python_test(export.${module} -v ${module}_test)
  endforeach()
endif()
