#include "apps/lib/report/timed_survey.h"

#include <algorithm>

// Each call gets copies of its arguments, because it can outlive the caller.

namespace weir::report {

template <class T, class Call>
Result<T> TimedSurvey::in_time(Call call) {
  if (system_clock().monotonic() >= deadline_) {
    return no_answer_in_time();
  }
  return answer_by(deadline_,
                   calls_->start<T>([survey = survey_, inner = std::move(call)]() mutable {
                     return Result<T>(inner(*survey));
                   }));
}

Result<log::ClusterState> TimedSurvey::cluster() {
  return in_time<log::ClusterState>([](LogSurvey& survey) { return survey.cluster(); });
}

Result<std::vector<log::PartitionState>> TimedSurvey::partitions(const std::string& topic) {
  return in_time<std::vector<log::PartitionState>>(
      [topic](LogSurvey& survey) { return survey.partitions(topic); });
}

Result<std::vector<TopicSetting>> TimedSurvey::topic_settings(const std::string& topic) {
  return in_time<std::vector<TopicSetting>>(
      [topic](LogSurvey& survey) { return survey.topic_settings(topic); });
}

std::vector<Result<Offset>> TimedSurvey::offsets(Partitions states, log::SurveyedOffset which) {
  using Offsets = std::vector<Result<Offset>>;
  std::vector<log::PartitionState> copies;
  copies.reserve(states.size());
  for (const log::PartitionState* state : states) {
    copies.push_back(*state);
  }
  Result<Offsets> found = in_time<Offsets>([own = std::move(copies), which](LogSurvey& survey) {
    std::vector<const log::PartitionState*> pointers;
    pointers.reserve(own.size());
    for (const log::PartitionState& state : own) {
      pointers.push_back(&state);
    }
    return survey.offsets(pointers, which);
  });
  return found.ok() ? *std::move(found) : Offsets(states.size(), found.error());
}

log::LogSurvey::ByNode<log::ServerUsage> TimedSurvey::usage() {
  auto found = in_time<ByNode<log::ServerUsage>>([](LogSurvey& survey) { return survey.usage(); });
  if (found.ok()) {
    return *std::move(found);
  }
  ByNode<log::ServerUsage> unknown;
  unknown.emplace(-1, found.error());
  return unknown;
}

Result<log::GroupListing> TimedSurvey::list_groups() {
  return in_time<log::GroupListing>([](LogSurvey& survey) { return survey.list_groups(); });
}

void TimedSurvey::describe_groups(std::span<log::SurveyedGroup> groups) {
  using Groups = std::vector<log::SurveyedGroup>;
  Result<Groups> found =
      in_time<Groups>([own = Groups(groups.begin(), groups.end())](LogSurvey& survey) mutable {
        survey.describe_groups(own);
        return std::move(own);
      });
  if (found.ok()) {
    std::ranges::move(*found, groups.begin());
    return;
  }
  for (log::SurveyedGroup& group : groups) {
    group.failure = found.status();
  }
}

std::vector<std::optional<log::NextRecord>> TimedSurvey::next_records(
    std::span<const log::ReadPosition> positions, log::IsolationLevel isolation,
    MonotonicTime deadline) {
  using Records = std::vector<std::optional<log::NextRecord>>;
  std::vector<std::pair<log::PartitionState, Offset>> copies;
  copies.reserve(positions.size());
  for (const log::ReadPosition& position : positions) {
    copies.emplace_back(*position.partition, position.offset);
  }
  Result<Records> found =
      in_time<Records>([own = std::move(copies), isolation, deadline](LogSurvey& survey) {
        std::vector<log::ReadPosition> asked;
        asked.reserve(own.size());
        for (const auto& [state, offset] : own) {
          asked.push_back({&state, offset});
        }
        return survey.next_records(asked, isolation, deadline);
      });
  return found.ok() ? *std::move(found) : Records(positions.size());
}

}  // namespace weir::report
