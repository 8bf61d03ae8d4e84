#pragma once

#include <weir/operators/app.h>
#include <weir/state/store_schema.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// What a replay must know of a topology, besides its topics.
struct ReplayPlan {
  struct Store {
    std::string key_layout;
    std::string value_layout;
    state::StoreKind kind = state::StoreKind::kKeyValue;
  };

  std::map<std::string, Store> stores;  // also the state of lanes
  bool has_lanes = false;
  bool may_repeat_output = false;  // a live run, after a crash
  // No result depends on a record whose timestamp in the log is this much older than its own.
  // nullopt if the plan does not prove any such bound.
  std::optional<std::int64_t> lookback_ms;
  // A result is complete and released once event time is this far beyond its timestamp, unless
  // earlier records follow. nullopt if the plan does not prove any such bound.
  std::optional<std::int64_t> lookahead_ms;
  // An operator takes the updates of a table as events, so it sees when the cache is flushed.
  bool uses_cached_updates = false;
  bool regroups_tables = false;  // cached ones
  // Its results can depend on the order between input partitions.
  bool merges_by_time = false;
  // Why else a live run can have other results than a replay, as clauses.
  std::vector<std::string> timing_causes;
};

ReplayPlan plan_replay(const Topology& topology, const AppOptions& options);

// Tells the applications on `trial` how few partitions those on `stored` have seen in its inputs, so
// that the records of a key from before and after a growth reach one task. It only reads `stored`.
Status copy_partition_history(Backend& stored, Backend& trial,
                              const std::vector<std::string>& inputs);

}  // namespace weir::internal
