#pragma once

#include "log/client/common/offset_reset.h"

#include <weir/log/consumer.h>
#include <weir/runtime/internal/host_owned.h>

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace weir::log {

// The partitions of one consumer: where each stands, and what was fetched of it but not given out.
// The source runs ahead of the positions.
//
// Threading: confined to its owner. Ownership: `source` outlives it.
class Fetches final : public weir::internal::HostOwned {
 public:
  struct Assigned {
    const TopicPartition* name = nullptr;
    Offset position = kNoOffset;                // next record to give; kNoOffset: to be found
    LeaderEpoch leader_epoch = kNoLeaderEpoch;  // of the record before it
    Uuid topic_id;                              // of what was fetched; zero: unknown yet
    std::optional<OffsetReset> start;           // where to find the position; nullopt: committed
    std::optional<Offset> committed;            // as this consumer knows it
    bool paused = false;
    bool held = false;  // by the growth of its topic
    Status failure;     // until it is sought; then it stays idle

    struct Fetched {
      std::shared_ptr<const RecordBlock> block;
      std::size_t given = 0;  // records of it
    };
    std::deque<Fetched> fetched;
  };

  explicit Fetches(RecordSource& source) : source_(source) {}

  // Those that were assigned before keep what they have, save what was fetched.
  Status assign(const std::vector<TopicPartition>& partitions);
  const std::vector<Assigned>& all() const { return assigned_; }
  Assigned& at(std::uint32_t index) { return assigned_[index]; }
  std::optional<std::uint32_t> find(const TopicPartition& partition) const;

  // Forgets what was fetched and any failure.
  Status seek(std::uint32_t index, Offset offset, LeaderEpoch epoch);
  // Leaves the position to be found at `start`.
  void seek_later(std::uint32_t index, const OffsetReset& start);
  void pause(std::uint32_t index);
  void resume(std::uint32_t index);
  // Like pause() and resume(), but independent of them.
  void hold(std::uint32_t index);
  void release(std::uint32_t index);
  // The numbers of calls of assign(), and of calls that set a position.
  std::uint64_t assignments() const { return assignments_; }
  std::uint64_t seeks() const { return seeks_; }

  // Keeps what a poll of the source gave. Requires: block.status.ok(). Errors: kUnknownTopic when
  // the block is of another topic of that name than what was fetched before.
  Status add(RecordBlock block);
  // Up to `records_max` records of partitions that are not paused or held, and moves their positions.
  std::vector<ConsumerBatch> take(std::size_t records_max);
  // Of a partition that is not paused; ok when there is none.
  Status failure() const;

 private:
  // Returns how many records it took.
  static std::size_t take_from(Assigned& from, std::size_t records_max,
                               std::vector<ConsumerBatch>& batches);

  RecordSource& source_;
  // Every name ever assigned, so that batches may point at them: bounded by the topics' partitions.
  std::set<TopicPartition> names_;
  std::vector<Assigned> assigned_;
  std::uint64_t assignments_ = 0;
  std::uint64_t seeks_ = 0;
  std::size_t next_ = 0;  // takes round robin, a partition's fetched batches at a time
};

}  // namespace weir::log
