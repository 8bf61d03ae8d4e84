#pragma once

#include "log/cluster/controller/controller_types.h"
#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/rng.h>

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace weir::log::control {

namespace error = protocol::error;

struct ControllerSettings {
  Duration session_timeout = std::chrono::seconds(2);
  Duration leader_rebalance_interval = {};  // zero: never
  std::int32_t replication_factor = 3;
  std::int32_t offsets_partitions = 50;
  std::int32_t transaction_partitions = 50;
  NodeIds voters = {};
  std::uint64_t seed = 0;
};

struct CallFlags {
  bool validate_only = false;
  // An earlier attempt may have taken effect, so finding the work done is a success.
  bool is_repeated = false;
};

// A line for the operator, to be logged once the records written so far are committed.
struct Notice {
  enum class Kind { kInfo, kWarning, kUncleanElection };
  Kind kind = Kind::kInfo;
  std::string text;
  std::int32_t added_partitions = 0;  // to an existing topic
};

// What the active controller knows: the image of the whole metadata log, including the records
// that it has written but that are not committed yet. Pure: no clock, I/O or logger.
//
// The log may end after any batch, so writers order their records such that every prefix is valid.
//
// Threading: confined to its owner.
class ControllerState {
 public:
  static constexpr std::size_t kBatchRecordsMax = 10'000;
  static constexpr std::size_t kBatchBytesMax = 6U << 20U;

  ControllerState(ControllerSettings settings, MetadataImage image, Offset log_end);

  const ControllerSettings& settings() const { return settings_; }
  const MetadataImage& image() const { return image_; }
  Rng& rng() { return rng_; }
  // Whether the node may lead a partition or be in an ISR.
  bool is_active(NodeId node) const;
  // Calls `visit(topic, index, state)`, which may change the partition and thus invalidate `state`.
  template <class Visit>
  void for_each_partition(const TopicImage& topic, const Visit& visit) const {
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      visit(topic, PartitionId(i), image_.partitions(topic.id)[static_cast<std::size_t>(i)]);
    }
  }
  template <class Visit>
  void for_each_partition(const Visit& visit) const {
    for (const auto& entry : image_.topics()) {
      for_each_partition(entry.second, visit);
    }
  }

  // Whether the node has reported that it should not lead the partition.
  bool is_unfit(NodeId node, const std::string& topic, PartitionId index) const;
  std::set<TopicPartition>& unfit_of(NodeId node) { return unfit_[node]; }

  // Applies the record to the image and queues it for the log.
  void write(MetadataRecord record);
  // The same for records that must be in one batch. Errors: POLICY_VIOLATION (too large).
  ControllerResult write_atomically(std::vector<MetadataRecord> records, CallFlags flags = {});
  // The number of records written so far, and of those that are still queued.
  std::uint64_t written() const { return written_; }
  std::size_t queued() const { return queued_; }
  // At most the offset of the next record: the quorum may insert records of its own.
  Offset next_offset() const { return log_end_.plus(static_cast<std::int64_t>(queued_)); }
  // Both require queued() > 0. `log_end` is the end of the batch in the log.
  const std::vector<MetadataRecord>& next_batch() const { return batches_.front().records; }
  void pop_batch(Offset log_end);

  void notify(Notice::Kind kind, std::string text) { notices_.push_back({kind, std::move(text)}); }
  void notify(Notice notice) { notices_.push_back(std::move(notice)); }
  std::vector<Notice> take_notices() { return std::exchange(notices_, {}); }

 private:
  struct Batch {
    std::vector<MetadataRecord> records;
    std::size_t bytes = 0;
  };
  void make_room(std::size_t records, std::size_t bytes);
  void append(MetadataRecord record);

  const ControllerSettings settings_;
  MetadataImage image_;
  Rng rng_;
  Offset log_end_;
  std::deque<Batch> batches_;
  std::size_t queued_ = 0;
  std::uint64_t written_ = 0;
  std::map<NodeId, std::set<TopicPartition>> unfit_;
  std::vector<Notice> notices_;
};

ControllerResult unknown_partition(const TopicPartition& name);
// `nodes` without those in `others`, in the same order.
NodeIds without(NodeIds nodes, const NodeIds& others);
// Those of `nodes` that are in `others`, in the same order.
NodeIds among(NodeIds nodes, const NodeIds& others);

}  // namespace weir::log::control
