#include "log/coordinator/share/share_state_table.h"

#include "log/coordinator/share/share_state_codec.h"
#include "log/format/protocol/error_codes.h"
#include "log/format/protocol/record_codec.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

template <class Key>
std::string encode_share_key(const ShareKey& key) {
  return protocol::encode_key(
      Key{key.group, key.partition.topic_id, key.partition.partition.value()});
}

std::int32_t complete_count_of(const ShareProgress& progress) {
  return static_cast<std::int32_t>(std::min<std::int64_t>(progress.finished_count(), INT32_MAX));
}

ShareStateTable::Record share_snapshot_of(const ShareKey& key, const ShareState& state,
                                          std::int32_t snapshot_epoch, Timestamp now) {
  protocol::ShareSnapshotValue value{
      .snapshot_epoch = snapshot_epoch,
      .state_epoch = state.generation.state_epoch,
      .leader_epoch = state.leader_epoch.value(),
      .delivery_complete_count =
          state.progress.start == kNoOffset ? -1 : complete_count_of(state.progress),
      .create_timestamp = state.generation.created,
      .write_timestamp = now};
  store_progress(state.progress, value);
  return {encode_share_key<protocol::ShareSnapshotKey>(key), protocol::encode_value(value, 0)};
}

std::int32_t next_snapshot_epoch(const ShareStateTable::Entry& entry) {
  return entry.snapshot_epoch == INT32_MAX ? 0 : entry.snapshot_epoch + 1;
}

Error invalid_share_range(const ShareKey& key) {
  return Error(Errc::kCorrupt,
               fmt::format("the share state of {} has an invalid range", coordinator_key(key)));
}

}  // namespace

std::string coordinator_key(const ShareKey& key) {
  return fmt::format("{}:{}:{}", key.group, key.partition.topic_id.to_string(),
                     key.partition.partition.value());
}

// An operation that changes nothing still writes a record: a deposed leader of this table does not
// know that its content is outdated, but it cannot commit.
ShareStateTable::Decision ShareStateTable::decide(const ShareRequest& request,
                                                  Timestamp now) const {
  const auto found = entries_.find(request.key);
  const Entry* entry = found == entries_.end() ? nullptr : &found->second;
  const bool is_other_generation =
      entry != nullptr && entry->state.generation != request.state.generation;
  const auto fenced = [entry] {
    return Decision{.code = protocol::error::kFencedStateEpoch,
                    .state = {.generation = entry->state.generation}};
  };
  switch (request.operation) {
    case ShareOperation::kInitialize:
      return entry == nullptr ? replace(request, entry, now)
                              : Decision{.record = snapshot(request.key, now)};
    case ShareOperation::kReset:
      return is_other_generation ? fenced() : replace(request, entry, now);
    case ShareOperation::kRemove:
      return is_other_generation ? fenced() : Decision{.record = tombstone(request.key)};
    case ShareOperation::kDescribe:
      return {.state = entry == nullptr ? ShareState() : entry->state};
    case ShareOperation::kClaim:
    case ShareOperation::kWrite:
      if (entry == nullptr) {
        return {.code = protocol::error::kUnknownTopicOrPartition};
      }
      return request.operation == ShareOperation::kWrite && is_other_generation
                 ? fenced()
                 : update(request, *entry, now);
    default:
      return {.code = protocol::error::kInvalidRequest};
  }
}

ShareStateTable::Decision ShareStateTable::replace(const ShareRequest& request, const Entry* entry,
                                                   Timestamp now) const {
  const ShareState state{{request.new_state_epoch, std::max(now, last_created_ + 1)},
                         entry == nullptr ? LeaderEpoch(0) : entry->state.leader_epoch,
                         {.start = request.state.progress.start}};
  return {.record = share_snapshot_of(request.key, state,
                                      entry == nullptr ? 0 : next_snapshot_epoch(*entry), now)};
}

