# AddressSanitizer and UBSan for the preset asan (docs/adr/0008). The libraries are instrumented. Most tests have the
# compiler arguments of the preset local, so ccache already has them. scripts/test --full instruments all tests.

# These always are, because they mostly test templates or use the macros of tests/support/sanitizer.h.
set(weir_instrumented_tests runtime_tests state_tests server_tests backend_tests)

set(weir_sanitizer_options "")
if(WEIR_SANITIZE)
  # ccache 4.7 knows only this older name of -fsanitize-ignorelist. The relative path lets clones share its results.
  file(RELATIVE_PATH weir_ubsan_ignore ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/scripts/ubsan.ignore)
  set(weir_sanitizer_options -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -g1
                             -fsanitize-blacklist=${weir_ubsan_ignore})
  add_link_options(-fsanitize=address,undefined)
endif()
if(WEIR_SANITIZE OR CMAKE_CXX_FLAGS MATCHES "-fsanitize|--coverage")
  set(weir_is_instrumented TRUE)
endif()
