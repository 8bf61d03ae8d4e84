#include "apps/cli/columns.h"
#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/json_text.h"
#include "apps/weir/commands.h"
#include "apps/weir/group_lookup.h"
#include "apps/weir/group_offsets.h"
#include "apps/weir/offset_moves.h"

#include <weir/log/lag.h>
#include <weir/operators/application_state.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/settings.h>

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

// Decodes the metadata that pipelines and session processors commit; other text is unchanged.
std::string metadata_text(const std::string& text) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(text);
  if (!metadata.ok()) {
    return text;
  }
  std::vector<std::string> parts;
  if (metadata->partition_time != kNoTimestamp) {
    parts.push_back(fmt::format("partition-time={}", metadata->partition_time));
  }
  for (const auto& [name, value] : metadata->processors) {
    parts.push_back(fmt::format("{}={}", name, value));
  }
  if (!metadata->lane_map.empty()) {
    parts.push_back(fmt::format("lane-map-bytes={}", metadata->lane_map.size()));
  }
  for (const auto& [offset, count] : metadata->crashes) {
    parts.push_back(fmt::format("crashes-at-{}={}", offset.value(), count));
  }
  return fmt::format("{}", fmt::join(parts, ","));
}

}  // namespace

Result<std::vector<GroupLag>> group_lags(Backend& backend, const std::string& group) {
  Admin& admin = backend.admin();
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, admin.group_offsets(group));
  std::vector<GroupLag> lags;
  for (const auto& [partition, committed] : offsets) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, admin.offsets(partition));
    WEIR_TRY_ASSIGN(const std::int64_t lag,
                    log::lag_between(backend, partition, committed.offset, at.high_watermark));
    lags.push_back({partition, committed, at.high_watermark, lag});
  }
  return lags;
}

