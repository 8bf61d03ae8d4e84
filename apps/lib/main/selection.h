#pragma once

#include <weir/runtime/types.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::main_program {

// The event times [from, to).
struct TimeRange {
  Timestamp from = INT64_MIN;
  Timestamp to = INT64_MAX;

  bool has_start() const { return from != INT64_MIN; }
  bool has_end() const { return to != INT64_MAX; }
  bool contains(Timestamp time) const { return time >= from && (time < to || !has_end()); }
};

// What a run on files or a replay shows.
struct Selection {
  TimeRange times = {};
  std::string store = {};               // if not empty, its rows replace the results
  std::optional<std::string> why = {};  // the changes of this key replace them
};

}  // namespace weir::main_program
