#pragma once

#include "log/client/kafka/coordinators.h"
#include "log/client/kafka/group_member.h"
#include "log/client/kafka/topic_catalog.h"

namespace weir::log::kafka {

// Has a client of its own only between join() and leave().
//
// Without GroupOptions::assignors it joins with `range`. If the other members do not have that, as
// with the default of a member inside a directory's holder, it joins with `cooperative-sticky`.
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

 private:
  Status start_member(const GroupOptions& options);
  Status switch_assignor();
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
  bool has_switched_ = false;  // since the last assignment
};

}  // namespace weir::log::kafka
