#pragma once

#include <cerrno>
#include <dlfcn.h>

// Begins the definition of a function that takes the place of the C library's. It has another name
// in C++, because the library's declarations differ between versions and build options.
#define WEIR_REPLACE(result, name, ...)                                                     \
  extern "C" [[gnu::visibility("default")]] result replaced_##name(__VA_ARGS__) asm(#name); \
  extern "C" result replaced_##name(__VA_ARGS__)

// The C library's function.
#define WEIR_REAL(name)                                                        \
  ([] {                                                                        \
    static void* const kFunction = ::dlsym(RTLD_NEXT, #name);                  \
    return reinterpret_cast<::weir::virtual_time::Pointer<::name>>(kFunction); \
  }())

namespace weir::virtual_time {

template <auto Function>
using Pointer = decltype(Function);

// The result of a system call that fails.
inline int fail_with(int error) {
  errno = error;
  return -1;
}

}  // namespace weir::virtual_time
