#pragma once

#include "operators/commit/start_offset.h"
#include "operators/session/family_source.h"
#include "operators/session/redrive_source.h"

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>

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

// A power cut may take acknowledged records away and give their offsets to others.
bool may_lose_records(const TopicDescription& topic);

// A group whose committed offsets are of records that the log still has (decide_start()), each with
// its lane map, also when transactions committed it. It tells the source what is committed.
// Threading: as Group. Borrows all arguments but `group`.
class CheckedGroup final : public Group {
 public:
  CheckedGroup(std::unique_ptr<Group> group, Backend& log, const SessionShared& shared,
               const FamilyGroup& families, FamilySource& source, RedriveSource& redrives)
      : group_(std::move(group)),
        log_(log),
        clock_(shared.clock),
        host_(shared.host),
        families_(families),
        source_(source),
        redrives_(redrives),
        options_(shared.options),
        group_id_(shared.options.group) {}

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override {
    return group_->join(std::move(topics), std::move(user_data), listener);
  }
  Status poll() override;
  Status leave() override { return group_->leave(); }
  Status commit(std::span<const PartitionOffset> offsets) override;
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override;
  GroupMetadata metadata() const override { return group_->metadata(); }
  void set_waker(std::function<void()> waker) override { group_->set_waker(std::move(waker)); }
  Duration assured_time() override { return group_->assured_time(); }

 private:
  using Generations = std::map<std::string, std::int64_t>;  // the highest stored one of each topic

  // Fills in what `facts` lacks beside the commit.
  Result<StartDecision> decide(const TopicPartition& partition, StartFacts& facts);
  // Replaces `committed` with the offset at which the partition starts.
  Status check(const TopicPartition& partition, std::optional<CommittedOffset>& committed);
  Result<std::int64_t> highest_generation(const std::string& topic, Generations& known);
  // Adds the number of families to the metadata.
  Status note_families(const TopicPartition& partition, CommittedOffset& start,
                       Generations& generations);
  std::vector<PartitionOffset> unrecorded_starts() const;
  // For commits that only change the metadata. After a failure, it does nothing for a second.
  void commit_without_progress(std::span<const PartitionOffset> offsets);

  std::unique_ptr<Group> group_;
  Backend& log_;
  const Clock& clock_;
  const SessionHost& host_;
  const FamilyGroup& families_;
  FamilySource& source_;
  RedriveSource& redrives_;
  const SessionProcessorOptions& options_;
  std::string group_id_;
  // Without state, nothing else has the layout: the partitions whose commit lacks it.
  std::set<TopicPartition> unrecorded_;
  std::set<TopicPartition> after_gap_;  // whose start is not committed yet
  MonotonicTime next_record_{};
};

}  // namespace weir::internal
