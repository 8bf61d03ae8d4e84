#pragma once

/// @file
/// Assertions that stay enabled in release builds.

#include <version>

#if _GLIBCXX_RELEASE < 16 || __cplusplus < 202302L
#error "Weir needs C++23 and the C++ library of g++ 16. Compile with g++ 16 or newer, -std=c++23."
#endif

namespace weir::internal {

/// Prints the condition, its location and the stack to standard error, and aborts.
[[noreturn]] void assertion_failed(const char* condition, const char* file, int line) noexcept;

}  // namespace weir::internal

/// Aborts the process if an internal invariant does not hold, also in release builds. Never use it
/// for input from a user, a file or a peer; return an Error instead.
#define WEIR_ASSERT(condition)                                            \
  do {                                                                    \
    if (!(condition)) [[unlikely]] {                                      \
      ::weir::internal::assertion_failed(#condition, __FILE__, __LINE__); \
    }                                                                     \
  } while (false)
