#pragma once

#include "operators/commit/start_offset.h"

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// A power cut may take acknowledged records away and give their offsets to others.
bool may_lose_records(const TopicDescription& topic);

// A group whose committed offsets are of records that the log still has (decide_start()), each with
// its lane map, also when transactions committed it. Threading: as Group. Borrows the log.
class CheckedGroup final : public Group {
 public:
  CheckedGroup(std::unique_ptr<Group> group, Backend& log, const SessionProcessorOptions& options)
      : group_(std::move(group)),
        log_(log),
        group_id_(options.group),
        reset_(offset_reset_of(options.auto_offset_reset)) {}

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override {
    return group_->join(std::move(topics), std::move(user_data), listener);
  }
  Status poll() override { return group_->poll(); }
  Status leave() override { return group_->leave(); }
  Status commit(std::span<const PartitionOffset> offsets) override {
    return group_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override;
  GroupMetadata metadata() const override { return group_->metadata(); }
  void set_waker(std::function<void()> waker) override { group_->set_waker(std::move(waker)); }
  Duration assured_time() override { return group_->assured_time(); }

 private:
  // Fills in what `facts` lacks beside the commit.
  Result<StartDecision> decide(const TopicPartition& partition, StartFacts& facts);

  std::unique_ptr<Group> group_;
  Backend& log_;
  std::string group_id_;
  OffsetReset reset_;
};

}  // namespace weir::internal
