#include "apps/lib/report/group_reset.h"

#include <weir/operators/application_state.h>
#include <weir/operators/internal/session_offsets.h>
#include <weir/runtime/commit_metadata.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::report {
namespace {

std::string has_members(std::size_t count, const std::string& group) {
  return fmt::format("group {} has {} member{}", group, count, count == 1 ? "" : "s");
}

Result<ApplicationPlan> plan_of_group(const LogAccess& log, const ApplicationFolder& folder) {
  Result<ApplicationPlan> plan = read_application_plan(*log.backend, posix_file_system(), folder);
  if (!plan.ok() && plan.error().code() == Errc::kUnauthorized) {
    // An ordinary consumer has no permission for the plan topic, which may not even exist.
    plan = read_application_plan(posix_file_system(), folder);
  }
  return plan;
}

Status check_application(const LogAccess& log, const std::string& group) {
  const ApplicationFolder folder{log.state_directory, group};
  const Result<ApplicationPlan> plan = plan_of_group(log, folder);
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

// Offsets that have expired may be set even for an application with stores: it cannot start
// without them.
Status check_reset(const LogAccess& log, const GroupReset& reset) {
  WEIR_TRY_ASSIGN(const auto members, remote_members(log, reset.group));
  if (members) {
    return Error(Errc::kLocked, *members + "; stop its consumers before resetting their offsets");
  }
  WEIR_TRY_ASSIGN(const auto committed, log.admin().group_offsets(reset.group));
  const std::set<TopicPartition> moved(reset.partitions.begin(), reset.partitions.end());
  const bool replaces = std::ranges::any_of(
      committed, [&](const PartitionOffset& entry) { return moved.contains(entry.first); });
  return replaces ? check_application(log, reset.group) : Status();
}

Status respect_sessions(Backend& log, const std::string& group, std::vector<OffsetMove>& moves) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, log.admin().group_offsets(group));
  const std::map<TopicPartition, CommittedOffset> committed(offsets.begin(), offsets.end());
  std::set<std::string> replayed;
  for (OffsetMove& move : moves) {
    const auto current = committed.find(move.partition);
    if (current == committed.end()) {
      continue;
    }
    // Without metadata the offset is a tool's, and says nothing about the state.
    if (move.next < current->second.offset && !current->second.metadata.empty() &&
        replayed.insert(move.partition.topic).second) {
      WEIR_TRY(internal::check_sessions_may_replay(log, group, move.partition.topic));
    }
    WEIR_TRY_ASSIGN(move.metadata, internal::session_metadata_at(log, group, *current, move.next));
  }
  return {};
}

// An application with stores refuses offsets without metadata, as Kafka's tools set them.
void mark_as_chosen(const LogAccess& log, const std::string& group,
                    std::vector<OffsetMove>& moves) {
  const Result<ApplicationPlan> plan = plan_of_group(log, {log.state_directory, group});
  if (plan.ok() && !plan->stores.empty()) {
    for (OffsetMove& move : moves) {
      move.metadata = encode_commit_metadata({});
    }
  }
}

}  // namespace

Result<std::optional<std::string>> remote_members(const LogAccess& log, const std::string& group) {
  std::optional<std::string> members;
  if (log.embedded != nullptr) {
    return members;
  }
  const Result<GroupDescription> found = log.admin().describe_group(group);
  if (!found.ok() && found.error().code() != Errc::kNotFound) {
    return found.error();
  }
  if (found.ok() && !found->members.empty()) {
    members = fmt::format("{}, one on {}", has_members(found->members.size(), group),
                          found->members.front().host);
  } else if (found.ok() && found->state == "Unknown") {
    members = fmt::format("group {} has members with group.protocol=consumer", group);
  }
  return members;
}

Status check_group_may_move(const LogAccess& log, const std::string& group) {
  WEIR_TRY(check_application(log, group));
  const Result<std::vector<PartitionOffset>> committed = log.admin().group_offsets(group);
  if (!committed.ok()) {
    // The caller's own request reports a group that is missing, forbidden or of another type.
    return is_retriable(committed.error().code()) ? committed.status() : Status();
  }
  std::set<std::string> topics;
  for (const auto& [partition, offset] : *committed) {
    if (topics.insert(partition.topic).second) {
      WEIR_TRY(internal::check_sessions_may_replay(*log.backend, group, partition.topic));
    }
  }
  return {};
}

Status check_no_members(const GroupDescription& group) {
  if (group.members.empty()) {
    return {};
  }
  return Error(Errc::kLocked, has_members(group.members.size(), group.group_id) +
                                  "; stop its consumers before resetting their offsets");
}

Result<std::vector<OffsetMove>> reset_group(const LogAccess& log, GroupLookup& groups,
                                            const std::optional<FoundGroup>& found,
                                            const GroupReset& reset) {
  const std::string& group = reset.group;
  // The members in a directory that this process holds are gone, but their sessions still count.
  if (found && found->type) {
    WEIR_TRY(check_no_members(found->description));
  }
  if (found ? found->is_share() : reset.creates_share_group) {
    WEIR_TRY_ASSIGN(const auto current,
                    found ? groups.share_offsets(group) : std::vector<log::ShareGroupOffset>());
    WEIR_TRY_ASSIGN(std::vector<OffsetMove> moves,
                    plan_share_moves(log.admin(), current, reset.partitions, reset.target));
    WEIR_TRY(reset.execute ? groups.move_share_offsets(group, moves) : Status());
    return moves;
  }
  WEIR_TRY(check_reset(log, reset));
  WEIR_TRY_ASSIGN(std::vector<OffsetMove> moves,
                  plan_offset_moves(log.admin(), group, reset.partitions, reset.target));
  WEIR_TRY(respect_sessions(*log.backend, group, moves));
  if (reset.execute) {
    mark_as_chosen(log, group, moves);
    WEIR_TRY(commit_offset_moves(*log.backend, group, moves));
  }
  return moves;
}

}  // namespace weir::report
