#include "apps/lib/report/scan_environment.h"

#include <weir/log/internal/log_survey.h>

#include <algorithm>

namespace weir::report {
namespace {

// Ok for the partitions whose leader answers.
std::vector<Status> probe_leaders(log::LogSurvey& survey,
                                  std::span<const TopicPartition> partitions) {
  const std::string& first = partitions.front().topic;
  const auto states = survey.partitions(first == partitions.back().topic ? first : "");
  std::vector<Status> probed(partitions.size(), states.status());
  if (!states.ok()) {
    return probed;
  }
  std::vector<const log::PartitionState*> asked;
  std::vector<std::size_t> indexes;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto found =
        std::ranges::lower_bound(*states, partitions[i], {}, &log::PartitionState::name);
    if (found != states->end() && found->name == partitions[i]) {
      asked.push_back(&*found);
      indexes.push_back(i);
    }
  }
  const auto ends = survey.offsets(asked, log::SurveyedOffset::kHighWatermark);
  for (std::size_t i = 0; i < ends.size(); ++i) {
    probed[indexes[i]] = ends[i].status();
  }
  return probed;
}

}  // namespace

std::vector<TopicPartition> topic_partitions(const TopicDescription& topic) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(topic.partitions));
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    partitions.push_back({topic.name, PartitionId(i)});
  }
  return partitions;
}

Result<TopicDescription> ScanEnvironment::describe_topic(const std::string& name) const {
  WEIR_TRY_ASSIGN(TopicDescription topic, log.admin().describe_topic(name));
  if (topic.id.is_zero() && survey != nullptr) {
    // After a failure the cursor keeps its id, which the next request compares.
    if (const auto states = survey->partitions(name); states.ok() && !states->empty()) {
      topic.id = states->front().topic_id;
    }
  }
  return topic;
}

std::vector<Result<PartitionOffsets>> ScanEnvironment::offsets_of(
    std::span<const TopicPartition> partitions) const {
  const std::vector<Status> probed = survey != nullptr && !partitions.empty()
                                         ? probe_leaders(*survey, partitions)
                                         : std::vector<Status>(partitions.size());
  std::vector<TopicPartition> online;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (probed[i].ok()) {
      online.push_back(partitions[i]);
    }
  }
  const auto all = log.admin().list_partition_offsets(online);
  std::vector<Result<PartitionOffsets>> offsets;
  for (std::size_t i = 0, next = 0; i < partitions.size(); ++i) {
    if (!probed[i].ok()) {
      offsets.emplace_back(probed[i].error());
    } else if (all.ok()) {
      offsets.emplace_back((*all)[next++]);
    } else if (is_retriable(all.error().code())) {
      offsets.emplace_back(all.error());  // asking for each would wait as long again
    } else {
      offsets.push_back(log.admin().offsets(partitions[i]));
    }
  }
  return offsets;
}

Status ScanEnvironment::check_online(const TopicDescription& topic) const {
  if (survey != nullptr && topic.partitions > 0) {
    const std::vector<TopicPartition> partitions = topic_partitions(topic);
    const std::vector<Status> probed = probe_leaders(*survey, partitions);
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      if (!probed[i].ok()) {
        return Error(probed[i].error()).with_context("cannot read " + partitions[i].to_string());
      }
    }
  }
  return {};
}

}  // namespace weir::report
