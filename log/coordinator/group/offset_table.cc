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
  known_groups.insert(key->group);
  if (record.value.is_null()) {
    group.erase(key->partition);
    if (group.empty()) {
      groups.erase(key->group);
    }
    drop_pending(key->group, key->partition, record.offset);
    return {};
  }
  WEIR_TRY_ASSIGN(OffsetValue value, decode_offset_value(record.value.view()));
  Entry& entry = group[key->partition];
  if (entry.written_at <= record.offset) {
    entry = Entry{std::move(value), record.offset};
  }
  return {};
}

// What durable markers decide is decided. Markers stay as long as an append has no answer: it may
// be theirs.
void OffsetTable::settle(ProducerId producer) {
  const auto found = pending.find(producer);
  if (found == pending.end()) {
    return;
  }
  auto& [offsets, markers] = found->second;
  std::vector<PendingOffset> left;
  bool is_open = false;
  for (PendingOffset& one : offsets) {
    const Offset written_at = one.entry.written_at;
    const auto marker = std::ranges::find_if(
        markers, [&](const Marker& candidate) { return candidate.end > written_at; });
    if (marker == markers.end() || !marker->is_durable) {
      is_open = is_open || written_at == kOffsetMax;
      left.push_back(std::move(one));
    } else if (marker->commit) {
      // What was committed outside of the transaction since stands behind it in the log and wins.
      Entry& entry = groups[one.group][one.partition];
      if (entry.written_at <= written_at) {
        entry = std::move(one.entry);
      }
    }
  }
  offsets = std::move(left);
  if (offsets.empty()) {
    pending.erase(found);
  } else if (!is_open) {
    std::erase_if(markers, [](const Marker& marker) { return marker.is_durable; });
  }
}

bool OffsetTable::is_pending(const std::string& group, const TopicPartition& partition) const {
  return std::ranges::any_of(pending, [&](const auto& producer) {
    return std::ranges::any_of(producer.second.offsets, [&](const PendingOffset& one) {
      return one.partition == partition && one.group == group;
    });
  });
}

void OffsetTable::drop_pending(const std::string& group, const TopicPartition& partition,
                               Offset before) {
  for (auto& [producer, open] : pending) {
    std::erase_if(open.offsets, [&](const PendingOffset& one) {
      return one.entry.written_at < before && one.partition == partition && one.group == group;
    });
  }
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
  pending[producer].offsets.push_back(
      {key->group, key->partition, Entry{std::move(value), record.offset}, 0});
  return {};
}

Status OffsetTable::replay_marker(ProducerId producer, const RecordView& record) {
  WEIR_TRY_ASSIGN(const ControlRecord control, parse_control_record(record));
  if (control.type == ControlType::kCommit || control.type == ControlType::kAbort) {
    if (const auto found = pending.find(producer); found != pending.end()) {
      found->second.markers.push_back({record.offset, control.type == ControlType::kCommit, true});
      settle(producer);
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
    for (const PendingOffset& one : open.offsets) {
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
