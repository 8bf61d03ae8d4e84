#pragma once

#include "log/client/kafka/coordinators.h"
#include "log/client/kafka/group_member.h"
#include "log/client/kafka/membership_watch.h"
#include "log/client/kafka/topic_catalog.h"

#include <algorithm>
#include <set>

namespace weir::log::kafka {

// Has a client of its own only between join() and leave().
//
// Without GroupOptions::assignors it joins with `range`. If the other members do not have that, as
// with the default of a member inside a directory's holder, it joins with `cooperative-sticky`.
// With GroupOptions::prefers_cooperative the order is reversed, and the group becomes cooperative when
// its last member without that option has left (docs/adr/0018-ownership-lease.md).
//
// Threading: confined to one thread at a time.
class KafkaGroup final : public Group {
 public:
  KafkaGroup(std::shared_ptr<ClientContext> context, TopicCatalog& topics,
             Coordinators& coordinators, std::string id, GroupOptions options)
      : context_(std::move(context)),
        topics_(topics),
        coordinators_(coordinators),
        id_(std::move(id)),
        options_(std::move(options)) {}

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override;
  Status poll() override;
  Status leave() override;
  Status commit(std::span<const PartitionOffset> offsets) override;
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    return read_offsets(partitions, PendingOffsets::kIgnore);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed_stable(
      std::span<const TopicPartition> partitions) override {
    return read_offsets(partitions, PendingOffsets::kFail);
  }
  GroupMetadata metadata() const override;
  void set_waker(std::function<void()> waker) override { waker_ = std::move(waker); }
  Duration assured_time() override;

 private:
  bool prefers_cooperative() const {
    return options_.prefers_cooperative && options_.assignors.empty();
  }
  bool subscribes_to(const std::string& topic) const {
    return std::ranges::count(subscription_, topic) > 0;
  }
  bool is_replaceable() const { return options_.prefers_cooperative && member_->is_cooperative(); }
  Status start_member(std::vector<std::string> assignors);
  Status switch_assignor(Error refusal);
  bool may_become_cooperative();
  Status become_cooperative();
  bool was_expelled(const GroupMetadata& member) const;
  Status restart_expelled();
  Status restart_unless_replaced(Error fenced);
  Status replace_member();
  Status follow_topics();
  Result<bool> has_ownerless_partitions();
  void check_inherited_assignment();
  Status deliver(const Rebalance& rebalance);
  void forget_membership();
  Status check_not_rejoining();
  Result<std::vector<std::optional<CommittedOffset>>> read_offsets(
      std::span<const TopicPartition> partitions, PendingOffsets pending);

  const std::shared_ptr<ClientContext> context_;
  TopicCatalog& topics_;
  Coordinators& coordinators_;
  const std::string id_;
  const GroupOptions options_;
  std::function<void()> waker_;
  GroupListener* listener_ = nullptr;
  std::vector<std::string> subscription_;
  std::unique_ptr<GroupMember> member_;
  std::vector<std::string> assignors_;      // of member_
  std::set<TopicPartition> owned_;          // as the listener was told
  std::string assigned_member_id_;          // that has the listener's partitions; empty: none
  std::string last_member_id_;              // of member_'s last assignment, even if that is lost
  std::unique_ptr<MembershipWatch> watch_;  // created by the first assured_time()
  int switches_ = 0;                        // of the assignor, since the last assignment
  bool offers_upgrade_ = false;             // the present member does
  bool needs_new_member_ = false;           // for the subscription
  int upgrades_tried_ = 0;
  Deadline upgrade_ends_{Duration::zero()};
  bool may_inherit_ = true;  // the next assignment can be that of a static predecessor
  std::optional<Deadline> inheritance_check_;
};

}  // namespace weir::log::kafka
