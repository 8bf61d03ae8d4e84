#pragma once

#include "tests/event_time/graphs/row.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// An acyclic graph of operators and its input, as plain data.
namespace weir::test::graphs {

using Millis = std::int64_t;

inline constexpr Millis kHour = 3'600'000;
inline constexpr Millis kDay = 24 * kHour;
// A midnight, long enough before the start of a manual clock for every result to be in the past.
inline constexpr Millis kOrigin = 1'699'920'000'000 - (1000 * kDay);

// A node is a public operator, together with those that bring its results back to string keys and
// rows.
enum class Op {
  kSource,
  kTableSource,
  // From streams to a stream.
  kFilter,
  kFilterNot,
  kMapValues,
  kFlatMapValues,
  kMap,
  kFlatMap,
  kSelectKey,
  kPeek,
  kMerge,
  kBranch,  // the branches of one stream share a split
  kRepartition,
  kAssumePartitioned,
  kDistinct,
  kProcessValues,
  // The next four have timers if they have a size.
  kProcess,
  kLanes,
  kKeyed,
  kConnect,
  kInTimeOrder,
  kStreamJoin,
  kJoinUntil,
  kJoinForever,
  kVersionedJoin,  // with a versioned table of the second stream
  kAsofJoin,
  kGlobalJoin,
  kLookup,  // of a stream and a table
  // Windows.
  kWindow,
  kWindowCogroup,
  kWindowOfAll,
  kWindowTop,
  kTopPerWindow,
  // From streams to a table.
  kToTable,
  kAggregate,
  kMaxKeys,
  kCogroup,
  kTop,
  // From tables.
  kToStream,
  kEmitOnChange,
  kTableFilter,
  kTableFilterNot,
  kTableMap,
  kSuppress,
  kTableJoin,
  kForeignJoin,
  kRegroup,
  kTableTop,
  kGroupTop,
};

enum class By { kKey, kUser, kShop };
enum class Fold { kCount, kReduce, kAggregate, kCountDistinct };
enum class Join { kInner, kLeft, kOuter };
enum class Window { kTumbling, kHopping, kCalendar, kUnlimited, kSliding, kSession };
// What a keyed function uses. Only the last two change its results.
enum class Keying { kPlain, kLargeState, kSideOutput, kThreeInputs, kBroadcast, kRolling };
enum class Emission { kOnClose, kAtWindowEnd, kSuppressed, kEveryUpdate, kCached };

struct Node {
  Op op = Op::kSource;
  std::vector<std::size_t> inputs = {};  // earlier nodes
  By by = By::kKey;                      // the grouping key, or the new key
  Fold fold = Fold::kReduce;
  Order order = Order::kMatters;
  Join join = Join::kInner;
  Window window = Window::kTumbling;
  Emission emission = Emission::kOnClose;
  Keying keying = Keying::kPlain;
  bool pre_aggregates = false;
  // The other form of the operator: a store for a derived table, tombstones for kToTable and
  // kTableSource, an id for kDistinct, timers that are cancelled, a merge function, a topic for late
  // records, a number of partitions, or a frame of records.
  bool is_variant = false;
  Millis size = 0;     // also a gap, a limit, a number of keys or ranks, or a join's `before`
  Millis advance = 0;  // also a join's `after`, or a frame
  Millis grace = 0;
  Millis ttl = 0;  // if positive, the table's rows expire
  Number salt = 0;

  bool is_source() const { return op == Op::kSource || op == Op::kTableSource; }
  bool has_windows() const { return op >= Op::kWindow && op <= Op::kTopPerWindow; }
  bool is_aligned() const { return window < Window::kSliding; }
  bool is_table() const;
  // A table whose keys or rows suit no later node.
  bool is_terminal() const;
  bool deletes_rows() const { return is_variant && (op == Op::kToTable || op == Op::kTableSource); }
  // Whether its stream of changes keeps tombstones. Others than those of expiry may be repeated.
  bool shows_tombstones() const { return ttl > 0 && !deletes_rows(); }
  // Whether `by` is the key by which it groups its inputs.
  bool groups() const;
};

struct Input {
  std::size_t source = 0;  // a node
  Row row;                 // its key is the user

  Millis time() const { return row.at.time_since_epoch().count() / 1000; }
};

struct Graph {
  std::uint64_t seed = 0;
  std::vector<Node> nodes;
  std::vector<Input> inputs;  // by their exact times, which all differ
  Millis advances_to = 0;     // time reaches this even if the input ends earlier
  // The times are the timestamps of the records, so they differ by whole milliseconds. Otherwise a
  // function takes them from the rows. Lanes read a topic directly only without such a function.
  bool has_record_times = false;
  std::string topic_prefix = {};  // of its inputs and outputs

  // One line for each node, and for each input if there are few.
  std::string describe() const;
  bool has(Op op) const;
  bool is_leaf(std::size_t node) const;
  // Whether its results meet those of another node, now or later.
  bool is_combined(std::size_t node) const;
};

std::string key_by(By by, const std::string& key, const Row& row);
std::string input_topic(std::size_t source);
std::string output_topic(std::size_t node);
inline constexpr const char* kGlobalTopic = "global";
inline constexpr const char* kLateTopic = "late";

}  // namespace weir::test::graphs
