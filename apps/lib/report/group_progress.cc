#include "apps/lib/report/group_progress.h"

#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/json_values.h"

#include <weir/runtime/internal/job_record.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::report {
namespace {

constexpr Duration kRecordReadBudget = std::chrono::milliseconds(300);

const log::PartitionState* find_state(std::span<const log::PartitionState> states,
                                      const TopicPartition& name) {
  const auto found = std::ranges::lower_bound(states, name, {}, &log::PartitionState::name);
  return found != states.end() && found->name == name ? &*found : nullptr;
}

// Also removes the other partitions from the members' assignments.
std::vector<PartitionProgress> partitions_of_group(log::SurveyedGroup& group,
                                                   std::span<const log::PartitionState> states,
                                                   const Visibility::Filter& is_wanted) {
  if (group.description.group_id.starts_with(weir::internal::kBackupGroupPrefix)) {
    return {};  // its offset only carries a record
  }
  std::map<const log::PartitionState*, PartitionProgress> rows;  // in the order of `states`
  const auto row_of = [&](const TopicPartition& name) -> PartitionProgress* {
    const log::PartitionState* const state =
        is_wanted(name.topic) ? find_state(states, name) : nullptr;
    return state == nullptr ? nullptr
                            : &rows.try_emplace(state, PartitionProgress{state}).first->second;
  };
  for (const log::SurveyedGroup::Position& position : group.positions) {
    if (PartitionProgress* const row = row_of(position.partition)) {
      row->current = position.offset;
      row->lag = position.lag;
    }
  }
  for (GroupMemberDescription& member : group.description.members) {
    std::erase_if(member.partitions, [&](const TopicPartition& name) {
      PartitionProgress* const row = row_of(name);
      if (row != nullptr) {
        row->member_id = member.member_id;
      }
      return row == nullptr;
    });
  }
  std::vector<PartitionProgress> partitions;
  partitions.reserve(rows.size());
  for (auto& [state, row] : rows) {
    partitions.push_back(std::move(row));
  }
  return partitions;
}

using OffsetsByState = std::map<const log::PartitionState*, Result<Offset>>;

template <class Predicate>
OffsetsByState offsets_where(log::LogSurvey& survey, std::span<const GroupProgress> groups,
                             log::SurveyedOffset which, const Predicate& is_needed) {
  std::set<const log::PartitionState*> distinct;
  for (const GroupProgress& progress : groups) {
    for (const PartitionProgress& row : progress.partitions) {
      if (is_needed(row)) {
        distinct.insert(row.state);
      }
    }
  }
  const std::vector<const log::PartitionState*> states(distinct.begin(), distinct.end());
  std::vector<Result<Offset>> offsets = survey.offsets(states, which);
  OffsetsByState by_state;
  for (std::size_t i = 0; i < states.size(); ++i) {
    by_state.emplace_hint(by_state.end(), states[i], std::move(offsets[i]));
  }
  return by_state;
}

// A partition with lag, whose first unread record is still to be found.
struct BehindRow {
  PartitionProgress* row = nullptr;
  Offset from;
  bool is_share = false;
};

void settle_row(const Result<Offset>& end, const OffsetsByState& starts, BehindRow candidate,
                std::vector<BehindRow>& behind) {
  PartitionProgress& row = *candidate.row;
  const auto start = starts.find(row.state);
  if (!end.ok() || (start != starts.end() && !start->second.ok())) {
    row.error = row_error(end.ok() ? start->second.error() : end.error());
    row.lag.reset();
    return;
  }
  row.end = *end;
  candidate.from =
      std::max(row.current.value_or(Offset(0)), start == starts.end() ? Offset(0) : *start->second);
  if (candidate.from >= *end || row.lag == 0) {
    row.lag = row.lag_ms = 0;
    return;
  }
  if (row.current && !candidate.is_share) {
    row.lag = end->value() - candidate.from.value();
  }
  if (row.lag) {
    behind.push_back(candidate);
  }
}

void add_ages(log::LogSurvey& survey, UnreadRecords& unread, std::vector<BehindRow> behind) {
  std::ranges::sort(behind, std::greater(), [](const BehindRow& one) { return *one.row->lag; });
  std::vector<UnreadRecords::Range> ranges;
  ranges.reserve(behind.size());
  for (const BehindRow& one : behind) {
    ranges.push_back({{one.row->state, one.from}, *one.row->end});
  }
  const auto records = unread.find(survey, ranges, kRecordReadBudget);
  const Timestamp now = system_clock().now();
  for (std::size_t i = 0; i < behind.size(); ++i) {
    PartitionProgress& row = *behind[i].row;
    if (records[i] && records[i]->offset >= *row.end) {
      // A share group reads aborted records by default, so the lag of its coordinator stands.
      if (!behind[i].is_share) {
        row.lag = row.lag_ms = 0;
      }
    } else if (records[i] && records[i]->timestamp.value_or(kNoTimestamp) >= 0) {
      row.lag_ms = std::max<std::int64_t>(0, now - *records[i]->timestamp);
    }
  }
}

Json partition_progress_json(const PartitionProgress& row) {
  Json json = partition_json(row.state->name);
  json["currentOffset"] = wide(row.current);
  json["logEndOffset"] = wide(row.end);
  json["lag"] = wide(row.lag);
  json["lagMs"] = wide(row.lag_ms);
  json["memberId"] = null_if_empty(row.member_id);
  json["error"] = null_if_empty(row.error);
  return json;
}

Json bounded_member_json(GroupMemberDescription member) {
  constexpr std::size_t kPartitionsMax = 100;
  const std::size_t count = member.partitions.size();
  member.partitions.resize(std::min(count, kPartitionsMax));
  Json json = member_json(member);
  json["partitionCount"] = count;
  return json;
}

}  // namespace

