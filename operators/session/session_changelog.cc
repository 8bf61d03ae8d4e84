#include "operators/session/session_changelog.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"
#include "operators/session/session_partition.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/key_placement.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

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
                   const TopicDescription& input)
      : log_(log),
        options_(options),
        input_{input, options.group, uncommitted_start(options.auto_offset_reset)},
        name_(changelog_of(options, input.name)),
        registry_(log, options.replication_factor) {}

  Status prepare() {
    WEIR_TRY(inspect());
    WEIR_TRY(partitions_ > 0 ? correct_changelog_settings(log_.admin(), name_) : Status());
    WEIR_TRY(registry_.load());
    const ChangelogEditor editor(log_, name_, ChangelogKind::kSessions);
    if (partitions_ > 0 && registry_.is_moving(name_)) {
      return editor.redistribute(input_.topic.partitions, registry_);
    }
    if (partitions_ >= input_.topic.partitions) {
      return {};
    }
    WEIR_TRY_ASSIGN(const bool has_state, has_live_entries(log_, name_));
    WEIR_TRY_ASSIGN(const std::string obstacle,
                    has_state ? move_obstacle(editor) : start_obstacle());
    if (!obstacle.empty() && !is_accepted_) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("group {0} would split the state of sessions, because partitions were added "
                      "to topic {1}: {2}. Nothing was changed. Copy the records in order to a new "
                      "topic and process that, or set SessionProcessorOptions::accepted_changes to "
                      "\"keep:{1}\" to let a session start with empty state in its new partition",
                      options_.group, input_.topic.name, obstacle));
    }
    if (partitions_ > 0) {
      WEIR_TRY(registry_.note_input({input_.topic.name, input_.topic.id, partitions_}));
    }
    if (!has_state || !obstacle.empty()) {
      return has_state ? keep_in_place() : resize();
    }
    if (const Result<GroupDescription> group = log_.admin().describe_group(options_.group);
        group.ok() && !group->members.empty()) {
      return must_restart();
    }
    return editor.redistribute(input_.topic.partitions, registry_);
  }

  Status check() {
    WEIR_TRY(inspect());
    if (partitions_ >= input_.topic.partitions) {
      return {};
    }
    WEIR_TRY_ASSIGN(const bool has_state, has_live_entries(log_, name_));
    if (!has_state) {
      return resize();
    }
    return is_accepted_ ? keep_in_place() : must_restart();
  }

 private:
  Status inspect() {
    WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                    AcceptedChanges::parse(options_.accepted_changes));
    if (!accepted.renamed.empty() || !accepted.repartitioned.empty()) {
      return Error(Errc::kInvalidConfig,
                   "SessionProcessorOptions::accepted_changes takes only keep:TOPIC and "
                   "discard:TOPIC entries");
    }
    is_accepted_ = accepted.kept.contains(input_.topic.name);
    WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(log_.admin(), name_));
    partitions_ = changelog ? changelog->partitions : 0;
    return {};
  }

  Status resize() {
    return ensure_state_topic(log_.admin(), name_, input_.topic.partitions,
                              options_.internal_durability, options_.replication_factor);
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

  Status must_restart() const {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("topic {} grew from {} to {} partitions, and the state of its sessions cannot "
                    "move while it is in use: stop every processor of group {}, then start again",
                    input_.topic.name, partitions_, input_.topic.partitions, options_.group));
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
    if (!options_.has_state) {
      return std::string();  // an empty quarantine cannot be split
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
  std::int32_t partitions_ = 0;  // of the changelog; 0 if it does not exist
  bool is_accepted_ = false;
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

Status prepare_session_changelog(Backend& log, const SessionProcessorOptions& options,
                                 const TopicDescription& input) {
  return has_store(options) ? SessionChangelog(log, options, input).prepare()
                            : check_no_quarantine(log, options, input.name);
}

Status check_session_changelog(Backend& log, const SessionProcessorOptions& options,
                               const TopicDescription& input) {
  return has_store(options) ? SessionChangelog(log, options, input).check() : Status();
}

}  // namespace weir::internal
