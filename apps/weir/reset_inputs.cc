#include "apps/weir/reset_inputs.h"

#include <weir/operators/internal/gaps.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

using report::OffsetMove;
using report::OffsetTarget;

// The plan of an earlier version does not tell, so all state may depend on the input.
InputUse use_of_input(const ApplicationPlan& plan, const std::string& topic) {
  if (const auto found = plan.input_uses.find(topic); found != plan.input_uses.end()) {
    return found->second;
  }
  InputUse use;
  for (const ApplicationPlan::Store& store : plan.stores) {
    use.states.insert(store.name);
  }
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    if (!lanes.state_serde.empty()) {
      use.states.insert(lanes.name);
    }
  }
  return use;
}

std::string dependents_text(const InputUse& use) {
  const std::string states = fmt::format("the state of {}", fmt::join(use.states, ", "));
  const std::string outputs = fmt::format("the results in {}", fmt::join(use.outputs, ", "));
  if (use.states.empty() || use.outputs.empty()) {
    return use.states.empty() ? outputs : states;
  }
  return states + " and " + outputs;
}

// Why the application will not read all records that the topic ever had; empty if it will.
std::string omission_in(Admin& admin, const std::string& topic, const InputUse& use,
                        const std::vector<OffsetMove>& moves) {
  Result<TopicDescription> description = admin.describe_topic(topic);
  const std::string policy = description.ok() ? description->config["cleanup.policy"] : "";
  const auto later = std::ranges::find_if(moves, [&](const OffsetMove& move) {
    return move.partition.topic == topic && move.next > Offset(0);
  });
  if (later == moves.end() || (use.is_table && policy == "compact")) {
    return !use.is_table && policy.find("compact") != std::string::npos
               ? fmt::format("compaction may have removed records of {}", topic)
               : "";
  }
  const Result<PartitionOffsets> offsets = admin.offsets(later->partition);
  const bool is_removed = offsets.ok() && offsets->log_start == later->next;
  return fmt::format("the records of {} before offset {} {}", later->partition.to_string(),
                     later->next.value(), is_removed ? "have been removed" : "are skipped");
}

}  // namespace

Result<std::vector<OffsetMove>> plan_input_moves(Admin& admin, const ApplicationPlan& plan,
                                                 const ApplicationPlan::Lanes* reader,
                                                 const OffsetTarget& target) {
  std::vector<OffsetMove> moves;
  for (const std::string& topic : plan.inputs_of(reader)) {
    const Result<std::vector<TopicPartition>> partitions = report::partitions_of(admin, topic);
    if (!partitions.ok() && partitions.error().code() == Errc::kUnknownTopic) {
      continue;
    }
    WEIR_TRY(partitions.status());
    WEIR_TRY_ASSIGN(const std::vector<OffsetMove> own,
                    report::plan_offset_moves(
                        admin, reader == nullptr ? plan.application_id : reader->group, *partitions,
                        use_of_input(plan, topic).is_table ? OffsetTarget() : target));
    moves.insert(moves.end(), own.begin(), own.end());
  }
  return moves;
}

Status check_inputs_remain(Backend& log, const ApplicationPlan& plan, const OffsetTarget& target,
                           const std::vector<OffsetMove>& moves) {
  const bool may_want_deleted =
      target.kind == OffsetTarget::Kind::kEarliest || target.kind == OffsetTarget::Kind::kTime;
  WEIR_TRY_ASSIGN(const auto firsts, internal::read_first_offsets(log, plan.application_id));
  for (const OffsetMove& move : moves) {
    const InputUse use = use_of_input(plan, move.partition.topic);
    if (move.next == Offset(0) || (use.states.empty() && use.outputs.empty()) ||
        !(may_want_deleted || use.is_table)) {
      continue;
    }
    WEIR_TRY_ASSIGN(TopicDescription topic, log.admin().describe_topic(move.partition.topic));
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(move.partition));
    const auto first = firsts.find(move.partition);
    const std::string deleted = internal::deleted_offsets(
        move.partition, first == firsts.end() ? Offset(0) : first->second, offsets.log_start);
    if (!deleted.empty() && move.next <= offsets.log_start &&
        !(use.is_table && topic.config["cleanup.policy"] == "compact")) {
      return Error(Errc::kOffsetOutOfRange,
                   fmt::format("{}, so {} cannot be computed again; to reset without them, add "
                               "--accept-loss",
                               deleted, dependents_text(use)));
    }
  }
  return {};
}

std::vector<std::string> remarks_on_inputs(Admin& admin, const ApplicationPlan& plan,
                                           const OffsetTarget& target,
                                           const std::vector<OffsetMove>& moves) {
  const bool is_to_time = target.kind == OffsetTarget::Kind::kTime;
  const bool is_later = target.kind != OffsetTarget::Kind::kEarliest;
  std::vector<std::string> remarks;
  if (is_to_time) {
    remarks.emplace_back(
        "note: --to-time compares the timestamps that the records have in the log");
  }
  if (is_later && plan.input_uses.empty()) {
    remarks.emplace_back(
        "warning: an earlier version recorded this application, so its tables are not read from "
        "their start; to change that, run it once with this version first");
  }
  for (const std::string& topic : plan.input_topics) {
    const InputUse use = use_of_input(plan, topic);
    if (use.is_table && is_later) {
      remarks.push_back(
          fmt::format("note: topic {} is a table, and is read from its start", topic));
    } else if (use.has_payload_time && is_to_time) {
      remarks.push_back(
          fmt::format("warning: the event times of topic {} are in its payloads, and can differ "
                      "from those timestamps, which --load sets to the time of loading; to select "
                      "results by event time, run the program with --replay --from-time",
                      topic));
    }
    const std::string omission =
        use.states.empty() && use.outputs.empty() ? "" : omission_in(admin, topic, use, moves);
    if (!omission.empty()) {
      remarks.push_back(
          fmt::format("warning: {}, so {} will be incomplete", omission, dependents_text(use)));
    }
  }
  return remarks;
}

}  // namespace weir::cli
