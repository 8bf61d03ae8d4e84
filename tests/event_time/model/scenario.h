#pragma once

#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// A random topology with its input, as plain data. topology.h builds it with the library, and
// reference.h computes its results without the library. Keys are strings and values are numbers.

namespace weir::test::event_time {

// How the timestamps develop in the order of storage, across all partitions.
enum class Timing { kRising, kTies, kDisorder };
// When the input is stored: before the first start, while the application runs, or mostly while it
// is stopped.
enum class Mode { kReplay, kLive, kCatchUp };

enum class Op {
  kWindow,
  kFold,      // reduce() with an order-sensitive function
  kTtl,       // a fold with expire_after(size)
  kThrottle,  // a fold with suppress(until_time_limit(size))
  kDistinct,
  kMerge,
  kInnerJoin,
  kLeftJoin,
  kOuterJoin,
  kTableJoin,
  kLanes,
  kTimers,       // a keyed function that emits a key's fold once it has been silent for `size`
  kInTimeOrder,  // in_time_order(), and a keyed function whose results show the order
  kSum,          // reduce() with a commutative function
  kConnect,      // a keyed function that pairs a record with the last value of the second input
};
enum class Rekey { kNone, kImplicit, kExplicit };
// The second input of a merge or join: a topic of its own, or the first step's topic again.
enum class Side { kTopic, kRekeyedTopic, kRekeyedSource, kSource };
enum class Window { kTumbling, kHopping, kCalendar, kUnlimited, kSliding, kSession };
enum class Emission { kOnClose, kSuppressed, kOnUpdate };

inline constexpr std::int64_t kDeleted = -1;
inline constexpr std::int64_t kDayMs = 86'400'000;
inline constexpr std::int64_t kOrderSensitive = 31;  // a multiplier for combine()

// An optional change of the key, and then one operator. Durations are in milliseconds.
struct Step {
  Op op = Op::kWindow;
  Rekey rekey = Rekey::kNone;
  std::int64_t keys = 1;        // the number of new keys
  std::int32_t partitions = 1;  // of the operator
  Side side = Side::kTopic;
  Window window = Window::kTumbling;
  Emission emission = Emission::kOnClose;
  std::int64_t size = 0;     // or the gap, the period, or a join's `before`
  std::int64_t advance = 0;  // or a join's `after`
  std::int64_t grace = 0;
  std::int64_t multiplier = 1;  // of a window's function; 0: count()
  bool may_be_late = false;     // the disorder at this step can exceed its grace period
  bool is_table = false;        // only the last result of each key is promised
  // Whether the manual determines the results. If not, they depend on a choice such as the order of
  // windows that close together, and runs can only be compared with each other.
  bool is_specified = true;
  bool pre_aggregates = false;
  bool loads_first = false;  // the second input is reference data, and is stored before the others
  std::optional<std::int32_t> side_partitions = {};  // of its topic, if not those of the operator

  bool has_side() const { return (op >= Op::kMerge && op <= Op::kTableJoin) || op == Op::kConnect; }
  bool looks_up_side() const { return op == Op::kTableJoin || op == Op::kConnect; }
  bool has_topic() const { return has_side() && side < Side::kRekeyedSource; }
  bool rekeys_side() const { return side == Side::kRekeyedTopic || side == Side::kRekeyedSource; }
  bool is_aligned() const { return window < Window::kSliding; }
};

struct Input {
  std::size_t topic = 0;  // 0, or the number of the step that reads it as its second input
  std::string key;
  std::int64_t value = 0;  // kDeleted only after with_tombstones()
  Timestamp time = 0;
};

struct Scenario {
  std::uint64_t seed = 0;
  Timing timing = Timing::kRising;
  Mode mode = Mode::kReplay;
  std::int64_t disorder = 0;
  std::int32_t partitions = 1;  // of topic 0
  int repartitions = 0;
  bool has_cache = false;
  std::vector<Step> steps;    // numbered from 1
  std::vector<Input> inputs;  // in the order of storage

  bool is_specified() const { return steps.back().is_specified; }
  std::string application_id() const;
  std::string input_topic(std::size_t topic) const;
  std::string results_topic() const;
  std::int32_t partitions_of(std::size_t topic) const;
  std::string describe() const;
};

// Only scenarios for which equal results are promised. The input begins shortly before `midnight`.
Scenario generate_scenario(std::uint64_t seed, Timestamp midnight);
// The first one from that seed on in which the source rejoins its own repartitioned records.
Scenario rejoining_scenario(std::uint64_t seed, Timestamp midnight);
// Replaces some records of the topics that are read as tables with tombstones.
Scenario with_tombstones(Scenario scenario);
// What session_handler() computes from topic 0 of `scenario`. It has a results topic of its own.
Scenario session_scenario(const Scenario& scenario);

// The functions of the topology.
inline std::int64_t combine(std::int64_t earlier, std::int64_t later, std::int64_t multiplier) {
  return ((earlier * multiplier) + later) % 1'000'003;
}
// An absent side is null.
inline std::int64_t pair_of(const std::int64_t* left, const std::int64_t* right) {
  return combine(left != nullptr ? *left : 7, right != nullptr ? *right : 11, 101);
}
inline std::int64_t identity_of(std::int64_t value) {
  return value % 3;
}
// `step` is the number of the step, plus kSideSalt for its second input.
inline constexpr std::size_t kSideSalt = 10;
std::string new_key(std::int64_t value, std::size_t step, std::int64_t keys);
std::string window_key(const std::string& key, Timestamp start, Timestamp end = kNoTimestamp);

}  // namespace weir::test::event_time
