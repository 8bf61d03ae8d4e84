#pragma once

#include "operators/task/operator_times.h"
#include "operators/task/stamper.h"
#include "operators/task/store_bounds.h"

#include <weir/operators/internal/flow.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

// Splits a large release of withheld results into several commits
// (docs/adr/0045-releases-in-pieces.md). Everything here is confined to the task.

namespace weir::internal {

class ReleasePauses;

// The results that an operator releases between two commits.
class Piece {
 public:
  explicit Piece(ReleasePauses& task) : task_(task) { restart(); }
  void restart();
  // Call before each result. Returns whether the task needs a commit first: a store is full, the
  // task has worked too long, or an operator downstream has paused.
  bool is_over();

 private:
  ReleasePauses& task_;
  std::size_t results_ = 0;
  std::uint64_t pauses_before_ = 0;
};

// The release of one operator. The operator has already advanced its time when it pauses, and goes
// on with the record that caused the release. The task resumes the release before its next record.
//
// Until then, other results of that record and the flush of a cache can still reach the operator.
// It must call finish() before it emits anything else or changes a row that is due.
class Release {
 public:
  // Continues at the cursor that was passed to pause(). The views are valid during the call.
  using Resume = std::function<void(ByteView cursor, Flow& cause)>;

  Release(ReleasePauses& task, std::string_view name, Resume resume)
      : task_(task), name_(name), resume_(std::move(resume)), piece_(task) {}

  // Call before the first result, also in Resume.
  void begin() {
    piece_.restart();
    is_too_large_ = false;
  }
  // Call before each result. If it returns true, call pause().
  bool should_pause() { return piece_.is_over() && may_pause(); }
  // Call before the results of each row. The rows that are due together come in the order of `rank`
  // and `key`, in which the readers of a repartition topic merge those of all tasks.
  void begin_row(ByteView key, std::uint64_t rank = 0);
  // Returns false if the arguments do not fit into the commit; the release must then continue.
  [[nodiscard]] bool pause(const Flow& cause, ByteView cursor = {});
  bool is_paused() const { return !saved_.empty(); }
  // Requires: is_paused().
  ByteView cursor() const;
  // Releases the rest now, whatever memory that takes. Has no effect unless it is paused.
  void finish() {
    if (is_paused()) [[unlikely]] {
      is_finishing_ = true;
      resume();
      is_finishing_ = false;
    }
  }

 private:
  friend class ReleasePauses;

  bool may_pause() const;
  void resume();

  ReleasePauses& task_;
  std::string name_;
  std::size_t number_ = 0;  // among those of the task
  Resume resume_;
  Piece piece_;
  std::vector<NodeId> nodes_;
  std::string saved_;  // the encoded cursor and cause
  bool pauses_in_records_ = true;
  bool is_finishing_ = false;
  bool is_too_large_ = false;
};

// The releases of a task. Those that are paused are committed with its offsets.
class ReleasePauses {
 public:
  // Borrows the references.
  ReleasePauses(TaskContext& context, StoreBounds& bounds, OperatorTimes& times)
      : context_(context), bounds_(bounds), times_(times) {}

  enum class Cause : std::uint8_t {
    kAny,
    kTimeOnly,  // the operator cannot process a record before its release is complete
  };
  // Call when the node is made. Nodes that use the same name share a release and the first
  // `resume`. Derive the name from a store.
  Release& declare(const NodeSlot& slot, std::string_view name, Release::Resume resume,
                   Cause cause = Cause::kAny);
  // For a task that writes ordered topics. Borrows `stamper`.
  void set_stamper(Stamper& stamper) { stamper_ = &stamper; }

  // What the task was doing when a release paused.
  struct Activity {
    bool is_closing = false;                // in finish_input()
    std::uint32_t next_entry = UINT32_MAX;  // where ReleaseSchedule continues
  };
  Activity& activity() { return activity_; }

  // Call after the times were restored and before Node::init().
  // Errors: kInvalidConfig if the topology lacks the paused operator, kCorrupt.
  Status load();
  // Call before each commit.
  void save();

  bool any() const { return paused_ > 0; }
  // Also if only the schedule has yet to continue, because the release was finished early.
  bool is_pending() const { return any() || activity_.next_entry != UINT32_MAX; }
  // Continues the releases, downstream first, until one pauses again. Runs user code.
  void resume();
  // Completes them in the current commit. Runs user code.
  void finish();
  // No release may pause from now on.
  void forbid() { is_forbidden_ = true; }
  bool is_forbidden() const { return is_forbidden_; }

  // Runs `body`, in which the task itself advances the node, so that no record is under way.
  template <class Body>
  void drive(NodeId node, Body&& body) {
    driven_ = node;
    body();
    driven_ = kNoNode;
  }

 private:
  friend class Piece;
  friend class Release;
  static constexpr NodeId kNoNode = UINT32_MAX;

  std::string encode() const;

  TaskContext& context_;
  StoreBounds& bounds_;
  OperatorTimes& times_;
  Stamper* stamper_ = nullptr;
  std::deque<Release> releases_;  // parents first
  std::size_t paused_ = 0;
  std::uint64_t pauses_total_ = 0;
  Activity activity_;
  Place place_;  // of the paused results
  NodeId driven_ = kNoNode;
  bool is_forbidden_ = false;
};

inline void Piece::restart() {
  results_ = 0;
  pauses_before_ = task_.pauses_total_;
}

inline ReleasePauses& release_pauses_of(Wiring& wiring) {
  return dynamic_cast<TaskWiring&>(wiring).release_pauses();
}

}  // namespace weir::internal
