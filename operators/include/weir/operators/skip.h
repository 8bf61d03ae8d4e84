#pragma once

#include <weir/runtime/result.h>

#include <optional>

/// @file
/// How a parser of lines skips one (`docs/reference/files.md`).

namespace weir {

/// @cond INTERNAL
namespace internal {

Error skipped_line();
bool is_skipped_line(const Error& error);

struct SkippedLine {
  // NOLINTBEGIN(google-explicit-constructor)
  template <class V>
  operator Result<V>() const {
    return skipped_line();
  }
  template <class V>
  operator std::optional<V>() const {
    static_assert(sizeof(V) == 0, "a parser that returns weir::kSkip must return weir::Result<V>");
    return std::nullopt;
  }
  // NOLINTEND(google-explicit-constructor)
};

}  // namespace internal
/// @endcond

/// What the parser of StreamBuilder::from() returns, as its `Result<V>`, for a line that is valid but
/// irrelevant. The line is neither an error nor a dropped record, and does not advance event time.
inline constexpr internal::SkippedLine kSkip{};

}  // namespace weir