Result<std::vector<log::SurveyedGroup>> list_visible_groups(
    log::LogSurvey& survey, std::span<const log::PartitionState> states,
    const Visibility& visibility, std::vector<std::string>& warnings) {
  WEIR_TRY_ASSIGN(log::GroupListing listing, survey.list_groups());
  if (std::ranges::any_of(states, [](const log::PartitionState& state) {
        return partition_health(state) == PartitionHealth::kOffline &&
               state.name.topic == "__consumer_offsets";
      })) {
    listing.problems.emplace_back("a partition of __consumer_offsets is offline");
  }
  for (const std::string& problem : listing.problems) {
    warnings.push_back(fmt::format("Some groups may be missing: {}.", problem));
  }
  std::erase_if(listing.groups, [&](const log::SurveyedGroup& group) {
    return !visibility.group(group.description.group_id);
  });
  return std::move(listing.groups);
}

std::vector<GroupProgress> describe_progress(log::LogSurvey& survey,
                                             std::span<log::SurveyedGroup> groups,
                                             std::span<const log::PartitionState> states,
                                             const Visibility::Filter& is_wanted) {
  survey.describe_groups(groups);
  std::vector<GroupProgress> described;
  described.reserve(groups.size());
  for (log::SurveyedGroup& group : groups) {
    std::vector<PartitionProgress> partitions = partitions_of_group(group, states, is_wanted);
    described.push_back({std::move(group), std::move(partitions)});
  }
  return described;
}

// The ends are read after the committed offsets, so that no lag is negative.
void measure_progress(log::LogSurvey& survey, UnreadRecords& unread,
                      std::span<GroupProgress> groups) {
  const OffsetsByState ends = offsets_where(survey, groups, log::SurveyedOffset::kHighWatermark,
                                            [](const PartitionProgress&) { return true; });
  const OffsetsByState starts = offsets_where(
      survey, groups, log::SurveyedOffset::kLogStart, [&](const PartitionProgress& row) {
        const Result<Offset>& end = ends.at(row.state);
        return end.ok() && row.current.value_or(Offset(0)) < *end;
      });
  std::vector<BehindRow> behind;
  for (GroupProgress& progress : groups) {
    for (PartitionProgress& row : progress.partitions) {
      settle_row(ends.at(row.state), starts, {&row, Offset(0), progress.group.type == "share"},
                 behind);
    }
  }
  add_ages(survey, unread, std::move(behind));
}

Json group_progress_json(const GroupProgress& progress) {
  std::vector<std::string> topics;
  std::optional<std::int64_t> lag;
  std::optional<std::int64_t> currents;
  std::optional<std::int64_t> ends;
  std::int64_t oldest_ms = 0;
  bool lacks_an_age = false;
  std::size_t unknown = 0;
  for (const PartitionProgress& row : progress.partitions) {
    if (topics.empty() || topics.back() != row.state->name.topic) {
      topics.push_back(row.state->name.topic);
    }
    if (!row.lag) {
      ++unknown;
      continue;
    }
    add_to(lag, *row.lag);
    add_to(currents, row.current.value_or(*row.end).value());
    add_to(ends, row.end->value());
    oldest_ms = std::max(oldest_ms, row.lag_ms.value_or(0));
    lacks_an_age = lacks_an_age || !row.lag_ms;
  }
  if (lag == 0 && unknown > 0) {
    lag.reset();  // it would read as "caught up"
  }
  const log::SurveyedGroup& group = progress.group;
  return {{"group", group.description.group_id},
          {"type", null_if_empty(group.type)},
          {"state", group.failure.ok() ? null_if_empty(group.description.state) : Json()},
          {"members", group.knows_members ? Json(group.description.members.size()) : Json()},
          {"topics", topics},
          {"partitions", group.failure.ok() ? Json(progress.partitions.size()) : Json()},
          {"lag", wide(lag)},
          {"lagMs", !lag || lacks_an_age ? Json() : wide(oldest_ms)},
          {"currentOffsets", wide(currents)},
          {"endOffsets", wide(ends)},
          {"unknownPartitions", unknown},
          {"error", group.failure.ok() ? Json() : Json(row_error(group.failure.error()))}};
}

Json group_detail_json(GroupProgress progress, const Page& page) {
  const GroupDescription& group = progress.group.description;
  Json json = group_progress_json(progress);
  Json count = std::move(json["members"]);
  json["members"] = array_of(Page{.limit = 1000}.of(std::span(group.members)), bounded_member_json);
  json["memberCount"] = std::move(count);
  json["protocolType"] = null_if_empty(group.protocol_type);
  json["assignor"] = null_if_empty(group.assignor);
  json["generation"] = group.generation < 0 ? Json() : Json(group.generation);
  std::ranges::sort(progress.partitions, {}, [](const PartitionProgress& row) {
    return std::tuple(row.error.empty(), -row.lag.value_or(0), row.state);
  });
  json["total"] = progress.partitions.size();
  json["offsets"] = array_of(page.of(std::span(progress.partitions)), partition_progress_json);
  return json;
}

}  // namespace weir::report
