#include "log/coordinator/share/share_shard.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr Timestamp kShareSweepIntervalMs = 300'000;

void ignore_share_outcome(ErrorCode /*code*/) {}

}  // namespace

ShareShard::ShareShard(const ShardHost& host, std::shared_ptr<PartitionView> view)
    : host_(host),
      log_(host, std::move(view),
           {.replay =
                [this](const BatchHeader& batch, const RecordView& record) {
                  if (batch.is_control() || record.key.is_null()) {
                    return Status();
                  }
                  return table_.apply(
                      record.offset, record.key.view(),
                      record.value.is_null() ? std::nullopt : std::optional(record.value.view()));
                },
            .on_loaded = [] {},
            .replays_after_load = false,
            .unused_key = {}}) {}

bool ShareShard::append(const ShareStateTable::Record& record, Done<> done) {
  const Offset end =
      log_.append(log_.batch_of(record.key, record.value), kShardWriteTimeout, std::move(done));
  if (end == kNoOffset) {
    return false;
  }
  const Status applied = table_.apply(end.plus(-1), record.key, record.value);
  WEIR_ASSERT(applied.ok());
  return true;
}

void ShareShard::execute(const ShareRequest& request,
                         std::function<void(ErrorCode, ShareState)> done) {
  ShareStateTable::Decision decision = table_.decide(request, host_.clock.now());
  Done<> reply = [code = decision.code, state = std::move(decision.state),
                  then = std::move(done)](ErrorCode written) mutable {
    then(written == protocol::error::kNone ? code : written, std::move(state));
  };
  if (decision.record) {
    append(*decision.record, std::move(reply));
  } else {
    log_.catch_up(std::move(reply));
  }
}

// A topic that is unknown here can be one that has just been created.
void ShareShard::remove_topics(const std::vector<Uuid>& removed) {
  if (log_.status() != protocol::error::kNone) {
    return;
  }
  const Timestamp old = host_.clock.now() - kShareSweepIntervalMs;
  std::vector<ShareKey> orphans;
  host_.visit_metadata([&](const MetadataImage& image) {
    for (const auto& [key, entry] : table_.entries()) {
      const Uuid& topic = key.partition.topic_id;
      if (image.find(topic) == nullptr &&
          (entry.state.generation.created < old || std::ranges::count(removed, topic) > 0)) {
        orphans.push_back(key);
      }
    }
  });
  for (const ShareKey& key : orphans) {
    append(ShareStateTable::tombstone(key), ignore_share_outcome);  // or at the next sweep
  }
}

void ShareShard::tick() {
  log_.tick();
  if (log_.status() != protocol::error::kNone) {
    return;
  }
  if (log_.now() >= next_sweep_) {
    next_sweep_ = log_.now() + kShareSweepIntervalMs;
    remove_topics({});
  }
  const Offset start = std::max(trimmed_below_, log_.view().offsets().log_start);
  const auto live = static_cast<std::int64_t>(table_.entries().size());
  if (!trims_below_ &&
      log_.position().value() - start.value() >= std::max(kRecordsBeforeTrim, 4 * live)) {
    trims_below_ = log_.position();
    next_to_snapshot_ = {};
  }
  if (trims_below_) {
    continue_trim();
  }
}

void ShareShard::continue_trim() {
  constexpr int kSnapshotsPerTick = 500;
  int count = 0;
  for (auto at = table_.entries().lower_bound(next_to_snapshot_); at != table_.entries().end();
       ++at) {
    if (at->second.snapshot_offset >= *trims_below_) {
      continue;
    }
    if (++count > kSnapshotsPerTick ||
        !append(table_.snapshot(at->first, host_.clock.now()), ignore_share_outcome)) {
      next_to_snapshot_ = at->first;
      return;
    }
  }
  trimmed_below_ = *std::exchange(trims_below_, std::nullopt);
  log_.catch_up([&host = host_, name = log_.name(), before = trimmed_below_](ErrorCode code) {
    if (code == protocol::error::kNone) {
      host.trim(name, before);
    }
  });
}

}  // namespace weir::log
