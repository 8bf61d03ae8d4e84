#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/split_key_watch.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

/// @file
/// Internal: reads a whole topic with each key's records in order, however the topic has grown.

/// @cond INTERNAL
namespace weir::internal {

struct GrowthSourceOptions {
  SourceOptions source = {};
  std::int32_t known_partitions = 0;  // as in GrowthGateOptions
  // For a reader that buffers blocks. By default, whatever poll() has returned is finished.
  GrowthGate::Finished finished = {};
  const Clock* clock = nullptr;      // null selects the system's
  bool warns_of_split_keys = false;  // see SplitKeyWatch
};

// Reads the partitions from 0 up, so an assignment is a partition number. A partition that was added
// is held until its ancestors are finished up to their cuts. Its blocks therefore come from a later
// poll() than the earlier records of its keys.
//
// Threading: confined to one thread. It borrows the log and the clock.
class GrowthSource {
 public:
  // `positions` has the first offset to read of each partition.
  static Result<std::unique_ptr<GrowthSource>> open(Backend& log, const std::string& topic,
                                                    std::span<const Offset> positions,
                                                    GrowthSourceOptions options);

  // As those of RecordSource. While a partition is held, poll() waits at most 100 ms.
  Result<std::vector<RecordBlock>> poll(Duration timeout);
  Offset position(std::uint32_t partition) const { return source_->position(partition); }
  void pause(std::uint32_t partition);
  void resume(std::uint32_t partition);

  // Releases the partitions whose cuts have been reached. poll() begins with this.
  Status release();
  bool is_held(std::uint32_t partition) const { return partitions_[partition].is_held; }
  bool holds_partitions() const { return held_ > 0; }
  // The lowest cut of `partition` that held another at the last release(); otherwise kNotAwaited.
  Offset awaited_cut(std::uint32_t partition) const { return partitions_[partition].awaited_cut; }

  // For a reader that stops at `ends`: makes them reachable. An ancestor's end rises to the cut if
  // the records below that can be read now. Otherwise, as behind an open transaction, the end of the
  // held partition falls to its position, with a warning.
  Status fit_ends(std::span<Offset> ends);

 private:
  struct Partition {
    bool is_held = true;
    bool is_paused = false;  // by the reader
    std::vector<GrowthCut> pending = {};
    Offset awaited_cut = kNotAwaited;
  };

  GrowthSource(Backend& log, const std::string& topic, GrowthSourceOptions options);
  Result<std::vector<GrowthCut>> ask_gate(PartitionId partition, MonotonicTime now);
  // The offset up to which the parent must be read; kNoOffset if that is not possible now.
  Result<Offset> readable_end(const GrowthCut& cut);

  Backend& log_;
  const std::string topic_;
  GrowthSourceOptions options_;
  GrowthGate gate_;
  SplitKeyWatch split_keys_;
  std::unique_ptr<RecordSource> source_;
  std::vector<Partition> partitions_;
  std::size_t held_ = 0;
};

}  // namespace weir::internal
/// @endcond
