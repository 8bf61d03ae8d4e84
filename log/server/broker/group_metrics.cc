#include "log/server/broker/group_metrics.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/directory_coordinators.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/sample_list.h"

#include <algorithm>
#include <future>
#include <utility>

namespace weir::log::broker {
namespace {

void add_group_samples(const GroupSurvey::Group& group, std::vector<MetricSample>& samples) {
  const ListedGroup& listed = group.listed;
  SampleList(samples, metric_labels({{"group", listed.group},
                                     {"type", group_type_name(listed.type)},
                                     {"state", group_state_name(listed.state)}}))
      .add("weir_group_info", 1, "Always 1; the labels give the type and the state of a group.");
  SampleList list(samples, metric_labels({{"group", listed.group}}));
  list.add("weir_group_members", listed.members, "Members of a group.");
  list.add("weir_group_rebalances_total", listed.rebalances,
           "Rebalances since a group was created, according to its generation or epoch.");
  list.add("weir_group_expiring_offsets", group.expiring_offsets,
           "Committed offsets that are in the last quarter of offsets.retention.minutes.");
}

// Returns whether the lag is known in both units.
bool add_lag_samples(const GroupSurvey::Position& position, const LagReading& reading,
                     Timestamp now, std::vector<MetricSample>& samples) {
  if (position.progress.start < Offset(0)) {  // assigned, but never committed
    return reading.state == LagReading::State::kCaughtUp;
  }
  const TopicPartition& name = position.partition;
  SampleList list(samples, metric_labels({{"group", position.group},
                                          {"topic", name.topic},
                                          {"partition", std::to_string(name.partition.value())}}));
  const Offset start = position.progress.start;
  list.add("weir_group_committed_offset", start.value(),
           "The committed offset of a group, or the start offset of a share group.");
  if (reading.state == LagReading::State::kUnknown) {
    return false;
  }
  if (start < reading.log_start) {
    list.add("weir_group_deleted_unread_records", reading.log_start.value() - start.value(),
             "Offsets that were deleted before a group read them; absent if there are none.");
  }
  ShareProgress progress = position.progress;
  progress.merge({.start = reading.log_start});
  // A share group reads aborted records by default, and passes markers when it fetches.
  const std::int64_t lag =
      reading.state == LagReading::State::kCaughtUp && !position.is_share
          ? 0
          : reading.high_watermark.value() - progress.start.value() - progress.finished_count();
  list.add("weir_group_lag_records", std::max<std::int64_t>(lag, 0),
           "Offsets below the high watermark that a group has not committed or acknowledged.");
  if (lag > 0 && reading.first_unread < 0) {
    return false;
  }
  const Timestamp age_ms = lag > 0 ? std::max<Timestamp>(now - reading.first_unread, 0) : 0;
  list.add("weir_group_lag_seconds", static_cast<double>(age_ms) / 1000,
           "Time since the timestamp of the first unread record on the leader's disk.");
  return true;
}

}  // namespace

GroupMetrics::GroupMetrics(LogDirectory& directory, ClusterNode* cluster)
    : directory_(directory), cluster_(cluster), prober_(directory.clock()) {}

void GroupMetrics::collect(const DirectoryInventory& inventory,
                           std::vector<MetricSample>& samples) {
  const GroupSurvey groups = survey();
  const std::vector<LagReading> readings = probe(groups, inventory);
  const Timestamp now = directory_.clock().now();
  std::map<std::string, std::size_t> unknown = groups.omitted;
  for (std::size_t i = 0; i < readings.size(); ++i) {
    const GroupSurvey::Position& position = groups.positions[i];
    unknown[position.group] += add_lag_samples(position, readings[i], now, samples) ? 0U : 1U;
  }
  for (const auto& [group, count] : unknown) {
    SampleList(samples, metric_labels({{"group", group}}))
        .add("weir_group_lag_unknown_partitions", count,
             "Partitions for which the lag of a group is missing in records or in seconds.");
  }
  for (const GroupSurvey::Group& group : groups.groups) {
    add_group_samples(group, samples);
  }
  const ShardHost& host =
      cluster_ != nullptr ? cluster_->coordinators().host() : directory_.coordinators().host();
  SampleList list(samples);
  list.add("weir_group_expired_offsets_total", host.counts->expired_offsets.load(),
           "Committed offsets that were deleted because of offsets.retention.minutes.");
  list.add("weir_group_coordinator_up", groups.is_complete ? 1 : 0,
           "0 if groups are missing because a coordinator is loading, cut off or does not answer.");
}

GroupSurvey GroupMetrics::survey() {
  if (cluster_ == nullptr) {
    GroupSurvey groups;
    DirectoryCoordinators& local = directory_.coordinators();
    local.executor().run(
        [&] { groups = survey_groups(local.host(), local.group_shards(), local.share_state()); });
    return groups;
  }
  // Shared, so that a task that is dropped or late does not break the promise.
  const auto promise = std::make_shared<std::promise<GroupSurvey>>();
  std::future<GroupSurvey> answer = promise->get_future();
  cluster_->coordinators().survey(
      [promise](GroupSurvey groups) { promise->set_value(std::move(groups)); });
  return answer.wait_for(kTimeout) == std::future_status::ready ? answer.get() : GroupSurvey();
}

std::vector<LagReading> GroupMetrics::probe(const GroupSurvey& groups,
                                            const DirectoryInventory& inventory) {
  std::vector<LagQuery> queries;
  queries.reserve(groups.positions.size());
  for (const GroupSurvey::Position& position : groups.positions) {
    const Uuid id = directory_.metadata().read([&position](const MetadataImage& image) {
      const TopicImage* topic = image.find(position.partition.topic);
      return topic == nullptr ? Uuid() : topic->id;
    });
    queries.push_back({position.partition, id, std::max(position.progress.start, Offset(0))});
  }
  if (cluster_ != nullptr) {
    return cluster_->lag().probe(queries, kTimeout);
  }
  return prober_.probe(queries,
                       [&](const LagQuery& query) -> std::optional<std::shared_ptr<PartitionView>> {
                         const auto found = inventory.replicas.find(query.partition);
                         if (found == inventory.replicas.end()) {
                           return std::nullopt;
                         }
                         return found->second == nullptr ? std::shared_ptr<PartitionView>()
                                                         : directory_.tiering().view(found->second);
                       });
}

}  // namespace weir::log::broker
