#pragma once

#include "operators/commit/restorer.h"
#include "operators/commit/store_lifecycle.h"
#include "operators/session/pending_effects.h"
#include "operators/session/session_host.h"

#include <weir/state/expiry_sweep.h>

#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

// The committed state of the sessions of one family. Uncommitted writes stay in PendingEffects,
// so checkpoints and queries never see them.
//
// Threading: the polling thread's, except for check_room() and committed reads of rows().
class SessionStore {
 public:
  // The arguments outlive it.
  SessionStore(const SessionProcessorOptions& options, const SessionHost& host, const Clock& clock)
      : options_(options), host_(host), clock_(clock) {}

  // Opens the checkpoint. Call restore() until it is done before anything else.
  Status open(Backend& backend, const TopicPartition& changelog);
  // Applies what one poll of the changelog returns, without waiting. At the end it starts serving
  // queries.
  Result<RestoreStep> restore();
  std::uint64_t restored_records() const { return restored_records_; }
  // Writes a checkpoint and waits for it. A failure is logged; it only slows the next restore.
  void checkpoint();
  // Stops serving queries. Handlers that outlive the assignment can still read.
  void withdraw();

  const TopicPartition& changelog() const { return lifecycle_->changelog(); }
  bool has_checkpoints() const { return host_.database != nullptr; }
  state::KeyValueStore& rows() { return lifecycle_->store(); }
  // Errors: kNoSpace if a store without checkpoints cannot take `bytes` more.
  Status check_room(std::size_t bytes);

  // Applies a committed transaction. `end` is ignored without checkpoints.
  Status apply(std::span<const RecordRef> changes, const FlushedPartition& end);
  // Starts a checkpoint if one is due and loads a slice of the last one into memory.
  Status maintain();
  // Returns tombstones for the next slice of expired values, if a sweep is due.
  Result<std::vector<StateWrite>> find_expired();

 private:
  Status discard_orphaned_checkpoint(Admin& admin);

  const SessionProcessorOptions& options_;
  const SessionHost& host_;
  const Clock& clock_;
  std::unique_ptr<StoreLifecycle> lifecycle_;
  std::optional<Restorer> restorer_;  // until the restore is done
  std::uint64_t restored_records_ = 0;
  Uuid changelog_id_;
  std::int32_t changelog_partitions_ = 0;
  state::ExpirySweep sweep_;
  MonotonicTime next_sweep_{};
  std::size_t changes_since_sweep_ = 0;
};

// Values with an earlier timestamp have expired. Requires: a TTL.
inline Timestamp expiry_cutoff(const SessionOptions& options, const Clock& clock) {
  return clock.now() - std::chrono::ceil<std::chrono::milliseconds>(options.state_ttl).count() + 1;
}

}  // namespace weir::internal
