#include "operators/commit/store_lifecycle.h"

#include "operators/commit/log_scan.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

StoreLifecycle::StoreLifecycle(Options options, const Clock& clock)
    : options_(std::move(options)), clock_(clock), last_checkpoint_(clock.monotonic()) {}

Result<std::unique_ptr<StoreLifecycle>> StoreLifecycle::open(Options options, const Clock& clock) {
  std::unique_ptr<StoreLifecycle> opened(new StoreLifecycle(std::move(options), clock));
  const Options& given = opened->options_;
  if (given.database != nullptr) {
    WEIR_TRY_ASSIGN(opened->checkpoint_,
                    given.database->open_store(
                        fmt::format("{}-{}", given.store.name, given.changelog.partition.value())));
  }
  WEIR_TRY_ASSIGN(opened->store_, state::KeyValueStore::open(given.store, opened->checkpoint_.get(),
                                                             given.executor, clock));
  return opened;
}

// The tail ends at the high watermark, not at the last stable offset: a restore must wait for the
// outcome of a transaction that a previous owner left open.
Result<StoreLifecycle::Tail> StoreLifecycle::prepare_restore(Backend& backend) {
  const std::optional<state::StorePosition> position = store_->position();
  WEIR_TRY_ASSIGN(
      const state::ChangelogFacts facts,
      state::changelog_facts(backend.admin(), changelog(), position, false, clock_.now()));
  restored_ = facts.restored;
  state::ChangelogFacts judged = facts;
  if (facts.had_unclean_election && position && position->restored != facts.restored) {
    // A changelog that has only transaction markers counts as empty.
    const auto stop = [](PartitionId, const RecordView&) -> Result<bool> { return false; };
    WEIR_TRY_ASSIGN(const bool is_empty, scan_committed(backend, changelog(), Offset(0), stop));
    judged.readable_end = is_empty ? Offset(0) : facts.readable_end;
  }
  state::CheckpointDecision decision = state::judge_checkpoint(position, judged);
  // After a clean shutdown, only a transaction marker follows the checkpoint.
  if (!is_validated_ && decision.verdict == state::CheckpointVerdict::kValid &&
      (facts.topic_id.is_zero() || position->changelog_topic_id.is_zero()) &&
      facts.readable_end.value() > position->next_offset.value() + 1) {
    WEIR_TRY_ASSIGN(const bool matches, matches_changelog(backend, position->next_offset));
    if (!matches) {
      decision = {state::CheckpointVerdict::kRebuild,
                  "the changelog was recreated: its records differ from the checkpoint"};
    }
  }
  Tail tail{.start = position_at(facts.topic_id, facts.log_start), .end = facts.readable_end};
  switch (decision.verdict) {
    case state::CheckpointVerdict::kValid:
      WEIR_ASSERT(position.has_value());
      tail.start.next_offset = position->next_offset;
      tail.start.leader_epoch = position->leader_epoch;
      break;
    case state::CheckpointVerdict::kNoCheckpoint:
      break;
    case state::CheckpointVerdict::kRebuild:
      // Only a first restore leaves a checkpoint without a time. It begins again, which is no fault.
      WEIR_LOG(position.has_value() && position->time == kNoTimestamp ? LogLevel::kInfo
                                                                      : LogLevel::kWarn,
               "store is rebuilt from its changelog store={} partition={} reason=\"{}\"", name(),
               changelog().partition.value(), decision.reason);
      WEIR_TRY(store_->clear());
      break;
    case state::CheckpointVerdict::kChangelogLost:
      WEIR_WARN("changelog is rebuilt from the checkpoint store={} partition={} reason=\"{}\"",
                name(), changelog().partition.value(), decision.reason);
      return rewrite_changelog(backend);
  }
  is_validated_ = true;
  return tail;
}

