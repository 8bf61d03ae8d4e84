#include "apps/lib/report/activity_watch.h"

#include <weir/runtime/internal/job_record.h>

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace weir::report {
namespace {

constexpr Duration kTopicWindow = std::chrono::minutes(1);
constexpr Duration kTopicSampleStep = std::chrono::seconds(15);
constexpr Duration kGroupWindow = std::chrono::minutes(5);
constexpr Duration kGroupSampleStep = std::chrono::seconds(2);
// A group that reaches a sampled end offset is less than this far behind, whatever the timestamps.
constexpr std::int64_t kLagMsMax = kTopicWindow / std::chrono::milliseconds(1);
constexpr std::int64_t kHotRecordsMin = 1000;
constexpr double kHotFactor = 3;
constexpr std::int64_t kStormRebalances = 5;

std::string amount_of(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string lag_age_text(std::int64_t ms) {
  const std::int64_t minutes = ms / 60'000;
  if (minutes < 120) {
    return amount_of(minutes, "minute");
  }
  return minutes / 60 < 48 ? amount_of(minutes / 60, "hour") : amount_of(minutes / 60 / 24, "day");
}

template <class History>
void drop_samples_before(History& history, MonotonicTime oldest) {
  for (auto& [name, samples] : history) {
    while (!samples.empty() && samples.front().time < oldest) {
      samples.pop_front();
    }
  }
  std::erase_if(history, [](const auto& entry) { return entry.second.empty(); });
}

std::string unread_text(const GroupProgress& progress, std::int64_t unread) {
  const bool is_exact = std::ranges::all_of(
      progress.partitions, [](const PartitionProgress& row) { return row.lag.has_value(); });
  return (is_exact ? "" : "at least ") + amount_of(unread, "unread record");
}

std::optional<Finding> stopped_group(const GroupProgress& progress) {
  std::optional<std::int64_t> unread;
  for (const PartitionProgress& row : progress.partitions) {
    // A single offset that has not been read yet is usually a transaction marker.
    if (row.lag > (row.lag_ms ? 0 : 1)) {
      add_to(unread, *row.lag);
    }
  }
  if (!unread) {
    return std::nullopt;
  }
  const std::string& id = progress.group.description.group_id;
  return Finding{Severity::kWarning,
                 "groupStopped",
                 fmt::format("Group {} has no members and {}.", id, unread_text(progress, *unread)),
                 "Start its consumers, or delete the group if it is no longer used.",
                 {"group", id}};
}

// Its lag is unknown there, for example because a member is blocked by its first record.
std::optional<Finding> uncommitted_group(const GroupProgress& progress) {
  const auto count = std::ranges::count_if(progress.partitions, [](const PartitionProgress& row) {
    return !row.member_id.empty() && !row.current && row.end && !row.lag;
  });
  if (count == 0) {
    return std::nullopt;
  }
  const std::string& id = progress.group.description.group_id;
  return Finding{Severity::kNotice,
                 "groupNotCommitting",
                 fmt::format("Group {} has never committed an offset for {} with records.", id,
                             amount_of(count, "assigned partition")),
                 "Its consumers are blocked, do not commit, or started behind the last record.",
                 {"group", id}};
}

// An outage of a topic keeps members from reading, but does not remove them.
void add_group_dependencies(const GroupProgress& progress, std::span<Finding> findings) {
  for (Finding& finding : findings) {
    finding.depends_on = {"group " + progress.group.description.group_id};
    for (const PartitionProgress& row : progress.partitions) {
      if (std::string topic = "topic " + row.state->name.topic;
          finding.kind != "groupStopped" && finding.depends_on.back() != topic) {
        finding.depends_on.push_back(std::move(topic));
      }
    }
  }
}

}  // namespace

void ActivityWatch::observe(const Activity& activity, std::vector<Finding>& findings) {
  const MutexLock lock(mutex_);
  forget_before(activity.time);
  for (const GroupProgress& progress : activity.groups) {
    if (progress.group.failure.ok()) {
      const std::size_t first = findings.size();
      observe_group(progress, activity, findings);
      add_group_dependencies(progress, std::span<Finding>(findings).subspan(first));
    }
  }
  for (const Activity::Topic& topic : activity.topics) {
    if (std::optional<Finding> finding = hot_partition(topic, activity.time)) {
      findings.push_back(*std::move(finding));
    }
    std::deque<TopicSample>& samples = topics_[topic_name(topic.partitions)];
    if (samples.empty() || activity.time - samples.back().time >= kTopicSampleStep) {
      samples.push_back({activity.time, topic.partitions.front().topic_id, {}});
      for (const Result<Offset>& end : topic.ends) {
        samples.back().ends.push_back(end.ok() ? *end : kNoOffset);
      }
    }
  }
}

void ActivityWatch::forget_groups(const std::set<std::string>& groups) {
  const MutexLock lock(mutex_);
  std::erase_if(groups_, [&](const auto& entry) { return groups.contains(entry.first); });
}

void ActivityWatch::forget_before(MonotonicTime now) {
  drop_samples_before(topics_, now - kTopicWindow);
  drop_samples_before(groups_, now - kGroupWindow);
}

std::optional<Offset> ActivityWatch::earlier_end(const log::PartitionState& partition) const {
  const auto found = topics_.find(partition.name.topic);
  if (found == topics_.end()) {
    return std::nullopt;
  }
  const TopicSample& oldest = found->second.front();
  const auto index = static_cast<std::size_t>(partition.name.partition.value());
  const bool is_known = oldest.id == partition.topic_id && index < oldest.ends.size() &&
                        oldest.ends[index] != kNoOffset;
  return is_known ? std::optional(oldest.ends[index]) : std::nullopt;
}

std::optional<Finding> ActivityWatch::hot_partition(const Activity::Topic& topic,
                                                    MonotonicTime now) const {
  std::optional<std::int64_t> total;
  std::int64_t most = 0;
  std::int64_t measured = 0;
  const log::PartitionState* hottest = nullptr;
  for (std::size_t i = 0; i < topic.ends.size(); ++i) {
    const std::optional<Offset> before = earlier_end(topic.partitions[i]);
    if (!before || !topic.ends[i].ok()) {
      continue;
    }
    const std::int64_t added = std::max<std::int64_t>(0, topic.ends[i]->value() - before->value());
    add_to(total, added);
    ++measured;
    if (added > most) {
      most = added;
      hottest = &topic.partitions[i];
    }
  }
  if (hottest == nullptr || measured < 2 || most < kHotRecordsMin ||
      static_cast<double>(most) <
          kHotFactor * static_cast<double>(*total - most) / static_cast<double>(measured - 1)) {
    return std::nullopt;
  }
  const TopicPartition& name = hottest->name;
  const auto window =
      std::chrono::ceil<std::chrono::seconds>(now - topics_.at(name.topic).front().time);
  return Finding{
      Severity::kWarning,
      "hotPartition",
      fmt::format("Partition {} received {} of the {} records that {} partitions received in the "
                  "last {}.",
                  name.to_string(), most, *total, measured,
                  amount_of(std::max<std::int64_t>(1, window.count()), "second")),
      "Look for a frequent key in its records.",
      {"topic", name.topic, name.partition.value()}};
}

std::optional<Finding> ActivityWatch::lagging_group(const GroupProgress& progress) const {
  const PartitionProgress* worst = nullptr;
  std::optional<std::int64_t> unread;
  for (const PartitionProgress& row : progress.partitions) {
    if (!row.lag) {
      continue;
    }
    add_to(unread, *row.lag);
    const std::optional<Offset> before = earlier_end(*row.state);
    if (row.lag_ms >= kLagMsMax && (!before || row.current < before) &&
        (worst == nullptr || row.lag_ms > worst->lag_ms)) {
      worst = &row;
    }
  }
  if (worst == nullptr) {
    return std::nullopt;
  }
  const std::string& id = progress.group.description.group_id;
  // Records with old timestamps look late until the export's next commit, however fast it is.
  const bool is_export = weir::internal::is_job_group(id);
  return Finding{is_export ? Severity::kNotice : Severity::kWarning,
                 "groupLagging",
                 fmt::format("Group {} is {} behind on partition {}, and has {} in all.", id,
                             lag_age_text(*worst->lag_ms), worst->state->name.to_string(),
                             unread_text(progress, *unread)),
                 is_export
                     ? "If this outlasts the export's --commit-interval, check its destination."
                     : "Check whether its consumers are blocked or too few.",
                 {"group", id}};
}

ActivityWatch::GroupSample ActivityWatch::sample_of(const GroupProgress& progress,
                                                    const Activity& activity) {
  const GroupDescription& group = progress.group.description;
  GroupSample sample{activity.time, std::nullopt, group.members.size(), 0, std::nullopt};
  if (const auto found = activity.rebalances.find(group.group_id);
      found != activity.rebalances.end()) {
    sample.rebalances = found->second;
  } else if (group.generation >= 0) {
    sample.rebalances = group.generation;
  }
  for (const GroupMemberDescription& member : group.members) {
    sample.members_hash += std::hash<std::string>()(member.member_id);
  }
  for (const log::SurveyedGroup::Position& position : progress.group.positions) {
    add_to(sample.committed, position.offset.value_or(Offset(0)).value());
  }
  return sample;
}

// Without a counter, a change of the members counts as one rebalance.
std::int64_t ActivityWatch::count_rebalances(const std::deque<GroupSample>& earlier,
                                             const GroupSample& current) {
  std::int64_t count = 0;
  for (std::size_t i = 0; i < earlier.size(); ++i) {
    const GroupSample& from = earlier[i];
    const GroupSample& to = i + 1 < earlier.size() ? earlier[i + 1] : current;
    if (from.rebalances && to.rebalances) {
      count += std::max<std::int64_t>(0, *to.rebalances - *from.rebalances);
    } else if (from.members_hash != to.members_hash) {
      ++count;
    }
  }
  return count;
}

void ActivityWatch::observe_group(const GroupProgress& progress, const Activity& activity,
                                  std::vector<Finding>& findings) {
  const std::string& id = progress.group.description.group_id;
  const GroupSample current = sample_of(progress, activity);
  std::deque<GroupSample>& samples = groups_[id];
  // Consumers that assign partitions themselves commit without being members.
  const bool commits = std::ranges::any_of(samples, [&](const GroupSample& sample) {
    return activity.time - sample.time <= kTopicWindow && sample.members == 0 &&
           sample.committed < current.committed;
  });
  const bool is_stopped = progress.group.knows_members && current.members == 0 && !commits;
  if (std::optional<Finding> finding =
          is_stopped ? stopped_group(progress) : lagging_group(progress)) {
    findings.push_back(*std::move(finding));
  }
  if (std::ranges::any_of(samples, [&](const GroupSample& sample) {
        return activity.time - sample.time >= kTopicWindow &&
               sample.members_hash == current.members_hash;
      })) {
    if (std::optional<Finding> finding = uncommitted_group(progress)) {
      findings.push_back(*std::move(finding));
    }
  }
  if (!samples.empty()) {
    // Starting or stopping many members takes one rebalance for each.
    const std::int64_t rebalances = count_rebalances(samples, current);
    const std::int64_t growth = std::abs(static_cast<std::int64_t>(current.members) -
                                         static_cast<std::int64_t>(samples.front().members));
    if (rebalances - growth >= kStormRebalances) {
      findings.push_back(
          {Severity::kWarning,
           "rebalanceStorm",
           fmt::format("Group {} has rebalanced {} times within 5 minutes.", id, rebalances),
           "Look for members that restart, or that exceed max.poll.interval.ms.",
           {"group", id}});
    }
  }
  if (samples.empty() || activity.time - samples.back().time >= kGroupSampleStep) {
    samples.push_back(current);
  }
}

}  // namespace weir::report
