#include "operators/commit/log_scan.h"
#include "operators/commit/plans_topic.h"

#include <weir/operators/internal/application_runs.h>
#include <weir/operators/internal/plan_topics.h>

#include <fmt/format.h>

#include <chrono>
#include <sstream>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::string_view kRunKeyPrefix = "run/";
constexpr std::string_view kFailureKeyPrefix = "failure/";
constexpr Duration kRunDeliveryMax = std::chrono::seconds(3);
// Stands for an empty field. No topic has this name.
constexpr std::string_view kEmptyRunField = "*";

std::string_view run_field(const std::string& text) {
  return text.empty() ? kEmptyRunField : text;
}

std::map<std::string, std::string> run_entries(const std::string& id, const ApplicationRuns& runs) {
  std::map<std::string, std::string> entries;
  for (const auto& [instance, run] : runs.instances) {
    entries[fmt::format("{}{}/{}", kRunKeyPrefix, id, instance)] =
        fmt::format("{} {} {} {}", run.recorded_at, run.session_timeout_ms, run.commit_interval_ms,
                    run_field(run.address));
  }
  if (const std::optional<RunFailure>& failure = runs.failure) {
    entries[fmt::format("{}{}", kFailureKeyPrefix, id)] = fmt::format(
        "{} {} {} {}\n{}", failure->at, run_field(failure->partition.topic),
        failure->partition.partition.value(), failure->offset.value(), failure->message);
  }
  return entries;
}

std::optional<InstanceRun> parse_instance_run(const std::string& value) {
  InstanceRun run;
  std::istringstream fields(value);
  fields >> run.recorded_at >> run.session_timeout_ms >> run.commit_interval_ms >> run.address;
  if (run.address == kEmptyRunField) {
    run.address.clear();
  }
  return fields && run.recorded_at >= 0 ? std::optional(run) : std::nullopt;
}

std::optional<RunFailure> parse_run_failure(const std::string& value) {
  const std::size_t line_end = value.find('\n');
  Timestamp at = 0;
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::istringstream fields(value.substr(0, line_end));
  fields >> at >> topic >> partition >> offset;
  if (!fields || at < 0 || line_end == std::string::npos) {
    return std::nullopt;
  }
  return RunFailure{at,
                    {topic == kEmptyRunField ? "" : topic, PartitionId(partition)},
                    Offset(offset),
                    value.substr(line_end + 1)};
}

RecordVisitor collect_runs(std::map<std::string, ApplicationRuns>& all) {
  return [&all](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    const std::string key(record.key.view_or_empty());
    const std::string name = key.substr(key.find('/') + 1);
    const std::size_t slash = name.find('/');
    if (key.starts_with(kFailureKeyPrefix)) {
      all[name].failure = parse_run_failure(std::string(record.value.view()));
    } else if (key.starts_with(kRunKeyPrefix) && slash != std::string::npos) {
      if (const auto run = parse_instance_run(std::string(record.value.view()))) {
        all[name.substr(0, slash)].instances[name.substr(slash + 1)] = *run;
      }
    }
    return true;
  };
}

}  // namespace

Result<std::map<std::string, ApplicationRuns>> read_application_runs(Backend& log) {
  std::map<std::string, ApplicationRuns> all;
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, list_plans_topics(log.admin()));
  WEIR_TRY(scan_all_plans(log, topics, PlansScan::kLiveEntries, collect_runs(all)));
  return all;
}

Result<ApplicationRuns> read_runs_of(Backend& log, const std::string& application_id) {
  std::map<std::string, ApplicationRuns> all;
  WEIR_TRY_ASSIGN(const std::string topic, plans_topic_of(log.admin(), application_id));
  WEIR_TRY(scan_live_entries(log, topic, collect_runs(all)).status());
  return std::move(all[application_id]);
}

Status write_application_runs(Backend& log, const std::string& application_id,
                              const ApplicationRuns& recorded, const ApplicationRuns& wanted) {
  const std::map<std::string, std::string> before = run_entries(application_id, recorded);
  const std::map<std::string, std::string> after = run_entries(application_id, wanted);
  // Erasures come last, so that a reader does not take a failure for a clean stop.
  std::vector<RecordRef> records;
  for (const auto& [key, value] : after) {
    if (!before.contains(key) || before.at(key) != value) {
      records.push_back({.key = ByteView(key), .value = ByteView(value), .headers = {}});
    }
  }
  for (const auto& [key, value] : before) {
    if (!after.contains(key)) {
      records.push_back({.key = ByteView(key), .value = NullableBytes(), .headers = {}});
    }
  }
  if (records.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string name, plans_topic_of(log.admin(), application_id));
  SinkOptions options;
  options.block_max = options.delivery_timeout = kRunDeliveryMax;
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink(options));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(name));
  WEIR_TRY(sink->send(topic.handle, PartitionId(0), records));
  return sink->flush().status();
}

}  // namespace weir::internal
