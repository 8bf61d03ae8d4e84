#pragma once

#include "log/client/common/fetches.h"

#include <weir/log/consumer.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/growth_record.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

// Holds the partitions that were added to a consumer's topics until the earlier records of their keys
// are finished. A parent that the consumer reads is finished up to its position, and one of another
// member up to its committed offset. With assign(), other parents are not awaited.
//
// Threading: confined to the consumer's thread. Ownership: all it borrows outlives it.
// Cost:      for a topic that never grew, a few requests when the assignment changes.
class ConsumerGrowth {
 public:
  using Committed = std::function<Result<std::optional<CommittedOffset>>(const TopicPartition&)>;

  // `subscription` is empty unless the consumer is a member of a group.
  ConsumerGrowth(Backend& log, const ConsumerOptions& options, Fetches& fetches,
                 const std::vector<std::string>& subscription, Committed committed)
      : log_(log),
        options_(options),
        fetches_(fetches),
        subscription_(subscription),
        committed_(std::move(committed)) {}

  // Call after the group was polled. Looks at the subscribed topics if they may have grown.
  void watch();
  // Returns true, once, when other members wait for an automatic commit of this one.
  bool take_commit_request();
  // Whether a partition without a committed offset continues what the consumer or its group was
  // reading, and must therefore be read from its beginning. Errors: the log's.
  Result<bool> is_new(const TopicPartition& partition);
  // Call before records are taken. Holds and releases partitions.
  // Errors: those of the log that are not retriable.
  Status update();
  // Call before a poll returns nothing. Returns true if another update() may release a partition,
  // because the log is local and can be asked again at once.
  bool look_again();
  // Shortens a wait for records while something else is awaited.
  Duration limit(Duration wait) const;
  // The consumer starts anew.
  void forget();

 private:
  // A parent that another member owns.
  struct ForeignParent {
    Offset committed = kNoOffset;
    MonotonicTime next_look{};
    std::optional<MonotonicTime> awaited_since;  // without a new commit, by the consumer's clock
    bool is_given_up = false;
  };
  struct Wait {
    weir::internal::GrowthCut cut;
    MonotonicTime next_log{};
  };
  struct Topic {
    Uuid id;
    std::int32_t first_count = 0;  // when the consumer first looked
    weir::internal::GrowthGate gate;
    std::unique_ptr<weir::internal::GrowthReader> reader;
    std::vector<PartitionOffsets> first_offsets = {};  // only if the group may not commit them
    std::map<PartitionId, ForeignParent> parents = {};
    std::map<PartitionId, Wait> waits = {};
    std::vector<weir::internal::GrowthStep> steps = {};
    std::optional<std::uint64_t> steps_assignment = {};  // during which they were read
  };

  bool is_member() const { return !subscription_.empty(); }
  Result<Topic*> find_topic(const std::string& name);
  Result<Topic*> note_topic(const TopicDescription& description);
  // Returns whether the topic is growing.
  Result<bool> watch(const std::string& name);
  Offset finished(Topic& topic, const TopicPartition& parent);
  // Returns whether the partition may be read.
  Result<bool> passes(const TopicPartition& partition, MonotonicTime now);
  void note_wait(Topic& topic, const TopicPartition& partition,
                 const weir::internal::GrowthCut& cut, MonotonicTime now);

  Backend& log_;
  const ConsumerOptions& options_;
  Fetches& fetches_;
  const std::vector<std::string>& subscription_;
  const Committed committed_;
  std::map<std::string, Topic> topics_;  // that were read since the last unsubscribe()
  std::multimap<TopicPartition, Offset> uncommitted_cuts_;
  std::optional<std::uint64_t> watched_assignments_;  // a member without partitions looks too
  std::optional<MonotonicTime> next_watch_;
  std::uint64_t updated_assignments_ = 0;
  std::uint64_t updated_seeks_ = 0;
  bool holds_any_ = false;
};

}  // namespace weir::log
