#pragma once

#include "apps/lib/report/background_calls.h"

#include <weir/log/internal/log_survey.h>

namespace weir::report {

// A survey whose calls return by a deadline. What has not been read by then fails with kTimedOut.
// Threading: thread-safe. Ownership: `survey` outlives `calls`, which outlives this.
class TimedSurvey final : public log::LogSurvey {
 public:
  TimedSurvey(log::LogSurvey& survey, BackgroundCalls& calls, MonotonicTime deadline)
      : survey_(&survey), calls_(&calls), deadline_(deadline) {}

  Result<log::ClusterState> cluster() override;
  Result<std::vector<log::PartitionState>> partitions(const std::string& topic) override;
  Result<std::vector<TopicSetting>> topic_settings(const std::string& topic) override;
  std::vector<Result<Offset>> offsets(Partitions states, log::SurveyedOffset which) override;
  ByNode<log::ServerUsage> usage() override;
  Result<log::GroupListing> list_groups() override;
  void describe_groups(std::span<log::SurveyedGroup> groups) override;
  std::vector<std::optional<log::NextRecord>> next_records(
      std::span<const log::ReadPosition> positions, log::IsolationLevel isolation,
      MonotonicTime deadline) override;

 private:
  template <class T, class Call>
  Result<T> in_time(Call call);

  log::LogSurvey* survey_;
  BackgroundCalls* calls_;
  MonotonicTime deadline_;
};

}  // namespace weir::report
