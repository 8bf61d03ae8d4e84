#pragma once

#include <cstdint>

// What the operators of a plan are. Every analysis of a plan reads only this, and never the name of
// a node or the type of its factory (docs/adr/0072-one-meaning.md).

namespace weir::internal {

// A new one does not compile until traits_of() describes it.
enum class Operator : std::uint8_t {
  kSource,
  kSink,
  kPass,      // forwards its records as they are
  kJoinStep,  // in the plan because Kafka Streams has it; a later node does its work
  kMerge,
  kPartitionClaim,  // the keys behind it are unrelated to the partitions of its source

  // Functions without state.
  kFilter,  // also split()
  kMapValues,
  kFlatMapValues,
  kSelectKey,
  kMap,
  kFlatMap,
  kForEach,

  // Functions that may keep state, and choose keys and timestamps.
  kProcessor,
  kKeyedFunction,
  kLanes,
  kLaneClock,  // keeps the timers of lanes

  // Streams with state.
  kDistinct,
  kRolling,
  kTimeOrder,
  kTopFilter,  // drops the records that cannot reach a ranking
  kAggregate,
  kLimitedAggregate,  // max_keys()
  kWindow,
  kCogroupMerge,  // the table of a cogroup, whose store belongs to its parents

  // Tables.
  kTable,     // the last value of each key, which it compares as bytes
  kMapTable,  // computes each row from that of its parent
  kRegroup,
  kTableAggregate,
  kToStream,
  kExpiry,  // deletes the rows of its parent, which forwards the tombstones
  kRateLimit,
  kFinalSuppress,

  // Joins.
  kStreamJoin,
  kValidityJoin,
  kAsofJoin,
  kTableLookup,
  kGlobalLookup,
  kTableJoin,
  kForeignKeyJoin,
};

// Whether the results of a node depend on the order of its input.
enum class OrderUse : std::uint8_t {
  kNone,  // it has no state, or a commutative function
  kIfStateful,
  kAlways,
};

// What a node does with the timestamps of its records, apart from putting them into windows.
enum class TimeUse : std::uint8_t {
  kNone,
  kMeasures,  // compares whole milliseconds
  kSorts,     // holds records, and releases them by their exact times
};

struct Traits {
  bool changes_keys;
  bool changes_times;
  // Each record can decide whether there is a result, so it matters that none is left out.
  bool inspects_records;
  // It aggregates or joins each record as a new event.
  bool takes_events;
  // It drops, or fails to match, a record that comes after its time has passed.
  bool has_deadline;
  // Its results can depend on more than the sequence of one key's records: on the other keys of its
  // task, on the task's time, or on when the records of another path arrive.
  bool depends_on_task;
  // Its store has a record cache, which merges the updates of a key until the next commit.
  bool caches_updates;
  OrderUse order;
  TimeUse time;
  // How far its time may be past the timestamp of a result that it still withholds.
  std::int64_t delay_ms = 0;
  // How far behind its time a record may be.
  std::int64_t grace_ms = 0;
};

// What holds for every node of the kind. Its planner refines that by the node's arguments.
Traits traits_of(Operator kind);

}  // namespace weir::internal