void print_group_lags(Output& out, const std::string& group, const std::vector<GroupLag>& lags) {
  Columns columns(
      {"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "METADATA"});
  for (const GroupLag& one : lags) {
    columns.add({group, one.partition.topic, std::to_string(one.partition.partition.value()),
                 std::to_string(one.committed.offset.value()), std::to_string(one.end.value()),
                 std::to_string(one.lag), metadata_text(one.committed.metadata)});
  }
  columns.print(out);
}

std::string group_lag_json(const std::string& group, const GroupLag& one) {
  return fmt::format(
      R"({{"group":{},"topic":{},"partition":{},"currentOffset":{},"logEndOffset":{},"lag":{},)"
      R"("leaderEpoch":{},"metadata":{}}})",
      json_string(group), json_string(one.partition.topic), one.partition.partition.value(),
      one.committed.offset.value(), one.end.value(), one.lag, one.committed.leader_epoch.value(),
      json_string(one.committed.metadata));
}

Result<std::optional<std::string>> remote_members(LogHandle& log, const std::string& group) {
  std::optional<std::string> members;
  if (log.embedded() != nullptr) {
    return members;
  }
  const Result<GroupDescription> found = log.admin().describe_group(group);
  if (!found.ok() && found.error().code() != Errc::kNotFound) {
    return found.error();
  }
  if (found.ok() && !found->members.empty()) {
    members = escaped(fmt::format("group {} has {}, one on {}", group,
                                  count_with_noun(found->members.size(), "member"),
                                  found->members.front().host));
  } else if (found.ok() && found->state == "Unknown") {
    members = escaped(fmt::format("group {} has members with group.protocol=consumer", group));
  }
  return members;
}

Status check_group_may_move(LogHandle& log, const std::string& group) {
  const ApplicationFolder folder{log.state_directory(), group};
  Result<ApplicationPlan> plan = read_application_plan(log.backend(), posix_file_system(), folder);
  if (!plan.ok() && plan.error().code() == Errc::kUnauthorized) {
    // An ordinary consumer has no permission for the plan topic, which may not even exist.
    plan = read_application_plan(posix_file_system(), folder);
  }
  if (!plan.ok()) {
    return plan.error().code() == Errc::kNotFound ? Status() : plan.status();
  }
  if (!plan->stores.empty()) {
    std::vector<std::string> stores;
    for (const ApplicationPlan::Store& store : plan->stores) {
      stores.push_back(store.name);
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format("group {} belongs to application {}, whose stores ({}) would no "
                             "longer match its offsets. To skip a record that stops it, start it "
                             "with the deserialization.exception.handler, "
                             "processing.exception.handler or production.exception.handler that "
                             "its error names set to continue; or reset both with: weir app reset "
                             "{}",
                             group, group, fmt::join(stores, ", "), group));
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> holder,
                  application_holder(posix_file_system(), folder));
  if (holder) {
    return Error(Errc::kLocked, fmt::format("application {} is running ({}) and would overwrite "
                                            "the new offsets; stop it first",
                                            group, *holder));
  }
  return {};
}

namespace {

Error no_group(Admin& admin, const std::string& group) {
  std::string there = "no group has committed offsets yet";
  const Result<std::vector<std::string>> groups = admin.list_groups();
  if (groups.ok() && !groups->empty()) {
    const std::vector<std::string_view> names(groups->begin(), groups->end());
    const std::string nearest = nearest_name(group, names);
    there = nearest.empty() ? fmt::format("existing groups: {}", fmt::join(*groups, ", "))
                            : fmt::format("did you mean {}?", nearest);
  }
  return {
      Errc::kNotFound,
      escaped(fmt::format("group {} has no members and no committed offsets; {}", group, there))};
}

std::string partition_list(const std::vector<TopicPartition>& partitions) {
  std::vector<std::string> names;
  names.reserve(partitions.size());
  for (const TopicPartition& partition : partitions) {
    names.push_back(partition.to_string());
  }
  return fmt::format("{}", fmt::join(names, ","));
}

std::string group_json(const FoundGroup& found) {
  const GroupDescription& group = found.description;
  return fmt::format(
      R"({{"group":{},"state":{},"protocolType":{},"assignor":{},"generation":{},"members":{},)"
      R"("type":"{}"}})",
      json_string(group.group_id), json_string(group.state), json_string(group.protocol_type),
      json_string(group.assignor), group.generation, group.members.size(), found.type_name());
}

std::string member_json(const std::string& group, const GroupMemberDescription& member) {
  std::vector<std::string> partitions;
  partitions.reserve(member.partitions.size());
  for (const TopicPartition& partition : member.partitions) {
    partitions.push_back(fmt::format(R"({{"topic":{},"partition":{}}})",
                                     json_string(partition.topic), partition.partition.value()));
  }
  return fmt::format(
      R"({{"group":{},"memberId":{},"groupInstanceId":{},"clientId":{},"host":{},"partitions":[{}]}})",
      json_string(group), json_string(member.member_id),
      member.instance_id.empty() ? "null" : json_string(member.instance_id),
      json_string(member.client_id), json_string(member.host), fmt::join(partitions, ","));
}

void print_group(Output& out, const FoundGroup& found) {
  const GroupDescription& group = found.description;
  Columns state({"GROUP", "STATE", "ASSIGNOR", "GENERATION", "MEMBERS", "TYPE"});
  state.add({group.group_id, group.state, group.assignor.empty() ? "-" : group.assignor,
             std::to_string(group.generation), std::to_string(group.members.size()),
             std::string(found.type_name())});
  state.print(out);
  if (group.members.empty()) {
    return;
  }
  out.line("");
  Columns members({"MEMBER", "INSTANCE", "CLIENT", "HOST", "PARTITIONS"});
  for (const GroupMemberDescription& member : group.members) {
    members.add({member.member_id, member.instance_id.empty() ? "-" : member.instance_id,
                 member.client_id, member.host,
                 member.partitions.empty() ? "-" : partition_list(member.partitions)});
  }
  members.print(out);
}

Status list(LogHandle& log, const CommonOptions& common) {
  WEIR_TRY_ASSIGN(GroupLookup groups, GroupLookup::open(log, common));
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids, groups.list());
  Output out;
  for (const std::string& group : ids) {
    if (common.format == Format::kText) {
      out.line(escaped(group));
      continue;
    }
    WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
    if (found) {
      out.line(group_json(*found));
    }
  }
  return {};
}

void print_share_offsets(const CommonOptions& common, const std::string& group,
                         const std::vector<log::ShareGroupOffset>& offsets) {
  Output out;
  Columns columns({"GROUP", "TOPIC", "PARTITION", "START-OFFSET", "LAG"});
  for (const log::ShareGroupOffset& one : offsets) {
    const std::string lag = one.lag ? std::to_string(*one.lag) : "";
    if (common.format == Format::kText) {
      columns.add({group, one.partition.topic, std::to_string(one.partition.partition.value()),
                   one.start ? offset_text(one.start) : "-", one.lag ? lag : "-"});
    } else {
      out.line(fmt::format(R"({{"group":{},"topic":{},"partition":{},"startOffset":{},"lag":{}}})",
                           json_string(group), json_string(one.partition.topic),
                           one.partition.partition.value(), offset_json(one.start),
                           one.lag ? lag : "null"));
    }
  }
  columns.print(out);
}

void print_members(const CommonOptions& common, const FoundGroup& found) {
  Output out;
  if (common.format == Format::kText) {
    print_group(out, found);
    return;
  }
  for (const GroupMemberDescription& member : found.description.members) {
    out.line(member_json(found.description.group_id, member));
  }
}

Status describe(LogHandle& log, const CommonOptions& common, const GroupDescribeOptions& options) {
  const std::string& group = options.group;
  WEIR_TRY_ASSIGN(GroupLookup groups, GroupLookup::open(log, common));
  WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
  const bool is_share = found && found->is_share();
  std::vector<GroupLag> lags;
  if (!is_share) {
    WEIR_TRY_ASSIGN(lags, group_lags(log.backend(), group));
  }
  if (!found || (!is_share && lags.empty() && found->description.members.empty())) {
    return no_group(log.admin(), group);
  }
  if (options.members) {
    print_members(common, *found);
    return {};
  }
  if (is_share) {
    WEIR_TRY_ASSIGN(const auto offsets, groups.share_offsets(group));
    print_share_offsets(common, group, offsets);
    return {};
  }
  Output out;
  if (common.format == Format::kText) {
    print_group_lags(out, group, lags);
    return {};
  }
  for (const GroupLag& one : lags) {
    out.line(group_lag_json(group, one));
  }
  return {};
}

Status remove(Admin& admin, const std::string& group) {
  const Status deleted = admin.delete_group(group);
  return !deleted.ok() && deleted.error().code() == Errc::kNotFound ? no_group(admin, group)
                                                                    : deleted;
}

void print_moves(const CommonOptions& common, const GroupResetOptions& options,
                 const std::vector<OffsetMove>& moves) {
  Output out;
  Columns columns({"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "NEW-OFFSET"});
  for (const OffsetMove& move : moves) {
    if (common.format == Format::kText) {
      columns.add({options.group, move.partition.topic,
                   std::to_string(move.partition.partition.value()), offset_text(move.current),
                   std::to_string(move.next.value())});
    } else {
      out.line(fmt::format(
          R"({{"group":{},"topic":{},"partition":{},"currentOffset":{},"newOffset":{},"executed":{}}})",
          json_string(options.group), json_string(move.partition.topic),
          move.partition.partition.value(), offset_json(move.current), move.next.value(),
          options.execute));
    }
  }
  columns.print(out);
}

// Offsets that have expired may be set even for an application with stores: it cannot start
// without them.
Status check_reset(LogHandle& log, const std::string& group,
                   const std::vector<TopicPartition>& partitions) {
  WEIR_TRY_ASSIGN(const auto members, remote_members(log, group));
  if (members) {
    return Error(Errc::kLocked, *members + "; stop its consumers before resetting their offsets");
  }
  WEIR_TRY_ASSIGN(const auto committed, log.admin().group_offsets(group));
  const bool replaces = std::ranges::any_of(committed, [&](const PartitionOffset& entry) {
    return std::ranges::count(partitions, entry.first) > 0;
  });
  return replaces ? check_group_may_move(log, group) : Status();
}

// Plans the moves, and with --execute carries them out.
Result<std::vector<OffsetMove>> move_offsets(LogHandle& log, const CommonOptions& common,
                                             const GroupResetOptions& options,
                                             const std::vector<TopicPartition>& partitions,
                                             const OffsetTarget& target) {
  const std::string& group = options.group;
  WEIR_TRY_ASSIGN(GroupLookup groups, GroupLookup::open(log, common));
  WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
  if (found && options.share && !found->is_share()) {
    return Error(
        Errc::kInvalidArgument,
        escaped(fmt::format("group {} is a {} group; leave out --share, or delete it first", group,
                            found->type_name())));
  }
  // The members in a directory that this process holds are gone, but their sessions still count.
  if (found && found->type && !found->description.members.empty()) {
    return Error(
        Errc::kLocked,
        escaped(fmt::format("group {} has {}; stop its consumers before resetting their "
                            "offsets",
                            group, count_with_noun(found->description.members.size(), "member"))));
  }
  if (options.share || (found && found->is_share())) {
    WEIR_TRY_ASSIGN(const auto current,
                    found ? groups.share_offsets(group) : std::vector<log::ShareGroupOffset>());
    WEIR_TRY_ASSIGN(std::vector<OffsetMove> moves,
                    plan_share_moves(log.admin(), current, partitions, target));
    WEIR_TRY(options.execute ? groups.move_share_offsets(group, moves) : Status());
    return moves;
  }
  WEIR_TRY(check_reset(log, group, partitions));
  WEIR_TRY_ASSIGN(std::vector<OffsetMove> moves,
                  plan_offset_moves(log.admin(), group, partitions, target));
  if (options.execute) {
    WEIR_TRY(commit_offset_moves(log.backend(), group, moves));
  }
  return moves;
}

Status reset(LogHandle& log, const CommonOptions& common, const GroupResetOptions& options) {
  WEIR_TRY_ASSIGN(const std::optional<OffsetTarget> target, parse_offset_target(options.target));
  if (!target) {
    return Error(Errc::kInvalidArgument,
                 "no target was given; choose one of --to-earliest, --to-latest, --to-offset and "
                 "--to-time");
  }
  if (!options.partitions.empty() && options.topics.size() > 1) {
    return Error(Errc::kInvalidArgument,
                 "--partition requires a single --topic; reset each topic separately");
  }
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : options.topics) {
    WEIR_TRY_ASSIGN(const std::vector<TopicPartition> some,
                    partitions_of(log.admin(), topic, options.partitions));
    partitions.insert(partitions.end(), some.begin(), some.end());
  }
  WEIR_TRY_ASSIGN(const std::vector<OffsetMove> moves,
                  move_offsets(log, common, options, partitions, *target));
  print_moves(common, options, moves);
  if (!options.execute && !common.quiet) {
    say("{}: nothing was changed; add --execute to set these offsets\n", kProgram);
  }
  return {};
}

}  // namespace

int group_list(const CommonOptions& common) {
  return with_log(common, Access::kRead, [&](LogHandle& log) { return list(log, common); });
}
int group_describe(const CommonOptions& common, const GroupDescribeOptions& options) {
  return with_log(common, Access::kRead,
                  [&](LogHandle& log) { return describe(log, common, options); });
}
int group_delete(const CommonOptions& common, const std::string& group) {
  return with_log(common, Access::kWrite, [&](LogHandle& log) -> Status {
    WEIR_TRY(check_group_may_move(log, group));
    WEIR_TRY(remove(log.admin(), group));
    Output out;
    out.line(common.format == Format::kText
                 ? fmt::format("Deleted group {}.", escaped(group))
                 : fmt::format(R"({{"group":{},"deleted":true}})", json_string(group)));
    return {};
  });
}
int group_reset(const CommonOptions& common, const GroupResetOptions& options) {
  return with_log(common, options.execute ? Access::kWrite : Access::kRead,
                  [&](LogHandle& log) { return reset(log, common, options); });
}

}  // namespace weir::cli