// Stands in for a topic id: the store must hold the last record before its position.
Result<bool> StoreLifecycle::matches_changelog(Backend& backend, Offset next_offset) {
  constexpr std::int64_t kOffsetsSearched = 8;
  const state::StoreOptions options{
      .name = name(), .mode = state::StoreMode::kMemory, .schema = options_.store.schema};
  WEIR_TRY_ASSIGN(const auto last, state::KeyValueStore::open(options, nullptr, nullptr, clock_));
  const auto keep_last = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (record.offset >= next_offset) {
      return false;
    }
    WEIR_TRY(last->clear());
    if (!record.value.is_null()) {
      WEIR_TRY(last->restore({&record, 1}, state::StorePosition()));
    }
    return true;
  };
  WEIR_TRY(scan_committed(backend, changelog(), Offset(next_offset.value() - kOffsetsSearched),
                          keep_last)
               .status());
  WEIR_TRY_ASSIGN(const auto row, last->scan({}, std::nullopt));
  if (!row->valid()) {
    return true;
  }
  WEIR_TRY_ASSIGN(const auto stored, store_->get_committed(row->key()));
  return stored.has_value() && stored->value == row->value();
}

// Needs no transaction: after a crash it is repeated with the same records.
Result<StoreLifecycle::Tail> StoreLifecycle::rewrite_changelog(Backend& backend) {
  WEIR_ASSERT(store_->position().has_value());
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, backend.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(changelog().topic));
  // Without topic ids, a partly rewritten changelog would look like a truncated one.
  if (const auto old = store_->position();
      topic.id.is_zero() || old->changelog_topic_id.is_zero()) {
    WEIR_TRY(
        store_->finish_restore(position_at(old->changelog_topic_id, state::kRewritingChangelog)));
    WEIR_TRY(checkpoint());
  }
  WEIR_TRY(store_->rewrite_changelog(*sink, topic.handle, changelog().partition));
  WEIR_TRY_ASSIGN(const std::vector<FlushedPartition> flushed, sink->flush());
  state::StorePosition position = position_at(topic.id, Offset(0));
  if (!flushed.empty()) {
    position.next_offset = flushed.front().end_offset;
    position.leader_epoch = flushed.front().leader_epoch;
  }
  WEIR_TRY(store_->finish_restore(position));
  // Otherwise a later crash would write the old checkpoint over newer changelog records.
  WEIR_TRY(checkpoint());
  return Tail{position, position.next_offset};
}

Status StoreLifecycle::attach(RecordSink& sink) {
  WEIR_TRY_ASSIGN(topic_, sink.open_topic(changelog().topic));
  sink_ = &sink;
  return {};
}

Status StoreLifecycle::write_changelog() {
  return store_->write_changelog(*sink_, topic_.handle, changelog().partition);
}

Status StoreLifecycle::promote(std::span<const FlushedPartition> flushed) {
  if (store_->scope_empty()) {
    return store_->drop();  // keys that were only read become evictable
  }
  const auto end = std::ranges::find_if(flushed, [&](const FlushedPartition& partition) {
    return partition.topic == topic_.handle && partition.partition == changelog().partition;
  });
  if (end == flushed.end()) {
    return Error(Errc::kInternal, "the log did not report the end of " + changelog().to_string());
  }
  return store_->promote(position_at(topic_.id, end->end_offset, end->leader_epoch));
}

Status StoreLifecycle::maybe_checkpoint() {
  if (Status polled = store_->poll_checkpoint(); !polled.ok()) {
    // Such a store cannot evict rows, and would attempt a checkpoint after every record.
    if (polled.error().code() == Errc::kNoSpace &&
        store_->dirty_bytes() > store_->memory_limit() / 2) {
      return polled;
    }
    WEIR_WARN("checkpoint failed store={} partition={} error=\"{}\"", name(),
              changelog().partition.value(), plain_error_text(polled.error()));
  }
  const MonotonicTime now = clock_.monotonic();
  const bool is_due = now - last_checkpoint_ >= options_.checkpoint_interval ||
                      store_->changelog_bytes() - checkpointed_bytes_ >= options_.checkpoint_bytes;
  if (!is_due || store_->checkpoint_running()) {
    return {};
  }
  last_checkpoint_ = now;
  checkpointed_bytes_ = store_->changelog_bytes();
  return store_->begin_checkpoint();
}

Status StoreLifecycle::checkpoint() {
  store_->wait_checkpoint().ignore("the next checkpoint includes the keys of a failed one");
  WEIR_TRY(store_->begin_checkpoint());
  return store_->wait_checkpoint();
}

}  // namespace weir::internal
