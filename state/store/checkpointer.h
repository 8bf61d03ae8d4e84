#pragma once

#include "state/store/checkpoint_job.h"

#include <weir/state/key_value_store.h>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace weir::state {

class SpilledCheckpoint;

// Keeps the checkpoint of a store up to date. It knows the committed position and the entries that
// have changed since the last checkpoint, and freezes them for a CheckpointJob.
//
// Threading: confined to the store's thread. Queries may use stored().
class Checkpointer {
 public:
  using Entry = internal::StoreEntry;
  // Runs on the store's thread after a job has succeeded.
  using OnWritten = std::function<void(const CheckpointJob&)>;

  // `stored` is null in StoreMode::kMemory. Without `background`, start() builds the checkpoint.
  Checkpointer(const StoreOptions& options, StoreMetrics& metrics, CheckpointStore* stored,
               Executor* background, const Clock& clock, OnWritten on_written);
  // Waits for a job that has begun.
  ~Checkpointer();
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  // Continues at the position of the checkpoint.
  Status open();
  CheckpointStore* stored() const { return stored_; }
  // Null without a scratch place.
  SpilledCheckpoint* spill() const { return spilled_.get(); }
  bool has_checkpoint() const { return checkpointed_.has_value(); }

  const std::optional<StorePosition>& position() const { return position_; }
  // The changelog ends at `at`.
  void catch_up(const StorePosition& at);
  // The changelog may continue after the position.
  void fall_behind();
  void restore_to(const StorePosition& at) { position_ = at; }
  // StoreMode::kDirect: writes rows with the position after them.
  enum class Progress : std::uint8_t { kRestoring, kCaughtUp };
  Status write(const std::vector<StoreChange>& changes, StorePosition after, Progress progress);

  // Lets `write` change the committed value, also while a job is running.
  template <class Write>
  void change(Entry& entry, const Write& write) {
    if (job_ != nullptr) {
      preserve_frozen(entry);
    }
    const bool is_dirty = entry.dirty.load(std::memory_order_acquire) != Entry::kClean;
    if (is_dirty) {
      dirty_bytes_ -= entry.footprint();
    }
    write();
    if (is_dirty) {
      dirty_bytes_ += entry.footprint();
    } else {
      mark_dirty(entry);
    }
  }
  bool has_dirty() const { return !dirty_.empty(); }
  std::size_t dirty_bytes() const { return dirty_bytes_; }
  std::size_t frozen_bytes() const { return frozen_bytes_; }
  // These require that no job is running.
  // Forgets the deletions of keys that the checkpoint does not hold.
  void forget_unstored_deletes();
  // Finds the dirty entries again after they have moved.
  void find_dirty(const internal::EntryTable& table);
  Status clear();

  bool is_running() const { return job_ != nullptr; }
  bool has_failed() const { return has_failed_; }  // the last job
  // `is_logging`: the changelog may already hold records after the position.
  Status start(bool is_logging);
  // These complete a job and keep its failure.
  void poll();
  void finish();
  void remember(Status failure);
  Status take_failure() { return std::exchange(failure_, Status()); }

 private:
  std::uint8_t generation() const { return is_odd_ ? Entry::kDirtyOdd : Entry::kDirtyEven; }
  void mark_dirty(Entry& entry);
  void preserve_frozen(Entry& entry);
  bool is_current() const;
  Status settle();

  const StoreOptions& options_;
  StoreMetrics& metrics_;
  Executor* const background_;
  const Clock& clock_;
  const OnWritten on_written_;
  CheckpointStore* stored_;
  std::unique_ptr<CheckpointStore> indexed_;
  std::unique_ptr<SpilledCheckpoint> spilled_;

  std::optional<StorePosition> position_;
  std::optional<StorePosition> checkpointed_;
  Timestamp checkpoint_time_ = kNoTimestamp;  // of the last written position
  Timestamp promoted_at_ = kNoTimestamp;
  bool is_caught_up_ = false;  // position_ was the changelog's end at promoted_at_

  std::vector<Entry*> dirty_;  // committed, of the present generation
  std::size_t dirty_bytes_ = 0;
  std::size_t frozen_bytes_ = 0;
  bool is_odd_ = false;
  std::shared_ptr<CheckpointJob> job_;  // the executor's queue may keep it longer
  Status failure_;
  bool has_failed_ = false;
};

}  // namespace weir::state
