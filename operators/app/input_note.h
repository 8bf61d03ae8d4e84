#pragma once

#include <weir/runtime/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// What an application has seen of its inputs and changelogs, which its offsets do not tell
// (docs/internals/formats/recorded_plan.md).
struct InputNote {
  struct Partition {
    Offset first{0};              // results are computed from here on
    Offset read{0};               // an offset after `first` that it has committed; 0: none
    Offset horizon{0};            // the tombstones that were removed below it are no gap
    std::int64_t stale_rows = 0;  // that were accepted, where the log has no horizon
  };
  struct Input {
    Uuid id;
    std::vector<Partition> partitions = {};
  };
  struct Changelog {
    std::uint64_t generation = 0;  // see RecordedPlan::created_in
    Uuid id;
  };
  std::map<std::pair<std::string, std::string>, Input> inputs;  // by group and topic
  std::map<std::string, Changelog> changelogs;                  // those that were created

  static std::string key(const std::string& application_id) { return "inputs/" + application_id; }
  // Skips the lines that it does not understand.
  static InputNote decode(const std::string& text);
  std::string encode() const;
};

}  // namespace weir::internal
