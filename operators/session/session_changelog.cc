#include "operators/session/session_changelog.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"
#include "operators/session/session_partition.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/key_placement.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

Result<bool> has_quarantined_sessions(Backend& log, const std::string& changelog) {
  const std::string active = quarantine_prefix(QuarantineKeyKind::kActive);
  const auto is_other = [&](PartitionId /*partition*/, const RecordView& entry) -> Result<bool> {
    return !entry.key.view_or_empty().starts_with(active);
  };
  WEIR_TRY_ASSIGN(const bool has_none, scan_live_entries(log, changelog, is_other));
  return !has_none;
}

class SessionChangelog {
 public:
  SessionChangelog(Backend& log, const SessionProcessorOptions& options,
                   const TopicDescription& input, const std::string& plans_owner)
      : log_(log),
        options_(options),
        input_{input, options.group, uncommitted_start(options.auto_offset_reset)},
        name_(changelog_of(options, input.name)),
        registry_(log, plans_owner, options.replication_factor),
        families_(input.partitions) {}

  Result<std::int32_t> prepare(std::int32_t given) {
    WEIR_TRY(inspect());
    if (!has_store(options_)) {
      return given > 0 ? Result<std::int32_t>(given) : find_grown_from();
    }
    const std::int32_t count = input_.topic.partitions;
    if (given > 0) {
      families_ = given;
    } else if (partitions_ == 0 && !is_split_) {
      WEIR_TRY_ASSIGN(families_, family_count(log_, input_.topic.name));
    } else if (partitions_ > 0 && count % partitions_ == 0 && !is_split_) {
      families_ = partitions_;
    }
    WEIR_TRY(prepare_state(given));
    return families_;
  }

  Result<std::int32_t> refit(const FamilyLayout& layout) {
    WEIR_TRY(inspect());
    if (!has_store(options_)) {
      return give_up_order(layout.grown_from, layout.partitions);
    }
    if (layout.has_children()) {
      return must_restart(layout.partitions);
    }
    if (partitions_ >= families_) {
      return families_;
    }
    WEIR_TRY_ASSIGN(const bool has_state, has_live_entries(log_, name_));
    if (has_state && !is_accepted_) {
      return must_restart(layout.partitions);
    }
    WEIR_TRY(has_state ? keep_in_place() : resize());
    return families_;
  }

