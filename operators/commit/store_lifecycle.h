#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/key_value_store.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>

namespace weir::internal {

// Keeps one store partition consistent with its changelog and its checkpoint: decides where a
// restore starts, takes part in commits and schedules checkpoints.
//
// Threading: confined to the store's thread.
class StoreLifecycle {
 public:
  struct Options {
    state::StoreOptions store;
    TopicPartition changelog;
    state::CheckpointDatabase* database = nullptr;  // null for StoreMode::kMemory
    Executor* executor = nullptr;                   // builds checkpoints
    // A checkpoint starts after this time or this many changelog bytes.
    Duration checkpoint_interval = Duration::max();
    std::uint64_t checkpoint_bytes = UINT64_MAX;
  };
  // The part of the changelog that the store lacks.
  struct Tail {
    state::StorePosition start;
    Offset end;
  };

  // `clock` and the objects that `options` points to outlive it.
  static Result<std::unique_ptr<StoreLifecycle>> open(Options options, const Clock& clock);

  const std::string& name() const { return options_.store.name; }
  const TopicPartition& changelog() const { return options_.changelog; }
  state::KeyValueStore& store() { return *store_; }

  // Validates the store's position against the changelog. An invalid checkpoint is cleared, and a
  // lost changelog is rewritten from the store; both are logged.
  Result<Tail> prepare_restore(Backend& backend);
  // A position in the changelog with the current time. Requires: prepare_restore().
  state::StorePosition position_at(const Uuid& topic_id, Offset next_offset,
                                   LeaderEpoch epoch = kNoLeaderEpoch) const {
    return {topic_id, next_offset, epoch, clock_.now(), restored_};
  }

  // Opens the changelog in `sink`, which must outlive later calls of write_changelog().
  Status attach(RecordSink& sink);
  // The partition count of the changelog. Requires: attach().
  std::int32_t partitions() const { return topic_.partitions; }
  // Sends the uncommitted changes.
  Status write_changelog();
  // Makes them the committed state. `flushed` is the result of the flush that followed them.
  Status promote(std::span<const FlushedPartition> flushed);

  // Starts a background checkpoint if one is due. A failed one is logged and loses nothing.
  // Errors: kNoSpace if the disk is full and the changed rows fill the memory of the store.
  Status maybe_checkpoint();
  // Writes the committed state to disk and waits.
  Status checkpoint();

 private:
  StoreLifecycle(Options options, const Clock& clock);
  Result<bool> matches_changelog(Backend& backend, Offset next_offset);
  Result<Tail> rewrite_changelog(Backend& backend);

  const Options options_;
  const Clock& clock_;
  std::unique_ptr<state::CheckpointStore> checkpoint_;
  std::unique_ptr<state::KeyValueStore> store_;
  bool is_validated_ = false;
  Timestamp restored_ = kNoTimestamp;
  RecordSink* sink_ = nullptr;
  SinkTopicInfo topic_;  // the changelog in sink_
  MonotonicTime last_checkpoint_;
  std::uint64_t checkpointed_bytes_ = 0;  // KeyValueStore::changelog_bytes() at that time
};

}  // namespace weir::internal
