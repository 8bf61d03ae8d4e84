#include "operators/app/future_times.h"

#include "operators/commit/log_scan.h"
#include "operators/plan/time_plan.h"
#include "operators/task/input_progress.h"
#include "operators/task/refused_timestamp.h"
#include "operators/upgrade/accepted_changes.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/topic_setting_values.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace weir::internal {
namespace {

// The internal topics that must accept the timestamps of a sub-topology's records.
void add_limiting_topics(const Plan& plan, const SubTopology& part,
                         const std::string& application_id, std::set<const SubTopology*>& visited,
                         std::set<std::string>& topics) {
  if (!visited.insert(&part).second) {
    return;
  }
  for (const std::string& store : part.stores) {
    topics.insert(internal_topic_name(application_id, changelog_name(store)));
  }
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    if (std::ranges::count(part.sink_topics, topic.name) == 0) {
      continue;
    }
    if (!topic.accepts_any_time) {
      topics.insert(internal_topic_name(application_id, topic.name));
      continue;
    }
    for (const SubTopology& reader : plan.sub_topologies) {
      if (std::ranges::count(reader.source_topics, topic.name) > 0) {
        add_limiting_topics(plan, reader, application_id, visited, topics);
      }
    }
  }
}

// Discards the times above `limit`, and returns the highest of them or kNoTimestamp.
Timestamp discard_times_above(Timestamp limit, CommittedOffset& committed) {
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return kNoTimestamp;
  }
  Timestamp highest = kNoTimestamp;
  const auto discard = [&](Timestamp& time) {
    if (time > limit) {
      highest = std::max(highest, std::exchange(time, kNoTimestamp));
    }
  };
  discard(metadata->partition_time);
  for (auto& [name, time] : metadata->processors) {
    if (!name.ends_with('#')) {  // those are sequence numbers and deadlines
      discard(time);
    }
  }
  InputProgress progress = progress_of(committed);
  discard(progress.seen);
  discard(progress.last.time);
  discard(progress.next.time);
  progress.last = progress.last.time < 0 ? kUnstamped : progress.last;
  progress.next = std::max(progress.next, Stamp());
  metadata->order = encode_input_progress(progress);
  committed.metadata = encode_commit_metadata(*metadata);
  return highest;
}

// The latest acceptable time of each input topic, by consumer group.
using TimesByTopic = std::map<std::string, Timestamp>;
std::map<std::string, TimesByTopic> latest_times(const Plan& plan, const AppOptions& options,
                                                 const AheadLimits& limits, Timestamp now) {
  std::map<std::string, TimesByTopic> groups;
  const std::string& id = options.application_id;
  for (std::size_t i = 0; i < limits.size(); ++i) {
    const SubTopology& part = plan.sub_topologies[i];
    const std::optional<std::int64_t>& of_topics = limits[i];
    if (!of_topics.has_value()) {
      continue;
    }
    std::int64_t ahead_ms = *of_topics;
    if (options.timestamp_after_max_ms >= 0) {
      ahead_ms = std::min(ahead_ms, options.timestamp_after_max_ms);
    } else if (ahead_ms == INT64_MAX) {
      ahead_ms = kUsualAheadMaxMs;
    }
    TimesByTopic& times = groups[part.lanes ? lanes_group(id, plan.nodes[*part.lanes]) : id];
    for (const std::string& topic : part.source_topics) {
      times[topic_on_log(plan, id, topic)] = add_or_max(now, ahead_ms);
    }
  }
  return groups;
}

// Whether the operators that read `topic` have rows that expire by a time of their own.
bool has_expiring_store(const Plan& plan, const std::string& application_id,
                        const std::string& topic) {
  return std::ranges::any_of(plan.sub_topologies, [&](const SubTopology& part) {
    const auto is_input = [&](const std::string& source) {
      return topic_on_log(plan, application_id, source) == topic;
    };
    const auto expires = [&](const std::string& store) {
      const state::StoreSchema& schema = plan.store(store).schema;
      return schema.is_timed() && schema.retention_ms != INT64_MAX;
    };
    return std::ranges::any_of(part.source_topics, is_input) &&
           std::ranges::any_of(part.stores, expires);
  });
}