 private:
  Status inspect() {
    WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                    AcceptedChanges::parse(options_.accepted_changes));
    if (!accepted.renamed.empty() || !accepted.repartitioned.empty() || !accepted.keyed.empty()) {
      return Error(Errc::kInvalidConfig,
                   "SessionProcessorOptions::accepted_changes takes only keep:TOPIC, split:TOPIC, "
                   "loss:TOPIC and discard:TOPIC entries");
    }
    is_accepted_ = accepted.kept.contains(input_.topic.name);
    is_split_ = accepted.split.contains(input_.topic.name);
    if (!has_store(options_)) {
      return {};
    }
    WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(log_.admin(), name_));
    partitions_ = changelog ? changelog->partitions : 0;
    return {};
  }

  Status prepare_state(std::int32_t given) {
    WEIR_TRY(partitions_ > 0 ? correct_changelog_settings(log_.admin(), name_) : Status());
    WEIR_TRY(registry_.load());
    const ChangelogEditor editor(log_, name_, ChangelogKind::kSessions);
    if (partitions_ > 0 && registry_.is_moving(name_)) {
      families_ = given > 0 ? given : input_.topic.partitions;
      return editor.redistribute(families_, registry_);
    }
    if (partitions_ >= families_) {
      return {};
    }
    WEIR_TRY_ASSIGN(const bool has_state, has_live_entries(log_, name_));
    WEIR_TRY_ASSIGN(const std::string obstacle,
                    has_state ? move_obstacle(editor) : start_obstacle());
    if (!obstacle.empty() && !is_accepted_) {
      return refusal(obstacle);
    }
    const bool moves = has_state && obstacle.empty();
    WEIR_TRY(moves || is_requested() ? check_stopped() : Status());
    if (partitions_ > 0) {
      WEIR_TRY(registry_.note_input({input_.topic.name, input_.topic.id, partitions_}));
    }
    if (moves) {
      return editor.redistribute(families_, registry_);
    }
    return has_state ? keep_in_place() : resize();
  }

  // Without state: FamilyLayout::grown_from.
  Result<std::int32_t> find_grown_from() {
    const TopicDescription& topic = input_.topic;
    WEIR_TRY_ASSIGN(const RecordedLayout recorded,
                    recorded_layout(log_.admin(), options_.group, topic.name));
    if (recorded.families > topic.partitions) {
      return topic.partitions;  // it was recreated
    }
    if (recorded.families > 0) {
      return topic.partitions % recorded.families == 0
                 ? recorded.grown_from
                 : give_up_order(recorded.grown_from, recorded.families);
    }
    if (recorded.has_commits || input_.uncommitted != UncommittedStart::kLatest) {
      return family_count(log_, topic.name);
    }
    WEIR_TRY_ASSIGN(const GrownTopic grown, describe_growth(log_, topic.name));
    return grown.growth.is_in_progress() ? grown.growth.steps.back().from : topic.partitions;
  }

  // Keys have moved between any two partitions, so no wait could keep their order.
  std::int32_t give_up_order(std::int32_t grown_from, std::int32_t before) {
    const TopicDescription& topic = input_.topic;
    if (!is_accepted_) {
      WEIR_WARN(
          "a topic grew by no multiple, so new records of a session can overtake those that were "
          "unfinished; add partitions with `weir topic grow` to keep the order group={} topic={} "
          "from={} to={}",
          options_.group, topic.name, before, topic.partitions);
    }
    if (registry_.load().ok()) {
      registry_.note_input({topic.name, topic.id, grown_from}).ignore("only a redrive needs it");
    }
    return topic.partitions;
  }

  // The group could also continue with the families that it has.
  bool is_requested() const {
    return partitions_ > 0 && input_.topic.partitions % partitions_ == 0;
  }

  Error refusal(const std::string& obstacle) const {
    const std::string& topic = input_.topic.name;
    const std::string remedy =
        is_split_ && is_requested()
            ? fmt::format(
                  "Run it without \"split:{}\", which keeps every session's order and state, and "
                  "try again when it has caught up",
                  topic)
            : "Copy the records in order to a new topic and process that";
    return {
        Errc::kInvalidConfig,
        fmt::format("group {0} would split the state of sessions, because partitions were added "
                    "to topic {1}: {2}. Nothing was changed. {3}, or set "
                    "SessionProcessorOptions::accepted_changes to \"keep:{1}\" to let a session "
                    "start with empty state in its new partition",
                    options_.group, topic, obstacle, remedy)};
  }

  Status check_stopped() const {
    const Result<GroupDescription> group = log_.admin().describe_group(options_.group);
    return group.ok() && !group->members.empty() ? must_restart(partitions_) : Status();
  }

  Status resize() {
    return ensure_state_topic(log_.admin(), name_, families_, options_.internal_durability,
                              options_.replication_factor);
  }

  Status keep_in_place() {
    if (has_quarantine(options_)) {
      WEIR_TRY_ASSIGN(const bool has_any, has_quarantined_sessions(log_, name_));
      if (has_any) {
        WEIR_WARN(
            "group {0} has quarantined sessions, and keep:{1} leaves each quarantine in its "
            "partition: a session that moves continues before its held records",
            options_.group, input_.topic.name);
      }
    }
    return resize();
  }

  Error must_restart(std::int32_t before) const {
    return {Errc::kInvalidConfig,
            fmt::format(
                "topic {} grew from {} to {} partitions, and its sessions cannot move while "
                "they are in use: stop every processor of group {}, then start again. {}",
                input_.topic.name, before, input_.topic.partitions, options_.group,
                is_requested() ? "Without a split: entry in accepted_changes, they need not move"
                               : "Growth to a multiple needs no restart")};
  }

  Result<std::string> move_obstacle(const ChangelogEditor& editor) const {
    if (options_.extractor) {
      return std::string("an extractor chooses the sessions, so their new partitions are unknown");
    }
    WEIR_TRY_ASSIGN(std::string found, find_misplaced_key(log_, input_));
    if (!found.empty()) {
      return found;
    }
    return editor.placement_obstacle(partitions_);
  }

  // The changelog of any group that reads the input shows how many partitions the input had. Its
  // name alone is ambiguous, because both groups and topics may contain hyphens.
  Result<bool> has_smaller_changelog() const {
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, log_.admin().list_topics());
    const std::string suffix = name_.substr(options_.group.size());
    const auto is_input = [this](const PartitionOffset& commit) {
      return commit.first.topic == input_.topic.name;
    };
    for (const TopicDescription& topic : topics) {
      if (topic.name == suffix || !topic.name.ends_with(suffix) ||
          topic.partitions >= input_.topic.partitions) {
        continue;
      }
      const std::string group = topic.name.substr(0, topic.name.size() - suffix.size());
      WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits,
                      log_.admin().group_offsets(group));
      if (std::ranges::any_of(commits, is_input)) {
        return true;
      }
    }
    return false;
  }

  Result<std::string> start_obstacle() const {
    // An empty quarantine cannot be split, and families keep the keys of a growth together.
    if (!options_.has_state || families_ < input_.topic.partitions) {
      return std::string();
    }
    WEIR_TRY_ASSIGN(const bool was_smaller, has_smaller_changelog());
    if (was_smaller || registry_.has_grown(input_.topic)) {
      return find_misplaced_key(log_, input_);
    }
    return std::string();
  }

  Backend& log_;
  const SessionProcessorOptions& options_;
  UnreadInput input_;
  std::string name_;
  PlanRegistry registry_;
  std::int32_t families_;        // from now on
  std::int32_t partitions_ = 0;  // the families so far; 0 for a new group
  bool is_accepted_ = false;
  bool is_split_ = false;
};

// A processor without a store would let quarantined sessions continue out of order.
Status check_no_quarantine(Backend& log, const SessionProcessorOptions& options,
                           const std::string& input) {
  const std::string changelog = changelog_of(options, input);
  // Any error: such a processor need not be authorized for the topic.
  if (!log.admin().describe_topic(changelog).ok()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const bool has_any, has_quarantined_sessions(log, changelog));
  if (!has_any) {
    return {};
  }
  return Error(
      Errc::kInvalidConfig,
      fmt::format("group {} has quarantined sessions in {}, which would continue out of "
                  "order: keep session.on.exhausted=quarantine until `weir dlq redrive` or "
                  "`weir dlq discard` has released them, or delete that topic",
                  options.group, changelog));
}

}  // namespace

Result<std::int32_t> prepare_session_families(Backend& log, const SessionProcessorOptions& options,
                                              const TopicDescription& input,
                                              const SessionHost& host) {
  WEIR_TRY(has_store(options) ? Status() : check_no_quarantine(log, options, input.name));
  return SessionChangelog(log, options, input, plans_owner_of(options, host))
      .prepare(host.families);
}

Result<std::int32_t> refit_session_families(Backend& log, const SessionProcessorOptions& options,
                                            const TopicDescription& input,
                                            const FamilyLayout& layout) {
  return SessionChangelog(log, options, input, options.group).refit(layout);
}

}  // namespace weir::internal
