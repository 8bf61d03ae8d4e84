#include "apps/lib/report/topic_report.h"

#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

TopicConfig inherited_retention(const std::vector<TopicSetting>& settings) {
  const TopicConfig built_in = {
      {"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "604800000"}};
  TopicConfig inherited;
  for (const TopicSetting& setting : settings) {
    const auto usual = built_in.find(setting.name);
    if (setting.source == SettingSource::kDefault && usual != built_in.end() &&
        usual->second != setting.value) {
      inherited.emplace(setting.name, setting.value);
    }
  }
  return inherited;
}

Json described_partition_json(std::size_t index, const TopicReport::Partition& partition) {
  Json json = {{"partition", index}};
  if (partition.state != nullptr) {
    json.update(replication_json(*partition.state));
  }
  if (!partition.failure.ok()) {
    json["error"] = partition.failure.error().to_string();
  }
  if (const std::optional<PartitionOffsets>& at = partition.offsets) {
    json["leaderEpoch"] = at->leader_epoch.value();
    json["logStartOffset"] = wide(at->log_start);
    json["highWatermark"] = wide(at->high_watermark);
    json["logEndOffset"] = wide(at->log_end);
  }
  if (partition.local_start) {
    json["localLogStartOffset"] = wide(*partition.local_start);
  }
  return json;
}

}  // namespace

TopicReport TopicDescriber::describe(TopicDescription topic) {
  TopicReport report{.topic = std::move(topic)};
  for (std::int32_t i = 0; i < report.topic.partitions; ++i) {
    const TopicPartition name{report.topic.name, PartitionId(i)};
    TopicReport::Partition& partition = report.partitions.emplace_back();
    const auto found = std::ranges::lower_bound(states_, name, {}, &log::PartitionState::name);
    if (found != states_.end() && found->name == name) {
      partition.state = &*found;
      if (report.topic.id.is_zero()) {
        report.topic.id = found->topic_id;  // librdkafka does not report it
      }
    }
    if (partition.state == nullptr || !partition.state->is_offline()) {
      add_offsets(name, partition);  // only a leader knows them
    }
  }
  if (const auto settings = log_.admin().topic_settings(report.topic.name); settings.ok()) {
    report.inherited = inherited_retention(*settings);
    if (is_tiered(*settings)) {
      add_local_starts(report);
    }
  }
  add_growths(report);
  return report;
}

// The setting is still shown if this fails.
void TopicDescriber::add_growths(TopicReport& report) {
  if (!silent_leaders_.empty() && !report.topic.config.contains(weir::internal::kGrowthSetting)) {
    return;
  }
  if (auto grown = weir::internal::describe_growth(*log_.backend, report.topic.name); grown.ok()) {
    report.growths = std::move(grown->growth.steps);
    if (grown->abandoned && grown->abandoned->to == grown->partitions &&
        (report.growths.empty() || report.growths.back().to < grown->partitions)) {
      report.growths.push_back(*grown->abandoned);
    }
  }
}

void TopicDescriber::add_offsets(const TopicPartition& name, TopicReport::Partition& partition) {
  const log::PartitionState* const state = partition.state;
  partition.is_skipped = state != nullptr && silent_leaders_.contains(state->leader);
  if (partition.is_skipped) {
    partition.failure = Error(
        silent_leaders_.at(state->leader).code(),
        fmt::format("its leader, node {}, did not answer for another partition", state->leader));
    return;
  }
  const Result<PartitionOffsets> at = log_.admin().offsets(name);
  partition.failure = at.status();
  if (at.ok()) {
    partition.offsets = *at;
    partition.offsets->leader_epoch = state != nullptr ? state->leader_epoch : at->leader_epoch;
  } else if (state != nullptr &&
             (at.error().code() == Errc::kTimedOut || at.error().code() == Errc::kUnavailable)) {
    silent_leaders_.try_emplace(state->leader, at.error());
  }
}

void TopicDescriber::add_local_starts(TopicReport& report) {
  if (survey_ == nullptr) {
    survey_ = open_survey(log_);
  }
  const Result<std::vector<log::PartitionState>> states = survey_->partitions(report.topic.name);
  if (!states.ok()) {
    return;
  }
  std::vector<const log::PartitionState*> asked;
  for (std::size_t i = 0; i < std::min(states->size(), report.partitions.size()); ++i) {
    asked.push_back(&(*states)[i]);
  }
  const auto starts = survey_->offsets(asked, log::SurveyedOffset::kLocalLogStart);
  for (std::size_t i = 0; i < starts.size(); ++i) {
    if (starts[i].ok()) {
      report.partitions[i].local_start = *starts[i];
    }
  }
}

bool is_tiered(const std::vector<TopicSetting>& settings) {
  return std::ranges::any_of(settings, [](const TopicSetting& setting) {
    return setting.name == "remote.storage.enable" && setting.value == "true";
  });
}

std::string_view phase_name(weir::internal::GrowthPhase phase) {
  using weir::internal::GrowthPhase;
  return phase == GrowthPhase::kOpen     ? "open"
         : phase == GrowthPhase::kSealed ? "sealed"
                                         : "announced";
}

Json growth_json(const weir::internal::GrowthStep& step) {
  return {{"from", step.from},
          {"to", step.to},
          {"phase", phase_name(step.phase)},
          {"cuts", array_of(step.cuts, [](Offset cut) { return wide(cut); })}};
}

Json topic_json(const TopicDescription& topic) {
  return {{"topic", topic.name},
          {"id", topic.id.is_zero() ? Json() : Json(topic.id.to_string())},
          {"partitions", topic.partitions},
          {"internal", topic.internal},
          {"config", topic.config},
          {"replicationFactor", topic.replication_factor}};
}

Json topic_report_json(const TopicReport& report) {
  Json partitions = Json::array();
  for (const TopicReport::Partition& partition : report.partitions) {
    partitions.push_back(described_partition_json(partitions.size(), partition));
  }
  Json json = topic_json(report.topic);
  json["partitions"] = std::move(partitions);
  if (!report.inherited.empty()) {
    json["inherited"] = report.inherited;
  }
  if (!report.growths.empty()) {
    json["growths"] = array_of(report.growths, growth_json);
  }
  return json;
}

}  // namespace weir::report