// Unread records carry the time of their writer, and would restore it.
Status check_repartitions_are_read(const Plan& plan, const std::string& application_id,
                                   const std::string& group, const TimesByTopic& inputs,
                                   Backend& log) {
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    const std::string name = internal_topic_name(application_id, topic.name);
    if (!inputs.contains(name)) {
      continue;
    }
    WEIR_TRY_ASSIGN(const bool is_unread, has_unread_records(log, group, name));
    if (is_unread) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("topic {} has unread records; pause the producers, and let the "
                               "application catch up without this entry first",
                               name));
    }
  }
  return {};
}

Status check_group(const Plan& plan, const std::string& application_id, const std::string& group,
                   const TimesByTopic& latest, bool rewinds, Backend& log) {
  WEIR_TRY_ASSIGN(std::vector<PartitionOffset> offsets, log.admin().group_offsets(group));
  std::vector<PartitionOffset> rewound;
  Timestamp highest = kNoTimestamp;
  for (auto& [partition, committed] : offsets) {
    const auto limit = latest.find(partition.topic);
    const Timestamp time =
        limit == latest.end() ? kNoTimestamp : discard_times_above(limit->second, committed);
    if (time != kNoTimestamp) {
      highest = std::max(highest, time);
      rewound.emplace_back(partition, committed);
    }
  }
  if (rewound.empty()) {
    return {};
  }
  const bool needs_reset = std::ranges::any_of(rewound, [&](const PartitionOffset& offset) {
    return has_expiring_store(plan, application_id, offset.first.topic);
  });
  if (rewinds && needs_reset) {
    return Error(Errc::kInvalidConfig,
                 "a time in the future has expired the rows of its windows, joins or versioned "
                 "stores; run `weir app reset` instead, and set weir.timestamp.after.max.ms");
  }
  if (rewinds) {
    WEIR_TRY(check_repartitions_are_read(plan, application_id, group, latest, log));
    WEIR_TRY_ASSIGN(const std::unique_ptr<Group> committer, log.make_group(group));
    WEIR_TRY(committer->commit(rewound));
  }
  const std::string_view remedy =
      needs_reset ? "run `weir app reset`"
                  : "stop all instances and start one with weir.upgrade.accept=rewind:time, which "
                    "keeps the stores";
  WEIR_WARN("{} group={} partition={} partitions={} event_time={}",
            rewinds ? "event time was in the future and starts again at the next record"
                    : fmt::format("the stored event time is in the future, so timers fire at once "
                                  "and records are late; unless finish_input() caused that, {}",
                                  remedy),
            group, rewound.front().first.to_string(), rewound.size(), event_time_text(highest));
  return {};
}

}  // namespace

AheadLimits read_ahead_limits(const Plan& plan, const AppOptions& options, Admin& admin) {
  AheadLimits limits;
  for (const SubTopology& part : plan.sub_topologies) {
    std::optional<std::int64_t>& limit = limits.emplace_back();
    std::set<const SubTopology*> visited;
    std::set<std::string> topics;
    add_limiting_topics(plan, part, options.application_id, visited, topics);
    for (const std::string& topic : topics) {
      const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
      limit = std::max(limit.value_or(0), settings.ok() ? TopicSettingValues(*settings).limit(
                                                              "message.timestamp.after.max.ms")
                                                        : INT64_MAX);
    }
  }
  return limits;
}

Status check_committed_times(const Plan& plan, const AppOptions& options, const AheadLimits& limits,
                             Backend& log, Timestamp now) {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted, AcceptedChanges::parse(options.accepted_changes));
  for (const auto& [group, latest] : latest_times(plan, options, limits, now)) {
    if (Status checked =
            check_group(plan, options.application_id, group, latest, accepted.rewinds_time, log);
        !checked.ok() && accepted.rewinds_time) {
      return std::move(checked).error().with_context(
          "weir.upgrade.accept=rewind:time (with all other instances stopped) for group " + group);
    }
  }
  return {};
}

}  // namespace weir::internal
