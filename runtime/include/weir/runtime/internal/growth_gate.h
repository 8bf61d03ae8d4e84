#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

/// @file
/// Internal: keeps a reader of a grown topic from passing earlier records of a key (ADR 0046).

/// @cond INTERNAL
namespace weir::internal {

// The records of `parent` below `offset` precede those of a partition that was added later.
struct GrowthCut {
  PartitionId parent;
  Offset offset = kNoOffset;  // kNoOffset: not known yet

  friend bool operator==(const GrowthCut&, const GrowthCut&) = default;
};

// What GrowthGate::Finished returns for a partition that the reader does not have to wait for.
inline constexpr Offset kNotAwaited{INT64_MAX};

struct GrowthGateOptions {
  // A partition count that the reader knows the topic to have had; 0 if it knows none. It reveals
  // growth by other tools, whose cuts are then inferred from the records.
  std::int32_t known_partitions = 0;
  bool read_committed = false;
};

// Decides when a partition that was added to a topic may be read.
//
// Threading: confined to one thread. It borrows the log.
// Bounds:    it asks the log only about partitions that are held, at most ten times a second.
class GrowthGate {
 public:
  // The offset below which the reader has finished a partition; kNoOffset if it has not begun.
  using Finished = std::function<Offset(PartitionId)>;

  GrowthGate(Backend& log, std::string topic, GrowthGateOptions options);
  GrowthGate(GrowthGate&&) noexcept;
  GrowthGate& operator=(GrowthGate&&) noexcept;
  ~GrowthGate();

  // Returns the cuts of all ancestors of `partition` that the reader has yet to reach; empty if the
  // partition may be read. A cut is also reached if no readable record is left below it. Comparing
  // `finished` with a known cut is never delayed.
  //
  // After growth by other tools, a new partition is held while it is empty. The call that finds its
  // first record reads the unfinished records of the family's lower partitions, for up to a minute;
  // after kTimedOut the next call continues. A partition that the reader has begun is not held.
  // Errors: the log's. The partition is then still held.
  Result<std::vector<GrowthCut>> pending(PartitionId partition, const Finished& finished,
                                         MonotonicTime now);

  // Makes the next pending() of each held partition ask the log, however recent its last answer is.
  void ask_again();

  // Whether the last pending() found records in `partition` although its cut is not known yet. Only
  // a log that cannot refuse them, such as Apache Kafka, has this state.
  bool has_early_records(PartitionId partition) const;

  // For logs and reports: why `partition` is held.
  std::string explain(PartitionId partition, const GrowthCut& cut) const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace weir::internal
/// @endcond
