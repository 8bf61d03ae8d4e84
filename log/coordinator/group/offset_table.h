#pragma once

#include "log/coordinator/group/offsets_codec.h"
#include "log/format/record/batch_header.h"

#include <weir/runtime/record.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::log {

// The offsets in one partition of `__consumer_offsets`: the fold of its records. Pure.
// Threading: confined to its owner.
struct OffsetTable {
  struct Entry {
    OffsetValue value;
    Offset written_at;  // in __consumer_offsets: the later record wins
  };
  using Group = std::map<TopicPartition, Entry>;
  struct PendingOffset {
    std::string group;
    TopicPartition partition;
    Entry entry;
  };
  // One offset as it is stored, whether it counts or not.
  struct Stored {
    TopicPartition partition;
    Offset offset;
    Timestamp commit_timestamp = 0;
    bool is_pending = false;  // a transaction that is open sets it, now or for the first time
  };

  // Errors: kCorrupt, kUnsupported.
  Status replay(const BatchHeader& batch, const RecordView& record);
  bool is_pending(const std::string& group, const TopicPartition& partition) const;
  std::vector<Stored> stored(const std::string& group) const;

  std::map<std::string, Group> groups;
  std::map<ProducerId, std::vector<PendingOffset>> pending;  // of open transactions
  std::set<std::string> known_groups;  // those with a classic record or a plain offset

 private:
  Status replay_plain(const RecordView& record);
  Status replay_pending(ProducerId producer, const RecordView& record);
  Status replay_marker(ProducerId producer, const RecordView& record);
};

}  // namespace weir::log
