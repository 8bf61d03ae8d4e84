#include "operators/session/session_changelog.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"
#include "operators/session/session_partition.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/key_placement.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/session_claim.h>
#include <weir/runtime/internal/topic_growth.h>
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
        registry_(log, options.replication_factor),
        families_(input.partitions) {}

  Result<std::int32_t> prepare(std::int32_t given) {
    WEIR_TRY(inspect());
    const std::int32_t count = input_.topic.partitions;
    if (given > 0) {
      families_ = given;
    } else if (partitions_ == 0 && !is_split_) {
      WEIR_TRY_ASSIGN(families_, family_count(log_, input_.topic.name));
    } else if (partitions_ > 0 && count % partitions_ == 0 && !is_split_) {
      families_ = partitions_;
    }
    if (has_store(options_)) {
      WEIR_TRY(prepare_state(given));
    } else if (given == 0) {
      WEIR_TRY(prepare_order());
    }
    return families_;
  }

  Result<std::int32_t> refit(const FamilyLayout& layout) {
    WEIR_TRY(inspect());
    partitions_ = has_store(options_) ? partitions_ : layout.families;
    if (layout.has_children()) {
      return must_restart(layout.partitions);
    }
    if (partitions_ >= families_) {
      return families_;
    }
    if (!has_store(options_)) {
      return is_accepted_ ? Result<std::int32_t>(families_) : must_restart(layout.partitions);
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
                   "SessionProcessorOptions::accepted_changes takes only keep:TOPIC, split:TOPIC "
                   "and discard:TOPIC entries");
    }
    is_accepted_ = accepted.kept.contains(input_.topic.name);
    is_split_ = accepted.split.contains(input_.topic.name);
    if (!has_store(options_)) {
      WEIR_TRY_ASSIGN(partitions_,
                      recorded_families(log_.admin(), options_.group, input_.topic.name));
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
      return refusal("split the state of sessions", obstacle,
                     "let a session start with empty state in its new partition");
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

  // Without state, the families change once no unread record belongs to another one.
  Status prepare_order() {
    if (partitions_ == 0 || partitions_ >= families_) {
      return partitions_ == 0 || is_accepted_ ? Status() : check_not_rewound();
    }
    if (!is_accepted_) {
      WEIR_TRY_ASSIGN(const std::string obstacle, find_misplaced_key(log_, input_));
      if (!obstacle.empty()) {
        return refusal("lose the order of sessions", obstacle,
                       "let new records of a session overtake these");
      }
    }
    if (const Status stopped = check_stopped(); stopped.ok() || is_requested()) {
      WEIR_TRY(stopped.ok() ? record_families() : stopped);
    }
    if (registry_.load().ok()) {
      registry_.note_input({input_.topic.name, input_.topic.id, partitions_})
          .ignore("only a redrive needs it");
    }
    return {};
  }

  // The next processor may open before this one has joined. Sessions change their families, so all
  // tokens continue from the highest.
  Status record_families() const {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> all,
                    log_.admin().group_offsets(options_.group));
    std::vector<PartitionOffset> commits;
    std::vector<CommitMetadata> entries;
    std::int64_t generation = 0;
    for (const PartitionOffset& commit : all) {
      if (commit.first.topic == input_.topic.name && recorded_families(commit.second) > 0) {
        WEIR_TRY_ASSIGN(CommitMetadata metadata, decode_commit_metadata(commit.second.metadata));
        generation = std::max(generation, metadata.processors[kGenerationEntry]);
        commits.push_back(commit);
        entries.push_back(std::move(metadata));
      }
    }
    for (std::size_t i = 0; i < commits.size(); ++i) {
      entries[i].processors[kFamiliesEntry] = families_;
      entries[i].processors[kGenerationEntry] = generation;
      commits[i].second.metadata = encode_commit_metadata(entries[i]);
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log_.make_group(options_.group));
    return group->commit(commits);
  }

  // After a split, a family no longer waits for the partitions from which its keys came.
  Status check_not_rewound() const {
    const std::string& topic = input_.topic.name;
    WEIR_TRY_ASSIGN(const std::int32_t needed, family_count(log_, topic));
    if (needed >= families_) {
      return {};
    }
    WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                    resume_offsets(log_.admin(), options_.group, topic, input_.uncommitted));
    const auto finished = [&](PartitionId one) {
      return from.at(static_cast<std::size_t>(one.value()));
    };
    GrowthGate gate(log_, topic, {});
    for (std::int32_t lead = needed; lead < families_; ++lead) {
      WEIR_TRY_ASSIGN(const auto cuts, gate.pending(PartitionId(lead), finished, {}));
      if (!cuts.empty() && cuts.front().offset != kNoOffset) {
        return Error(
            Errc::kInvalidConfig,
            fmt::format(
                "group {0} would lose the order of sessions: it was split, and its offset in "
                "{1}-{2} is now before a growth of the topic. Start it anew with `weir group "
                "delete {0}`, or move that offset to at least {3}",
                options_.group, topic, cuts.front().parent.value(), cuts.front().offset.value()));
      }
    }
    return {};
  }

  // The group could also continue with the families that it has.
  bool is_requested() const {
    return partitions_ > 0 && input_.topic.partitions % partitions_ == 0;
  }

  Error refusal(std::string_view loss, const std::string& obstacle, std::string_view keep) const {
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
        fmt::format("group {0} would {1}, because partitions were added to topic {2}: {3}. "
                    "Nothing was changed. {4}, or set SessionProcessorOptions::accepted_changes "
                    "to \"keep:{2}\" to {5}",
                    options_.group, loss, topic, obstacle, remedy, keep)};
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
                                              const TopicDescription& input, std::int32_t given) {
  WEIR_TRY(has_store(options) ? Status() : check_no_quarantine(log, options, input.name));
  return SessionChangelog(log, options, input).prepare(given);
}

Result<std::int32_t> refit_session_families(Backend& log, const SessionProcessorOptions& options,
                                            const TopicDescription& input,
                                            const FamilyLayout& layout) {
  return SessionChangelog(log, options, input).refit(layout);
}

}  // namespace weir::internal
