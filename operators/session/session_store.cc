#include "operators/session/session_store.h"

#include "operators/commit/session_keys.h"
#include "operators/query/store_registry.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kWarmKeys = 512;
constexpr std::size_t kSweepRowsMin = 2'048;
constexpr std::size_t kSweepRowsMax = 131'072;
constexpr Duration kSweepPauseMin = std::chrono::milliseconds(100);
constexpr Duration kSweepPauseMax = std::chrono::hours(1);

}  // namespace

// Deleting the changelog deletes the state. Writing the checkpoint back would also bypass the
// transaction that fences previous owners.
Status SessionStore::discard_orphaned_checkpoint(Admin& admin) {
  const std::optional<state::StorePosition> position = rows().position();
  if (!position.has_value()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const state::ChangelogFacts facts,
                  state::changelog_facts(admin, changelog(), position, false, clock_.now()));
  const state::CheckpointDecision decision = state::judge_checkpoint(position, facts);
  if (decision.verdict != state::CheckpointVerdict::kChangelogLost) {
    return {};
  }
  WEIR_WARN("checkpoint of session state is discarded changelog={} reason=\"{}\"",
            changelog().to_string(), decision.reason);
  return rows().clear();
}

Status SessionStore::open(Backend& backend, const TopicPartition& changelog) {
  const std::string& owner = host_.application_id.empty() ? options_.group : host_.application_id;
  // check_room() is an estimate, and whatever it has admitted must be restorable.
  const std::size_t bytes_max =
      std::min(options_.state_bytes_max, SIZE_MAX / 4) * (has_checkpoints() ? 1 : 2);
  const state::StoreOptions store{
      .name = session_store_name(owner, changelog.topic),
      .mode = has_checkpoints() ? state::StoreMode::kHot : state::StoreMode::kMemory,
      .hot_bytes_max = bytes_max};
  WEIR_TRY_ASSIGN(lifecycle_,
                  StoreLifecycle::open({.store = store,
                                        .changelog = changelog,
                                        .database = host_.database,
                                        .executor = host_.executor,
                                        .checkpoint_interval = options_.checkpoint_interval,
                                        .checkpoint_bytes = options_.checkpoint_changelog_bytes},
                                       clock_));
  WEIR_TRY_ASSIGN(const TopicDescription topic, backend.admin().describe_topic(changelog.topic));
  changelog_id_ = topic.id;
  changelog_partitions_ = topic.partitions;
  WEIR_TRY(discard_orphaned_checkpoint(backend.admin()));
  return restorer_.emplace().begin(backend, std::array{lifecycle_.get()});
}

Result<RestoreStep> SessionStore::restore() {
  const StoreLifecycle::Tail& tail = restorer_->tail(*lifecycle_);
  const Offset before = tail.start.next_offset;
  WEIR_TRY_ASSIGN(const bool is_done, restorer_->step(Duration::zero()));
  restored_records_ = restorer_->restored_records();
  if (!is_done) {
    return RestoreStep{
        .has_progress = tail.start.next_offset > before,
        .remaining =
            fmt::format("the restore from {} is at offset {} of {}; if it does not "
                        "advance, check the log for an open transaction",
                        changelog().to_string(), tail.start.next_offset.value(), tail.end.value())};
  }
  restorer_.reset();
  if (host_.registry != nullptr) {
    host_.registry->publish(host_.query_name, rows(), changelog().partition, changelog_partitions_,
                            host_.query_lease);
  }
  return RestoreStep{.is_done = true, .has_progress = true};
}

void SessionStore::checkpoint() {
  if (const Status written = lifecycle_->checkpoint(); !written.ok()) {
    WEIR_WARN("checkpoint of session state failed changelog={} error=\"{}\"",
              changelog().to_string(), plain_error_text(written.error()));
  }
}

void SessionStore::withdraw() {
  if (host_.registry != nullptr) {
    host_.registry->withdraw(host_.query_name, changelog().partition);
  }
  rows().wait_checkpoint().ignore("the changelog has the state");
}

Status SessionStore::check_room(std::size_t bytes) {
  if (has_checkpoints() ||
      rows().metrics().bytes.load(std::memory_order_relaxed) + bytes <= options_.state_bytes_max) {
    return {};
  }
  return Error(
      Errc::kNoSpace,
      fmt::format("the session state of {} has reached its limit of {} bytes in memory; set "
                  "state_dir (weir.store.mode=hot for lanes) or raise state_bytes_max",
                  changelog().to_string(), options_.state_bytes_max));
}

Status SessionStore::apply(std::span<const RecordRef> changes, const FlushedPartition& end) {
  changes_since_sweep_ += changes.size();
  WEIR_TRY(rows().apply_committed(
      changes, lifecycle_->position_at(changelog_id_, end.end_offset, end.leader_epoch)));
  // Nothing can be evicted while checkpoints fail: stop before memory runs out.
  return rows().dirty_bytes() / 2 > options_.state_bytes_max ? lifecycle_->checkpoint() : Status();
}

Status SessionStore::maintain() {
  if (!has_checkpoints()) {
    return {};
  }
  WEIR_TRY(rows().warm_some(kWarmKeys));
  return lifecycle_->maybe_checkpoint();
}

Result<std::vector<StateWrite>> SessionStore::find_expired() {
  std::vector<StateWrite> tombstones;
  const MonotonicTime now = clock_.monotonic();
  if (now < next_sweep_) {
    return tombstones;
  }
  // The sweep must be faster than the rate at which keys are added.
  const std::size_t limit =
      std::clamp(2 * std::exchange(changes_since_sweep_, 0), kSweepRowsMin, kSweepRowsMax);
  WEIR_TRY_ASSIGN(std::vector<std::string> keys,
                  sweep_.next(rows(), expiry_cutoff(options_.lanes, clock_), limit));
  next_sweep_ = now + (sweep_.in_progress() ? kSweepPauseMin
                                            : std::clamp(options_.lanes.state_ttl / 4,
                                                         kSweepPauseMin, kSweepPauseMax));
  tombstones.reserve(keys.size());
  for (std::string& key : keys) {
    if (!is_quarantine_key(key)) {
      tombstones.push_back({std::move(key), std::nullopt, clock_.now()});
    }
  }
  return tombstones;
}

}  // namespace weir::internal
