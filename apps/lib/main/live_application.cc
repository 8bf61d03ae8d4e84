#include "apps/lib/main/live_application.h"

#include <weir/operators/internal/finished_input.h>
#include <weir/runtime/internal/pause.h>

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

// Covers the release of closed windows, and the markers of one transaction in several partitions.
constexpr Duration kLiveSettleTime = std::chrono::milliseconds(500);

}  // namespace

LiveApplication::LiveApplication(Backend& log, ApplicationPlan plan)
    : log_(&log), plan_(std::move(plan)) {
  for (std::size_t i = 0; i < plan_.sub_topologies.size(); ++i) {
    const auto lanes = std::ranges::find(plan_.lanes, i, &ApplicationPlan::Lanes::sub_topology);
    for (const std::string& topic : plan_.sub_topologies[i].source_topics) {
      readers_[topic].insert(lanes == plan_.lanes.end() ? plan_.application_id : lanes->group);
    }
  }
  for (const ApplicationPlan::SubTopology& part : plan_.sub_topologies) {
    for (const std::string& topic : part.sink_topics) {
      if (readers_.contains(topic)) {
        later_topics_.insert(topic);
      }
    }
  }
}

Result<LiveApplication> LiveApplication::find(Backend& log, const ApplicationFolder& folder) {
  Result<ApplicationPlan> plan = read_application_plan(log, posix_file_system(), folder);
  if (!plan.ok()) {
    return std::move(plan).error().with_context(
        "--compare needs the application of --application-id");
  }
  LiveApplication live(log, *std::move(plan));
  WEIR_TRY_ASSIGN(const std::optional<std::string> holder,
                  application_holder(posix_file_system(), folder));
  live.is_running_ = holder.has_value();
  for (const auto& [topic, groups] : live.readers_) {
    for (const std::string& name : groups) {
      const Result<GroupDescription> group = log.admin().describe_group(name);
      live.is_running_ =
          live.is_running_ || (log.is_shared() && group.ok() && !group->members.empty());
    }
  }
  return live;
}

bool LiveApplication::writes(const std::string& topic) const {
  return std::ranges::any_of(plan_.sub_topologies, [&](const ApplicationPlan::SubTopology& part) {
    return std::ranges::count(part.sink_topics, topic) > 0;
  });
}

std::set<std::string> LiveApplication::outputs() const {
  std::set<std::string> topics;
  for (const ApplicationPlan::SubTopology& part : plan_.sub_topologies) {
    topics.insert(part.sink_topics.begin(), part.sink_topics.end());
  }
  std::erase_if(topics, [this](const std::string& topic) { return readers_.contains(topic); });
  return topics;
}

Result<LiveApplication::Commits> LiveApplication::read_commits() const {
  std::set<std::string> groups{plan_.application_id};
  for (const ApplicationPlan::Lanes& lanes : plan_.lanes) {
    groups.insert(lanes.group);
  }
  Commits commits;
  for (const std::string& group : groups) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, log_->admin().group_offsets(group));
    for (const auto& [partition, committed] : offsets) {
      commits[partition][group] = committed.offset;
    }
  }
  return commits;
}

Offset LiveApplication::lowest(const Commits& commits, const TopicPartition& partition) const {
  Offset offset(INT64_MAX);
  const auto groups = readers_.find(partition.topic);
  if (groups == readers_.end()) {
    return offset;
  }
  const auto found = commits.find(partition);
  for (const std::string& group : groups->second) {
    offset = std::min(offset, found != commits.end() && found->second.contains(group)
                                  ? found->second.at(group)
                                  : Offset(0));
  }
  return offset;
}

Result<bool> LiveApplication::has_finished() const {
  const auto topics = std::views::keys(readers_);
  return internal::has_finished_input(log_->admin(), plan_.application_id,
                                      {topics.begin(), topics.end()});
}

Result<HistoryLog::EndOf> LiveApplication::committed_ends() const {
  WEIR_TRY_ASSIGN(Commits commits, read_commits());
  return HistoryLog::EndOf([this, commits = std::move(commits)](const TopicPartition& partition) {
    return lowest(commits, partition);
  });
}

// Lanes finish records above their committed offset.
Result<HistoryLog::EndOf> LiveApplication::begun_ends(bool is_at_least_once) const {
  if (is_at_least_once) {
    return HistoryLog::EndOf([](const TopicPartition& /*partition*/) { return Offset(INT64_MAX); });
  }
  internal::pause_for(is_running_ ? kLiveSettleTime : Duration::zero());
  WEIR_TRY_ASSIGN(HistoryLog::EndOf committed, committed_ends());
  return HistoryLog::EndOf(
      [this, committed = std::move(committed)](const TopicPartition& partition) {
        const auto groups = readers_.find(partition.topic);
        const bool is_of_tasks =
            groups == readers_.end() || groups->second == std::set{plan_.application_id};
        return is_of_tasks ? committed(partition) : Offset(INT64_MAX);
      });
}

Result<std::map<TopicPartition, Offset>> LiveApplication::read_stage_ends() const {
  std::map<TopicPartition, Offset> ends;
  for (const std::string& name : later_topics_) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_->admin().describe_topic(name));
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets,
                      log_->admin().offsets({name, PartitionId(i)}));
      if (offsets.log_start < offsets.high_watermark) {
        ends[{name, PartitionId(i)}] = offsets.high_watermark;
      }
    }
  }
  return ends;
}

Result<std::string> LiveApplication::await_commits(const std::map<TopicPartition, Offset>& ends,
                                                   MonotonicTime deadline) const {
  for (;; internal::pause_for(std::chrono::milliseconds(50))) {
    WEIR_TRY_ASSIGN(const Commits commits, read_commits());
    const auto behind = std::ranges::find_if(
        ends, [&](const auto& end) { return lowest(commits, end.first) < end.second; });
    if (behind == ends.end() || system_clock().monotonic() >= deadline) {
      return behind == ends.end() ? "" : behind->first.to_string();
    }
  }
}

// Each round lets the records pass at least one more topic.
Result<std::string> LiveApplication::await_later_stages(Duration wait_max) const {
  const MonotonicTime deadline =
      system_clock().monotonic() + (is_running_ ? wait_max : Duration::zero());
  std::string behind;
  for (std::size_t round = 0; round < later_topics_.size() && behind.empty(); ++round) {
    WEIR_TRY_ASSIGN(const auto ends, read_stage_ends());
    WEIR_TRY_ASSIGN(behind, await_commits(ends, deadline));
  }
  internal::pause_for(is_running_ ? kLiveSettleTime : Duration::zero());
  return behind;
}

}  // namespace weir::main_program
