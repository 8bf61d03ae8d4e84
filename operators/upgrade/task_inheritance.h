#pragma once

#include "operators/commit/log_scan.h"
#include "operators/plan/recorded_plan.h"
#include "operators/task/input_progress.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/runtime/commit_metadata.h>

#include <cstdint>
#include <string>
#include <vector>

namespace weir::internal {

// The tasks that read `from` pass their keys to other tasks, which read `to`.
struct Succession {
  std::vector<std::string> from;
  std::vector<std::string> to;
  std::int32_t families = 1;  // a key keeps the number of its task modulo this
  std::string from_group;
  std::string to_group;
};

// A store that has a new name. `sources` are the topics that its tasks now read.
struct StoreRename {
  std::string from;
  std::string to;
  std::vector<std::string> sources;
};

// Operators keep their times in the committed offsets, under the names of their stores. This copies
// them to the new name, so that closed windows stay closed. It can be repeated.
// Requires: the group has no members.
Status rename_operator_times(Backend& log, const std::string& group, const StoreRename& rename);

// Gives the successors of tasks what their committed offsets hold. Each gets the latest times of the
// tasks that its keys come from, so that closed windows stay closed, and an offset in each partition
// that is new. Lanes get the highest fencing generation instead of times. Both steps can be repeated.
//
// Threading: confined to one thread. Borrows everything.
class TaskInheritance {
 public:
  TaskInheritance(Backend& log, const RecordedPlan& before, const RecordedPlan& after,
                  const Succession& succession)
      : log_(log), before_(before), after_(after), succession_(succession) {}

  // Reads the times of the previous tasks.
  Status collect();
  // Adds what an interrupted migration has saved, and saves the result. Call it before a topic is
  // deleted together with the offsets that hold the times.
  Status save(PlanRegistry& registry);
  // Requires: the topics exist, and their groups have no members.
  Status commit(UncommittedStart uncommitted) const;

 private:
  struct Times {
    CommitMetadata metadata;
    InputProgress progress;
    bool has_crashed = false;

    void add(const CommittedOffset& committed);
    void add_generation(const CommittedOffset& committed);
    void pass_to(CommittedOffset& committed, bool is_repartition) const;
  };

  Status commit_topic(const std::string& group, const std::string& topic,
                      UncommittedStart uncommitted) const;

  Backend& log_;
  const RecordedPlan& before_;
  const RecordedPlan& after_;
  const Succession& succession_;
  std::vector<Times> times_;  // by family
};

}  // namespace weir::internal
