#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/group_reset.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"
#include "apps/weir/group_table.h"
#include "apps/weir/report_access.h"

#include <weir/runtime/settings.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

using report::FoundGroup;
using report::GroupLag;
using report::GroupLookup;
using report::OffsetMove;

Result<GroupLookup> open_groups(LogHandle& log, const CommonOptions& common) {
  WEIR_TRY_ASSIGN(GroupLookup groups, GroupLookup::open(access_of(log, common)));
  if (const Status typed = groups.type_support(); !typed.ok() && !common.quiet) {
    say("{}: warning: share groups and the types of groups are not shown: {}\n", kProgram,
        typed.error().message());
  }
  return groups;
}

std::string offset_text(const std::optional<Offset>& offset) {
  return offset ? std::to_string(offset->value()) : std::string();
}

// One line of JSON that begins with the group.
std::string group_line(const std::string& group, const report::Json& fields) {
  report::Json line = {{"group", group}};
  line.update(fields);
  return report::json_text(line);
}

Error no_group(Admin& admin, const std::string& group) {
  std::string there = "no group has committed offsets yet";
  const Result<std::vector<std::string>> groups = admin.list_groups();
  if (groups.ok() && !groups->empty()) {
    const std::vector<std::string_view> names(groups->begin(), groups->end());
    const std::string nearest = nearest_name(group, names);
    there = nearest.empty()    ? fmt::format("existing groups: {}", fmt::join(*groups, ", "))
            : nearest == group ? "its consumers left before their first commit"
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

Status list(LogHandle& log, const CommonOptions& common, const GroupListOptions& options) {
  WEIR_TRY_ASSIGN(GroupLookup groups, open_groups(log, common));
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids, groups.list());
  Output out;
  Columns columns({"GROUP", "TYPE", "STATE", "MEMBERS"});
  for (const std::string& group : ids) {
    if (common.format == Format::kText && !options.is_long) {
      out.line(escaped(group));
      continue;
    }
    WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
    if (found && common.format == Format::kJson) {
      out.line(report::json_text(report::group_json(*found)));
    } else if (found) {
      columns.add({group, std::string(found->type_name()), found->description.state,
                   std::to_string(found->description.members.size())});
    }
  }
  columns.print(out);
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
      out.line(report::json_text(report::share_offset_json(group, one)));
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
    out.line(group_line(found.description.group_id, report::member_json(member)));
  }
}

void explain_missing_offsets(const CommonOptions& common, const FoundGroup& found) {
  if (!common.quiet) {
    const GroupDescription& group = found.description;
    say("{}: group {} has no {} offsets yet; it is {} with {}, which --members shows\n", kProgram,
        escaped(group.group_id), found.is_share() ? "start" : "committed", group.state,
        count_with_noun(group.members.size(), "member"));
  }
}

Status describe(LogHandle& log, const CommonOptions& common, const GroupDescribeOptions& options) {
  const std::string& group = options.group;
  WEIR_TRY_ASSIGN(GroupLookup groups, open_groups(log, common));
  WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
  const bool is_share = found && found->is_share();
  std::vector<GroupLag> lags;
  if (!is_share) {
    WEIR_TRY_ASSIGN(lags, report::group_lags(log.backend(), group));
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
    if (offsets.empty()) {
      explain_missing_offsets(common, *found);
    }
    print_share_offsets(common, group, offsets);
    return {};
  }
  if (lags.empty()) {
    explain_missing_offsets(common, *found);
  }
  Output out;
  if (common.format == Format::kText) {
    print_group_lags(out, group, lags);
    return {};
  }
  for (const GroupLag& one : lags) {
    out.line(report::json_text(report::group_lag_json(group, one)));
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
      report::Json fields = report::offset_move_json(move);
      fields["executed"] = options.execute;
      out.line(group_line(options.group, fields));
    }
  }
  columns.print(out);
}

// A mistyped name would create a group that nobody uses.
void warn_of_new_group(const GroupResetOptions& options, const std::vector<std::string>& others) {
  const std::string nearest =
      nearest_name(options.group, std::vector<std::string_view>(others.begin(), others.end()));
  say("{}: warning: group {} {}{}\n", kProgram, escaped(options.group),
      options.execute ? "did not exist and was created" : "does not exist and would be created",
      nearest.empty() ? "" : fmt::format("; did you mean {}?", escaped(nearest)));
}

// Plans the moves, and with --execute carries them out.
Result<std::vector<OffsetMove>> move_offsets(LogHandle& log, const CommonOptions& common,
                                             const GroupResetOptions& options,
                                             const std::vector<TopicPartition>& partitions,
                                             const report::OffsetTarget& target) {
  const std::string& group = options.group;
  WEIR_TRY_ASSIGN(GroupLookup groups, open_groups(log, common));
  WEIR_TRY_ASSIGN(const std::optional<FoundGroup> found, groups.find(group));
  if (found && options.share && !found->is_share()) {
    return Error(
        Errc::kInvalidArgument,
        escaped(fmt::format("group {} is a {} group; leave out --share, or delete it first", group,
                            found->type_name())));
  }
  const bool warns = !found && !common.quiet;
  const auto others = warns ? log.admin().list_groups() : std::vector<std::string>();
  Result<std::vector<OffsetMove>> moves =
      report::reset_group(access_of(log, common), groups, found,
                          {group, partitions, target, options.execute, options.share});
  if (!moves.ok()) {
    return Error(moves.error().code(), escaped(moves.error().message()));
  }
  if (warns) {
    warn_of_new_group(options, others.ok() ? *others : std::vector<std::string>());
  }
  return moves;
}

Status reset(LogHandle& log, const CommonOptions& common, const GroupResetOptions& options) {
  WEIR_TRY_ASSIGN(const std::optional<report::OffsetTarget> target,
                  parse_offset_target(options.target));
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
                    report::partitions_of(log.admin(), topic, options.partitions));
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

int group_list(const CommonOptions& common, const GroupListOptions& options) {
  return with_log(common, Access::kRead,
                  [&](LogHandle& log) { return list(log, common, options); });
}
int group_describe(const CommonOptions& common, const GroupDescribeOptions& options) {
  return with_log(common, Access::kRead,
                  [&](LogHandle& log) { return describe(log, common, options); });
}
int group_delete(const CommonOptions& common, const std::string& group) {
  return with_log(common, Access::kWrite, [&](LogHandle& log) -> Status {
    WEIR_TRY(report::check_group_may_move(access_of(log, common), group));
    WEIR_TRY(remove(log.admin(), group));
    Output out;
    out.line(common.format == Format::kText ? fmt::format("Deleted group {}.", escaped(group))
                                            : group_line(group, {{"deleted", true}}));
    return {};
  });
}
int group_reset(const CommonOptions& common, const GroupResetOptions& options) {
  return with_log(common, options.execute ? Access::kWrite : Access::kRead,
                  [&](LogHandle& log) { return reset(log, common, options); });
}

}  // namespace weir::cli
