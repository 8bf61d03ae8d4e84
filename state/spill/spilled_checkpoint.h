#pragma once

#include "state/spill/spill_file.h"

#include <weir/runtime/thread_annotations.h>
#include <weir/state/checkpoint_store.h>

#include <atomic>
#include <utility>

namespace weir::state {

// A checkpoint whose point lookups go to a SpillFile first. Once it has been given memory, every
// row that is written to the checkpoint or read from it is copied there.
//
// Ownership: borrows `rows`.
// Threading: as CheckpointStore, but a key must not be read while a change of it is being written.
//            A store meets this, because it keeps such keys in memory.
class SpilledCheckpoint final : public CheckpointStore {
 public:
  SpilledCheckpoint(CheckpointStore& rows, ScratchPlace place)
      : rows_(rows), spill_(std::move(place)) {}

  // The first call starts the copying.
  void set_bytes_max(std::size_t bytes);
  bool is_active() const { return is_active_.load(std::memory_order_relaxed); }
  // Copies a row that a scan has just read. Returns whether there is room for more.
  bool preload(ByteView key, ByteView value);
  bool has_preloaded() const { return has_preloaded_; }
  // The memory in use.
  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  Result<std::optional<StorePosition>> position() override { return rows_.position(); }
  Result<std::optional<std::string>> get(ByteView key) override;
  Result<std::vector<std::optional<std::string>>> get_many(
      const std::vector<ByteView>& keys) override;
  Result<std::unique_ptr<CheckpointIterator>> scan(ByteView from,
                                                   std::optional<ByteView> to) override {
    return rows_.scan(from, to);
  }
  Result<std::unique_ptr<CheckpointIterator>> scan_reverse(ByteView from,
                                                           std::optional<ByteView> to) override {
    return rows_.scan_reverse(from, to);
  }
  Status ingest(const std::function<bool(StoreChange&)>& next,
                const StorePosition& position) override;
  Status write(const std::vector<StoreChange>& changes, const StorePosition& position) override;
  Status flush() override { return rows_.flush(); }
  Status clear() override;
  std::uint64_t estimated_keys() override { return rows_.estimated_keys(); }

 private:
  void copy(ByteView key, NullableBytes value);
  void forget();

  CheckpointStore& rows_;
  std::atomic<bool> is_active_{false};
  std::atomic<std::size_t> bytes_{0};
  bool has_preloaded_ = false;  // confined to the store's thread
  Mutex mutex_;  // held during the file's I/O, because a write may overwrite what a read looks for
  SpillFile spill_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::state
