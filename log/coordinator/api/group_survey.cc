#include "log/coordinator/api/group_survey.h"

#include "log/coordinator/group/consumer_protocol.h"
#include "log/coordinator/group/group_shard.h"
#include "log/coordinator/share/share_coordinator.h"

#include <weir/runtime/internal/job_record.h>

#include <set>
#include <utility>

namespace weir::log {
namespace {

// Calls `visit` for each shard that would answer a request.
template <class Shard, class Visit>
void survey_shards(const ShardHost& host, ShardSet<Shard>& shards, GroupSurvey& survey,
                   const Visit& visit) {
  if (!shards.load_all().ok()) {
    survey.is_complete = false;
  }
  shards.for_each([&](Shard& shard) {
    if (shard.log().status() == protocol::error::kNone && !host.is_cut_off(shard.log().view())) {
      visit(shard);
    } else {
      survey.is_complete = false;
    }
  });
}

void add_surveyed_position(GroupSurvey& survey, GroupSurvey::Position position) {
  if (survey.positions.size() < GroupSurvey::kPositionsMax) {
    survey.positions.push_back(std::move(position));
  } else {
    ++survey.omitted[position.group];
  }
}

// They get a position that starts at kNoOffset.
void add_uncommitted_partitions(GroupShard& shard, const ListedGroup& listed,
                                const FetchedOffsets& offsets, GroupSurvey& survey) {
  if (listed.members == 0 || listed.type == GroupType::kShare ||
      listed.protocol_type != kConsumerProtocolType) {
    return;
  }
  const GroupSnapshot snapshot = shard.describe(listed.group);
  std::set<TopicPartition> assigned;
  for (const GroupMemberValue& member : snapshot.members) {
    if (const Result<ConsumerAssignment> own = decode_assignment(member.assignment); own.ok()) {
      assigned.insert(own->partitions.begin(), own->partitions.end());
    }
  }
  for (const TopicPartition& partition : assigned) {
    const auto found = offsets.find(partition);
    if (found == offsets.end() || !found->second.committed ||
        found->second.committed->offset < Offset(0)) {
      add_surveyed_position(survey, {listed.group, partition, {.start = kNoOffset}});
    }
  }
}

void survey_group(GroupShard& shard, ListedGroup listed, GroupSurvey& survey) {
  if (listed.group.starts_with(weir::internal::kBackupGroupPrefix)) {  // it reads nothing
    survey.groups.push_back({std::move(listed)});
    return;
  }
  if (survey.positions.size() >= GroupSurvey::kPositionsMax) {
    survey.omitted[listed.group] += shard.count_offsets(listed.group);
    survey.groups.push_back({std::move(listed)});
    return;
  }
  const FetchedOffsets offsets = shard.fetch_now({listed.group, std::nullopt});
  add_uncommitted_partitions(shard, listed, offsets, survey);
  for (const auto& [partition, offset] : offsets) {
    if (offset.committed && offset.committed->offset >= Offset(0)) {
      add_surveyed_position(survey, {listed.group, partition, {.start = offset.committed->offset}});
    }
  }
  const std::size_t expiring = shard.count_expiring_offsets(listed.group);
  survey.groups.push_back({std::move(listed), expiring});
}

}  // namespace

GroupSurvey survey_groups(const ShardHost& host, ShardSet<GroupShard>& groups,
                          ShareCoordinator& shares) {
  GroupSurvey survey{.is_complete = true};
  survey_shards(host, groups, survey, [&survey](GroupShard& shard) {
    for (ListedGroup& listed : shard.list()) {
      survey_group(shard, std::move(listed), survey);
    }
  });
  survey_shards(host, shares.shards(), survey, [&](const ShareShard& shard) {
    for (const auto& [key, entry] : shard.table().entries()) {
      if (std::optional<TopicPartition> name = partition_named(host, key.partition);
          name && entry.state.progress.start >= Offset(0)) {
        add_surveyed_position(survey, {key.group, *std::move(name), entry.state.progress, true});
      }
    }
  });
  return survey;
}

}  // namespace weir::log
