#include "log/coordinator/group/offset_table.h"

#include "log/format/record/control_record.h"

#include <algorithm>
#include <utility>

namespace weir::log {

Status OffsetTable::replay(const BatchHeader& batch, const RecordView& record) {
  if (batch.is_control()) {
    return replay_marker(batch.producer_id, record);
  }
  return batch.is_transactional() ? replay_pending(batch.producer_id, record)
                                  : replay_plain(record);
}

Status OffsetTable::replay_plain(const RecordView& record) {
  if (record.key.is_null()) {
    return Error(Errc::kCorrupt, "offsets record without a key");
  }
  WEIR_TRY_ASSIGN(const std::optional<OffsetKey> key, decode_offset_key(record.key.view()));
  if (!key) {
    WEIR_TRY_ASSIGN(const std::optional<std::string> group, decode_group_key(record.key.view()));
    if (group && record.value.is_null()) {
      known_groups.erase(*group);
    } else if (group) {
      known_groups.insert(*group);
    }
    return {};
  }
  Group& group = groups[key->group];
  if (record.value.is_null()) {
    group.erase(key->partition);
    if (group.empty()) {
      groups.erase(key->group);
    }
    for (auto& [producer, open] : pending) {
      std::erase_if(open, [&key](const PendingOffset& one) {
        return one.partition == key->partition && one.group == key->group;
      });
    }
    return {};
  }
  known_groups.insert(key->group);
  WEIR_TRY_ASSIGN(OffsetValue value, decode_offset_value(record.value.view()));
  Entry& entry = group[key->partition];
  if (entry.written_at <= record.offset) {
    entry = Entry{std::move(value), record.offset};
  }
  return {};
}

bool OffsetTable::is_pending(const std::string& group, const TopicPartition& partition) const {
  return std::ranges::any_of(pending, [&](const auto& producer) {
    return std::ranges::any_of(producer.second, [&](const PendingOffset& one) {
      return one.partition == partition && one.group == group;
    });
  });
}

Status OffsetTable::replay_pending(ProducerId producer, const RecordView& record) {
  if (record.key.is_null()) {
    return Error(Errc::kCorrupt, "offsets record without a key");
  }
  WEIR_TRY_ASSIGN(const std::optional<OffsetKey> key, decode_offset_key(record.key.view()));
  if (!key || record.value.is_null()) {
    return replay_plain(record);
  }
  WEIR_TRY_ASSIGN(OffsetValue value, decode_offset_value(record.value.view()));
  pending[producer].push_back({key->group, key->partition, Entry{std::move(value), record.offset}});
  return {};
}

Status OffsetTable::replay_marker(ProducerId producer, const RecordView& record) {
  WEIR_TRY_ASSIGN(const ControlRecord control, parse_control_record(record));
  if (control.type != ControlType::kCommit && control.type != ControlType::kAbort) {
    return {};
  }
  auto ended = pending.extract(producer);
  if (ended.empty() || control.type == ControlType::kAbort) {
    return {};
  }
  for (PendingOffset& one : ended.mapped()) {
    // A plain commit that follows it in the log wins.
    Entry& entry = groups[one.group][one.partition];
    if (entry.written_at <= one.entry.written_at) {
      entry = std::move(one.entry);
    }
  }
  return {};
}

std::vector<OffsetTable::Stored> OffsetTable::stored(const std::string& group) const {
  std::vector<Stored> found;
  if (const auto entries = groups.find(group); entries != groups.end()) {
    for (const auto& [partition, entry] : entries->second) {
      found.push_back({partition, entry.value.committed.offset, entry.value.commit_timestamp,
                       is_pending(group, partition)});
    }
  }
  for (const auto& [producer, open] : pending) {
    for (const PendingOffset& one : open) {
      if (one.group == group &&
          std::ranges::find(found, one.partition, &Stored::partition) == found.end()) {
        const OffsetValue& value = one.entry.value;
        found.push_back({one.partition, value.committed.offset, value.commit_timestamp, true});
      }
    }
  }
  return found;
}

}  // namespace weir::log
