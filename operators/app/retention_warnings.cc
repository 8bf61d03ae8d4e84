#include "operators/app/retention_warnings.h"

#include <weir/runtime/internal/topic_setting_values.h>
#include <weir/runtime/logger.h>

#include <chrono>
#include <vector>

namespace weir::internal {
namespace {

// An application that keeps up with its input makes no request.
constexpr std::int64_t kResultAgeMsMin = 60'000;
// Present times in seconds fall into 1970 if they are read as milliseconds.
constexpr Timestamp kEndOf1970 = 365LL * 86'400'000;

// How long after its own timestamp a record is deleted; INT64_MAX if that does not apply.
std::int64_t retention_by_timestamp(const std::vector<TopicSetting>& settings) {
  const TopicSettingValues values(settings);
  const bool applies =
      (!values.find("cleanup.policy").has_value() || values.has_policy("delete")) &&
      values.find("message.timestamp.type").value_or("CreateTime") == "CreateTime";
  return applies ? values.limit("retention.ms") : INT64_MAX;
}

}  // namespace

void RetentionWarnings::check(const std::map<std::uint32_t, Timestamp>& oldest) {
  for (const auto& [sub_topology, time] : oldest) {
    const std::int64_t age_ms = clock_.now() - time;
    for (const std::string& topic : plan_.sub_topologies[sub_topology].sink_topics) {
      if (age_ms > kResultAgeMsMin && !plan_.is_repartition_topic(topic)) {
        check_topic(topic, age_ms);
      }
    }
  }
}

void RetentionWarnings::check_topic(const std::string& topic, std::int64_t age_ms) {
  if (!retention_ms_.contains(topic)) {
    if (clock_.monotonic() < next_request_) {
      return;
    }
    const Result<std::vector<TopicSetting>> settings = admin_.topic_settings(topic);
    if (!settings.ok() && is_retriable(settings.error().code())) {
      next_request_ = clock_.monotonic() + std::chrono::minutes(1);
      return;
    }
    retention_ms_[topic] = settings.ok() ? retention_by_timestamp(*settings) : INT64_MAX;
    if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
      WEIR_WARN(
          "results have old timestamps, and their topic's retention may delete them; set "
          "retention.ms=-1 on the topic, or allow DescribeConfigs on it topic={} age_ms={}",
          topic, age_ms);
    }
  }
  if (std::int64_t& retention_ms = retention_ms_[topic]; age_ms > retention_ms) {
    const bool may_be_seconds = clock_.now() - age_ms < kEndOf1970;
    WEIR_WARN(
        "results have timestamps older than their topic's retention and will soon be deleted; "
        "{}set retention.ms=-1 on the topic topic={} retention_ms={} age_ms={}",
        may_be_seconds ? "they are in 1970, so check that event time is in milliseconds, or " : "",
        topic, retention_ms, age_ms);
    retention_ms = INT64_MAX;
  }
}

}  // namespace weir::internal
