#pragma once

#include "tests/support/sanitizer.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>
#include <optional>

// How much a random or exhaustive test does, and from which seed.
//
//   WEIR_TEST_FULL=1    the large counts (scripts/test --full)
//   WEIR_TEST_SEED=N    the seed that a failure printed

namespace weir::testing {

inline bool is_full_run() {
  return std::getenv("WEIR_TEST_FULL") != nullptr;
}

// Whether the libraries are instrumented, which this test program itself may not be.
inline bool is_sanitized() {
  return ::dlsym(RTLD_DEFAULT, "__sanitizer_print_stack_trace") != nullptr;
}

// A fifth of the usual rounds, at least one, under a sanitizer: each costs five to twenty times as
// much there, and what a sanitizer finds does not hide in the last rounds.
template <class Count>
Count rounds(Count usual, Count full) {
  if (is_full_run()) {
    return full;
  }
  return is_sanitized() ? std::max<Count>(usual / 5, 1) : usual;
}

// The distance between the failure points that a sweep tries. ASan tries as many as a release
// build, because CI runs the unit tests only there.
template <class Count>
Count apart(Count usual) {
  if (is_full_run()) {
    return 1;
  }
#if defined(WEIR_TEST_TSAN)
  return usual * 5;
#else
  return usual;
#endif
}

// What WEIR_TEST_SEED says, if it says anything.
inline std::optional<std::uint64_t> given_seed() {
  const char* given = std::getenv("WEIR_TEST_SEED");
  return given != nullptr ? std::optional(std::strtoull(given, nullptr, 10)) : std::nullopt;
}

// Fixed, so that a change decides whether CI passes. A full run draws one for each process, short
// enough to type, and prints it.
inline std::uint64_t seed_of_run() {
  if (given_seed().has_value() || !is_full_run()) {
    return given_seed().value_or(1);
  }
  static const std::uint64_t drawn = [] {
    const std::uint64_t seed = entropy_seed() % 1'000'000'000;
    fmt::print(stderr, "WEIR_TEST_SEED={}\n", seed);
    return seed;
  }();
  return drawn;
}

}  // namespace weir::testing
