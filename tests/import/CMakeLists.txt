if(WEIR_BUILD_APPS)
  weir_python_test(import.file_source -v file_source_test TIMEOUT 1200)
endif()
