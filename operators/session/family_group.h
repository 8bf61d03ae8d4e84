#pragma once

#include "operators/session/group_gate.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// How an input topic is divided. Partition p belongs to the family of partition p % families, which
// is called its lead.
struct FamilyLayout {
  std::int32_t families = 0;
  std::int32_t partitions = 0;
  // Without state, each partition is a family, and this is the count from which the topic has grown
  // by multiples. Otherwise 0.
  std::int32_t grown_from = 0;

  bool is_gated(PartitionId partition) const {
    return grown_from > 0 && partition.value() >= grown_from;
  }
  bool has_gated() const { return grown_from > 0 && partitions > grown_from; }
  bool has_children() const { return partitions > families; }
  PartitionId lead_of(PartitionId partition) const {
    return PartitionId(partition.value() % families);
  }
};

// A group that assigns whole families, and adds a family's new partitions without a rebalance.
//
// The owner of a lead owns its family, so no family moves when a topic grows. Assignors balance
// partitions, though, and a later rebalance may give one member too many leads. All members then
// subscribe to an empty topic with one partition for each family instead. That topic is created
// first and used last: nobody starts a family from the input once it exists, and nobody starts one
// from it while a member has a partition of the input.
//
// A group without state has nothing that a family must share. It leaves every partition with the
// member that it is assigned to, and starts an added one when its GroupGate allows.
//
// Threading: confined to the polling thread, except waiting(). It borrows the log and the clock.
class FamilyGroup final : public Group, GroupListener {
 public:
  // How often poll() must be called while holds_partitions().
  static constexpr Duration kHeldReviewInterval = std::chrono::milliseconds(100);

  // Returns the number of families of a topic whose partition count is no longer a multiple of it.
  // If that is unchanged, the new partitions are not assigned.
  using Refit = std::function<Result<std::int32_t>(const TopicDescription&, const FamilyLayout&)>;
  struct Options {
    std::string group;
    std::int32_t replication_factor = -1;
    Refit refit;
    bool is_stateless = false;
    bool read_committed = false;
    // Whether it looks for new partitions less often while no record is handled.
    bool rests_when_idle = false;
  };

  FamilyGroup(std::unique_ptr<Group> group, Backend& log, const Clock& clock, Options options)
      : log_(log), clock_(clock), options_(std::move(options)), group_(std::move(group)) {}

  // Call it for each topic before join(). Without state, `families` is FamilyLayout::grown_from.
  void add_input(const TopicDescription& topic, std::int32_t families);
  // In a topic that is not an input, each partition is a family.
  const FamilyLayout& layout(const std::string& topic) const {
    static constexpr FamilyLayout kUndivided{INT32_MAX / 2, INT32_MAX / 2};
    const auto input = inputs_.find(topic);
    return input == inputs_.end() ? kUndivided : input->second.layout;
  }
  TopicPartition lead_of(const TopicPartition& partition) const {
    return {partition.topic, layout(partition.topic).lead_of(partition.partition)};
  }

  // `count` is any number that each handled record changes.
  void note_handled(std::uint64_t count) {
    if (std::exchange(handled_, count) != count) {
      active_at_ = clock_.monotonic();
    }
  }

  // Kafka would expire the offsets of these partitions, to whose topics nobody subscribes.
  void renew_also(std::vector<TopicPartition> partitions) { also_renewed_ = std::move(partitions); }

  // As those of GroupGate, for all inputs.
  bool holds_partitions() const;
  bool awaits(const TopicPartition& partition, Offset position) const;
  bool has_progress(const TopicPartition& partition) const;
  std::vector<WaitingPartition> waiting() const;

  // Subscribes to the inputs that were added.
  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override;
  // Errors also: those of Options::refit.
  Status poll() override;
  Status leave() override;
  Status commit(std::span<const PartitionOffset> offsets) override {
    return group_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    return group_->committed(partitions);
  }
  // Fails while any offset of their families is unstable, because the state may still change.
  Result<std::vector<std::optional<CommittedOffset>>> committed_stable(
      std::span<const TopicPartition> partitions) override;
  GroupMetadata metadata() const override { return group_->metadata(); }
  void set_waker(std::function<void()> waker) override { group_->set_waker(std::move(waker)); }
  Duration assured_time() override { return group_->assured_time(); }

 private:
  struct Input {
    std::string name;
    Uuid id;
    FamilyLayout layout;
    std::string families_topic;
    bool uses_families_topic = false;
    std::unique_ptr<GroupGate> gate = {};  // only if the layout has gated partitions

    const std::string& subscribed() const { return uses_families_topic ? families_topic : name; }
  };

  void on_assigned(std::span<const TopicPartition> partitions) override;
  void on_revoked(std::span<const TopicPartition> partitions) override;
  void on_lost(std::span<const TopicPartition> partitions) override;

  Status subscribe();
  // Forgets the families that these assigned partitions stand for, and returns their partitions.
  std::vector<TopicPartition> stop_families(std::span<const TopicPartition> assigned);
  // The assigned partitions of `topic`.
  std::vector<TopicPartition> assigned_of(const std::string& topic) const;
  bool is_review_due() const;
  // Looks at the topics, and returns the partitions that the listener has yet to be told of.
  std::vector<TopicPartition> review();
  Status follow_partition_count(Input& input);
  Status follow_subscription(Input& input);
  Status start_families(Input& input, std::vector<TopicPartition>& added);
  Status start_stateless(Input& input, std::vector<TopicPartition>& added);
  void publish_waits();
  Result<bool> is_input_released(const Input& input);
  Status check_balance();
  Status use_families_topic(Input& input);
  void renew_offsets();
  void keep_failure(const Status& status);

  Backend& log_;
  const Clock& clock_;
  const Options options_;
  std::map<std::string, Input> inputs_;
  GroupListener* listener_ = nullptr;  // null: not joined
  std::set<TopicPartition> assigned_;  // by the group
  // The partitions that the listener has, by the assigned partition that stands for them.
  std::map<TopicPartition, std::vector<TopicPartition>> running_;
  std::vector<std::string> subscription_;
  std::int32_t balanced_generation_ = -1;
  std::uint64_t handled_ = 0;
  MonotonicTime active_at_{};  // the last record or assignment
  MonotonicTime reviewed_at_{};
  MonotonicTime next_review_{};
  MonotonicTime next_renewal_{};
  std::vector<TopicPartition> also_renewed_;
  std::optional<MonotonicTime> next_notice_;  // while assigned families cannot start
  std::string obstacle_;                      // why not; empty if they can
  Status failure_;                            // for poll()
  mutable Mutex mutex_;
  std::vector<WaitingPartition> waiting_ WEIR_GUARDED_BY(mutex_);
  std::unique_ptr<Group> group_;  // its callbacks use the rest
};

}  // namespace weir::internal
