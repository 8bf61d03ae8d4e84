#include "operators/session/redrive_group.h"

#include <algorithm>

namespace weir::internal {

RedriveGroup::RedriveGroup(std::unique_ptr<FamilyGroup> group, Backend& log,
                           const SessionShared& shared)
    : shared_(shared), group_(std::move(group)) {
  const SessionProcessorOptions& options = shared.options;
  for (const std::string& input : options.topics) {
    watches_.try_emplace(
        input, log,
        RedriveWatch::Options{redrive_topic_of(options.group, input),
                              dead_letter_topic_of(options, input), !options.lanes.has_threads});
  }
}

void RedriveGroup::find_new(const std::string& input, std::vector<TopicPartition>& added) {
  RedriveWatch& watch = watches_.at(input);
  watch.look(shared_.clock.monotonic());
  for (const TopicPartition& one : inputs_) {
    if (one.partition.value() < watch.partitions() && one.topic == input &&
        !redrives_.contains(one)) {
      added.push_back({watch.topic(), one.partition});
      redrives_.emplace(one, added.back());
    }
  }
  keep_offsets();
}

// An offset has a lane map while a record is stuck, and the records that it names are not deleted.
void RedriveGroup::keep_offsets() {
  std::vector<TopicPartition> partitions;
  partitions.reserve(redrives_.size());
  for (const auto& [input, redrive] : redrives_) {
    partitions.push_back(redrive);
  }
  group_->renew_also(std::move(partitions));
}

Status RedriveGroup::poll() {
  WEIR_TRY(group_->poll());
  std::vector<TopicPartition> added;
  for (auto& [input, watch] : watches_) {
    if (shared_.counters.dead_letters > 0) {
      watch.note_dead_letter();
    }
    // Without a confirmed membership the log may be unreachable, and a request would block.
    if (!inputs_.empty() && !shared_.is_closing && watch.is_due(shared_.clock.monotonic()) &&
        group_->assured_time() > Duration::zero()) {
      find_new(input, added);
    }
  }
  if (!added.empty()) {
    listener_->on_assigned(added);
  }
  return {};
}

Status RedriveGroup::leave() {
  Status left = group_->leave();
  inputs_.clear();
  redrives_.clear();
  keep_offsets();
  return left;
}

void RedriveGroup::on_assigned(std::span<const TopicPartition> partitions) {
  inputs_.insert(partitions.begin(), partitions.end());
  std::vector<TopicPartition> all(partitions.begin(), partitions.end());
  for (const auto& [input, watch] : watches_) {
    if (std::ranges::count(partitions, input, &TopicPartition::topic) > 0) {
      find_new(input, all);
    }
  }
  listener_->on_assigned(all);
}

std::vector<TopicPartition> RedriveGroup::remove(std::span<const TopicPartition> inputs) {
  std::vector<TopicPartition> all(inputs.begin(), inputs.end());
  for (const TopicPartition& input : inputs) {
    inputs_.erase(input);
    if (const auto redrive = redrives_.extract(input); !redrive.empty()) {
      all.push_back(redrive.mapped());
    }
  }
  keep_offsets();
  return all;
}

Result<std::vector<std::optional<CommittedOffset>>> RedriveGroup::committed_stable(
    std::span<const TopicPartition> partitions) {
  std::vector<TopicPartition> all(partitions.begin(), partitions.end());
  for (const auto& [input, redrive] : redrives_) {
    if (std::ranges::count(partitions, group_->lead_of(input)) > 0 &&
        std::ranges::count(partitions, redrive) == 0) {
      all.push_back(redrive);
    }
  }
  WEIR_TRY_ASSIGN(auto found, group_->committed_stable(all));
  found.resize(partitions.size());
  return found;
}

}  // namespace weir::internal