ShareStateTable::Decision ShareStateTable::update(const ShareRequest& request, const Entry& entry,
                                                  Timestamp now) {
  if (request.state.leader_epoch < entry.state.leader_epoch) {
    return {.code = protocol::error::kFencedLeaderEpoch};
  }
  ShareState next = entry.state;
  next.leader_epoch = request.state.leader_epoch;
  next.progress.merge(request.state.progress);
  Decision decision;
  if (entry.updates >= kUpdatesPerSnapshot) {
    decision.record = share_snapshot_of(request.key, next, next_snapshot_epoch(entry), now);
  } else {
    protocol::ShareUpdateValue value{.snapshot_epoch = entry.snapshot_epoch,
                                     .leader_epoch = next.leader_epoch.value(),
                                     .delivery_complete_count = complete_count_of(next.progress)};
    store_progress(request.state.progress, value);
    value.start_offset = next.progress.start.value();
    decision.record = Record{encode_share_key<protocol::ShareUpdateKey>(request.key),
                             protocol::encode_value(value, 0)};
  }
  if (request.operation == ShareOperation::kClaim) {
    decision.state = std::move(next);
  }
  return decision;
}

ShareStateTable::Record ShareStateTable::snapshot(const ShareKey& key, Timestamp now) const {
  const Entry& entry = entries_.at(key);
  return share_snapshot_of(key, entry.state, next_snapshot_epoch(entry), now);
}

ShareStateTable::Record ShareStateTable::tombstone(const ShareKey& key) {
  return {encode_share_key<protocol::ShareSnapshotKey>(key), std::nullopt};
}

Status ShareStateTable::apply(Offset offset, ByteView key, std::optional<ByteView> value) {
  const std::optional<std::int16_t> type = protocol::take_prefix(key);
  const bool is_snapshot = type == protocol::ShareSnapshotKey::kInfo.key;
  if (type && !is_snapshot && type != protocol::ShareUpdateKey::kInfo.key) {
    return {};
  }
  // Both types of key have the same fields.
  auto fields = protocol::decode_record<protocol::ShareSnapshotKey>(key, 0);
  if (!type || !fields) {
    return Error(Errc::kCorrupt, "the key of a share state record is too short");
  }
  ShareKey name{std::move(fields->group_id), {fields->topic_id, PartitionId(fields->partition)}};
  if (value) {
    return is_snapshot ? apply_snapshot(offset, std::move(name), *value)
                       : apply_update(name, *value);
  }
  if (is_snapshot) {
    entries_.erase(name);
  }
  return {};
}

Status ShareStateTable::apply_snapshot(Offset offset, ShareKey key, ByteView value) {
  WEIR_TRY_ASSIGN(const auto stored,
                  protocol::decode_value<protocol::ShareSnapshotValue>(value, "share snapshot"));
  const std::optional<ShareProgress> progress = progress_in(stored);
  if (!progress) {
    return invalid_share_range(key);
  }
  Entry entry{.state = {.generation = {stored.state_epoch, stored.create_timestamp},
                        .leader_epoch = LeaderEpoch(stored.leader_epoch)},
              .snapshot_epoch = stored.snapshot_epoch,
              .snapshot_offset = offset};
  entry.state.progress.merge(*progress);  // drops what is below the start offset
  entries_.insert_or_assign(std::move(key), std::move(entry));
  last_created_ = std::clamp<Timestamp>(stored.create_timestamp, last_created_, INT64_MAX - 1);
  return {};
}

Status ShareStateTable::apply_update(const ShareKey& key, ByteView value) {
  WEIR_TRY_ASSIGN(const auto stored,
                  protocol::decode_value<protocol::ShareUpdateValue>(value, "share update"));
  const std::optional<ShareProgress> change = progress_in(stored);
  if (!change) {
    return invalid_share_range(key);
  }
  // If its snapshot was trimmed, a later snapshot or a tombstone follows.
  if (const auto found = entries_.find(key); found != entries_.end()) {
    Entry& entry = found->second;
    entry.state.leader_epoch = std::max(entry.state.leader_epoch, LeaderEpoch(stored.leader_epoch));
    entry.state.progress.merge(*change);
    ++entry.updates;
  }
  return {};
}

}  // namespace weir::log
