#pragma once

#include "tests/streams_cases/topologies.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::streams_cases {

// From the parameter "window". Errors: kUnsupported.
Result<TimeWindows> time_windows(const Params& window);
SessionWindows session_windows(const Params& window);

Suppressed suppress_rule(const Params& suppress);
// Applies the parameter "suppress", if it is present.
template <class K, class V>
Table<K, V> suppressed(const Table<K, V>& table, const Params& params) {
  const std::optional<Params> suppress = params.object("suppress");
  return suppress.has_value() ? table.suppress(suppress_rule(*suppress)) : table;
}

// 2 for "lru:" and "lru:2".
std::optional<std::int64_t> number_after(std::string_view prefix, const std::string& text);

}  // namespace weir::streams_cases
