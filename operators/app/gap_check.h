#pragma once

#include "operators/app/input_note.h"
#include "operators/commit/state_directory.h"
#include "operators/plan/plan.h"
#include "operators/upgrade/migration_planner.h"

#include <weir/operators/internal/gaps.h>

#include <map>
#include <optional>
#include <string>

namespace weir::internal {

// Compares the input that an application's results need with the input that exists, before any task
// runs. It keeps the application's InputNote, which also remembers the gaps that were accepted.
//
// Threading: confined to one thread at a time. Borrows everything.
class GapCheck {
 public:
  GapCheck(const Plan& plan, const AppOptions& options, Backend& log, StateDirectory& directory,
           const Clock& clock)
      : plan_(plan), options_(options), log_(log), directory_(directory), clock_(clock) {}

  // Writes nothing but the offsets after an accepted gap. Requires: no store is open.
  // Errors: kOffsetOutOfRange (a gap), kInvalidConfig (the offsets are gone); the log's.
  Status check(const PlanRegistry& registry, const RecordedPlan& before, const RecordedPlan& next,
               const Migration& migration);
  // Call it after check(), before the plan is recorded. Without a note, a later start would take a
  // changelog that has yet to be created for a deleted one. Errors: the log's.
  Status ensure_note() { return stored_.empty() ? write() : Status(); }
  // Call it after check(), once the plan is recorded and its topics exist. Errors: the log's.
  Status record(const RecordedPlan& plan);

  enum class Urgency : std::uint8_t { kRoutine, kFinal };
  // Notes the partitions that have had their first commit. It asks the log only if `commits` show
  // one, and routinely at most every ten seconds. Errors: the log's.
  Status follow(const std::map<TopicPartition, Offset>& commits, Urgency urgency);

 private:
  // One group's view of one input.
  struct Reader {
    std::string group;
    TopicDescription topic;
    bool feeds_stores = false;   // of tasks
    bool has_positions = false;  // lanes whose state tells which input it includes
    std::vector<PartitionOffsets> offsets = {};
    std::vector<std::optional<CommittedOffset>> commits = {};
  };

  Result<std::vector<Reader>> readers_of(const RecordedPlan& plan) const;
  Status note_input(const Reader& reader);
  Status check_offsets_remain(const Reader& reader, InputNote::Input& input) const;
  Status check_partition(const Reader& reader, std::size_t index, InputNote::Partition& noted,
                         Gaps& gaps) const;
  Status check_tombstones(const Reader& reader, std::size_t index, const CommittedOffset& committed,
                          InputNote::Partition& noted, Gaps& gaps) const;
  Result<bool> is_changelog_lost(const RecordedPlan& before, const RecordedState& state) const;
  Status check_changelogs(const RecordedPlan& before, const RecordedPlan& next,
                          const Migration& migration, Gaps& gaps) const;
  void commit_accepted_gaps(const std::vector<Reader>& readers) const;
  Status write();

  const Plan& plan_;
  const AppOptions& options_;
  Backend& log_;
  StateDirectory& directory_;
  const Clock& clock_;
  InputNote note_;
  std::string stored_;  // the note in the log, as far as this instance knows
  bool has_started_ = false;
  bool is_unwritten_ = false;  // follow() has changed the note
  MonotonicTime next_follow_{};
};

}  // namespace weir::internal
