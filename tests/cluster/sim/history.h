#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/format/record/batch_header.h"
#include "tests/cluster/sim/simulation.h"

#include <set>

// Ghost state: what has ever been committed, which no node knows as a whole.

namespace weir::log::sim {

enum class Outcome { kOpen, kCommitted, kAborted };

struct LoggedRecord {
  Offset offset;
  LeaderEpoch leader_epoch;
  std::string key;
  std::string value;
  ProducerId producer = kNoProducerId;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  std::int32_t sequence = -1;
  bool is_transactional = false;
  std::optional<Outcome> marker;

  friend bool operator==(const LoggedRecord&, const LoggedRecord&) = default;
  std::string to_string() const;
};

// Whether every batch has the right CRC. As in Kafka, that check is left to the reader.
bool is_intact(ByteView batches);
// The records of a sequence of intact batches. `end` is set to the offset after the last batch.
std::vector<LoggedRecord> records_of(ByteView batches, Offset& end);

// The committed records of one partition.
class PartitionHistory {
 public:
  PartitionHistory(Simulation& simulation, TopicPartition partition, const TopicImage& topic);

  // A replica has `record` below its high watermark, or a consumer has received it.
  void witness(const LoggedRecord& record, const std::string& who);
  // Null if it is not known to be committed.
  const LoggedRecord* at(Offset offset) const;
  Outcome outcome_at(Offset offset) const { return outcomes_[index_of(offset)]; }
  const std::vector<LoggedRecord>& records() const { return records_; }
  Offset end() const { return Offset(static_cast<std::int64_t>(records_.size())); }
  // Whether compaction may remove the record.
  bool is_obsolete(const LoggedRecord& record) const;
  // A `memory` partition needs an operator's unclean election if all of its candidates have crashed and its last leader has lost its disk.
  bool needs_operator(const PartitionImage& image) const {
    return !is_durable && image.isr.empty() && image.elr.empty() && image.last_known_elr.empty();
  }

  const TopicPartition name;
  const Uuid topic_id;
  const bool is_durable;
  const bool is_compacted;
  bool expires_deletions;  // within a run

  PartitionImage state;  // the newest that is committed
  std::size_t min_isr = 1;
  std::size_t lowest_min_isr = SIZE_MAX;
  std::map<LeaderEpoch, NodeId> leaders;
  bool was_reassigned = false;
  bool has_flipped_bit = false;
  // An election has given up committed records, as the topic's settings allow. The records above
  // are meaningless from then on.
  bool may_have_lost = false;
  bool is_deleted = false;

  Offset deleted_below;              // the highest that DeleteRecords has requested
  Offset high_watermark;             // the highest on any replica
  std::map<NodeId, Offset> durable;  // what each replica could acknowledge when it was last seen
  // Of a `memory` partition. An acknowledgement can arrive after its sender has lost the records.
  std::map<NodeId, Offset> end_before_restart = {};

 private:
  struct Producer {
    ProducerEpoch epoch = kNoProducerEpoch;
    std::int32_t next_sequence = 0;
    std::vector<Offset> open;  // the records of its transaction
  };
  static std::size_t index_of(Offset offset) { return static_cast<std::size_t>(offset.value()); }
  void append(const LoggedRecord& record);
  void follow_producer(const LoggedRecord& record);

  Simulation& simulation_;
  std::vector<LoggedRecord> records_;  // by offset
  std::vector<Outcome> outcomes_;      // by offset; kCommitted outside a transaction
  std::map<ProducerId, Producer> producers_;
};

struct History {
  // Of the topic that now has the name. Null if there is none.
  PartitionHistory* find(const TopicPartition& name) const {
    const auto found = current.find(name);
    return found == current.end() ? nullptr : found->second;
  }

  MetadataImage image;  // of the committed metadata log
  Offset metadata_end;
  std::deque<PartitionHistory> partitions;  // including those of deleted topics
  std::map<TopicPartition, PartitionHistory*> current;
  bool allows_unclean_elections = false;  // an operator has requested one
};

}  // namespace weir::log::sim
