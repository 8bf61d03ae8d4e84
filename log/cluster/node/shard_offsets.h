#pragma once

#include "log/cluster/node/shard_log.h"
#include "log/coordinator/group/offset_table.h"
#include "log/format/metadata/metadata_delta.h"
#include "log/format/record/batch_builder.h"

#include <deque>
#include <set>

namespace weir::log {

// The committed offsets of one shard. They change only when a committed record is replayed.
class ShardOffsets {
 public:
  ShardOffsets(const ShardContext& context, ShardLog& log) : context_(context), log_(log) {}

  Status replay(const BatchHeader& batch, const RecordView& record) {
    return table_.replay(batch, record);
  }
  // `producer` is the default outside a transaction.
  void commit(const std::string& group, const std::vector<PartitionOffset>& offsets,
              const BatchBuilder::Producer& producer, Done<> done);
  // Writes tombstones. `done` runs when all that was appended before is committed, too.
  void forget(const std::string& group, const std::vector<TopicPartition>& partitions, Done<> done);
  // Forgets the offsets of topics that no longer exist. `removed` matters for old records, which
  // have no topic id.
  void forget_deleted_topics(const std::vector<MetadataDelta::Removed>& removed);

  FetchedOffsets fetch(const OffsetQuery& query) const;
  bool has_offsets(const std::string& group) const;
  // Those with anything stored.
  std::vector<std::string> groups() const;
  std::vector<OffsetTable::Stored> stored(const std::string& group) const {
    return table_.stored(group);
  }
  // The partitions of the group's commits that are appended, but not replayed yet.
  std::set<TopicPartition> in_flight(const std::string& group) const;

 private:
  struct Appended {
    Offset end;
    std::string group;
    std::vector<TopicPartition> partitions;
  };
  // Whether it was committed under the topic's current id.
  bool counts(const TopicPartition& partition, const OffsetTable::Entry& entry) const;

  const ShardContext& context_;
  ShardLog& log_;
  OffsetTable table_;
  std::deque<Appended> appended_;
};

}  // namespace weir::log
