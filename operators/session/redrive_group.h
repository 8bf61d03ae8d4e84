#pragma once

#include "operators/commit/redrive_topic.h"
#include "operators/session/family_group.h"
#include "operators/session/session_shared.h"

#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// A group that assigns and revokes each partition of a redrive topic with its input partition. No
// member subscribes to that topic, so its creation causes no rebalance.
//
// Threading: as Group. Borrows `log` and `shared`.
class RedriveGroup final : public Group, GroupListener {
 public:
  RedriveGroup(std::unique_ptr<FamilyGroup> group, Backend& log, const SessionShared& shared);

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override {
    listener_ = &listener;
    return group_->join(std::move(topics), std::move(user_data), *this);
  }
  Status poll() override;
  Status leave() override;
  Status commit(std::span<const PartitionOffset> offsets) override {
    return group_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    return group_->committed(partitions);
  }
  // Fails also while a redriven record may still change the state of their families.
  Result<std::vector<std::optional<CommittedOffset>>> committed_stable(
      std::span<const TopicPartition> partitions) override;
  GroupMetadata metadata() const override { return group_->metadata(); }
  void set_waker(std::function<void()> waker) override { group_->set_waker(std::move(waker)); }
  Duration assured_time() override { return group_->assured_time(); }

 private:
  void on_assigned(std::span<const TopicPartition> partitions) override;
  void on_revoked(std::span<const TopicPartition> partitions) override {
    listener_->on_revoked(remove(partitions));
  }
  void on_lost(std::span<const TopicPartition> partitions) override {
    listener_->on_lost(remove(partitions));
  }

  // Appends the redrive partitions that the listener has yet to be told of.
  void find_new(const std::string& input, std::vector<TopicPartition>& added);
  void keep_offsets();
  // Returns the inputs and their redrive partitions.
  std::vector<TopicPartition> remove(std::span<const TopicPartition> inputs);

  const SessionShared& shared_;
  GroupListener* listener_ = nullptr;
  std::map<std::string, RedriveWatch> watches_;  // by input
  std::set<TopicPartition> inputs_;
  std::map<TopicPartition, TopicPartition> redrives_;  // those assigned, by input
  std::unique_ptr<FamilyGroup> group_;                 // its callbacks use the rest
};

}  // namespace weir::internal
