#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/internal/key_tracer.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/internal/row_watch.h>

#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>

namespace weir::internal {

// Tells the KeyTracer what happens in one task or global table, and why.
//
// Bounds:    those of RowWatch. is_full() then asks for a commit.
// Threading: confined to the task.
class TaskTrace {
 public:
  // Borrows the plan, the tracer and the stores.
  TaskTrace(const TaskPlace& place, KeyTracer& tracer,
            std::span<state::KeyValueStore* const> stores);

  // Reports the changes since the last call. Call it between any two writes of a row.
  void observe();
  // Both observe first. The effects until end() have this cause. begin() returns what end() takes.
  TraceCause begin(TraceCause cause);
  void end(TraceCause outer);
  // The keys of the records that follow have this layout, which the plan owns.
  void set_key_layout(std::string_view layout) { key_layout_ = layout; }
  void dropped(DropReason reason, const Flow& flow, std::string_view name);
  // With the present cause. They are valid until the next call.
  HeadersView with_cause(HeadersView headers);
  bool is_full() const;
  void committed();

 private:
  struct Store {
    TracedRows rows;
    state::StoreKind kind;
    state::RowWatch watch;
  };

  const Plan& plan_;
  KeyTracer& tracer_;
  std::deque<Store> stores_;
  TraceCause cause_;
  std::string_view key_layout_;
  std::pair<std::string_view, std::string> last_drop_;  // of this cause: the operator and the key
  Headers headers_;
};

// The traces of a run's tasks. Threading: thread-safe.
class TaskTraces {
 public:
  explicit TaskTraces(std::shared_ptr<KeyTracer> tracer) : tracer_(std::move(tracer)) {}

  KeyTracer& tracer() { return *tracer_; }
  // `task` has its plan. Call remove() before it is destroyed.
  TaskTrace& add(const TaskContext& task, std::span<state::KeyValueStore* const> stores);
  void remove(const TaskContext& task);
  TaskTrace* find(const TaskContext& task);

 private:
  const std::shared_ptr<KeyTracer> tracer_;  // shared with whoever reads its result
  Mutex mutex_;
  std::map<const TaskContext*, TaskTrace> tasks_ WEIR_GUARDED_BY(mutex_);
};

// Null unless the run traces a key.
inline TaskTrace* trace_of(const TaskContext& task) {
  const Plan* const plan = task.place().plan;
  if (plan == nullptr || plan->traces == nullptr) [[likely]] {
    return nullptr;
  }
  return plan->traces->find(task);
}

inline void observe_changes(const TaskContext& task) {
  if (TaskTrace* const trace = trace_of(task)) {
    trace->observe();
  }
}

// While it exists, the task's changes and results have this cause.
class CauseScope {
 public:
  CauseScope(const TaskContext& task, TraceCause::Kind kind, Timestamp time)
      : trace_(trace_of(task)) {
    if (trace_ != nullptr) {
      begin(kind, time);
    }
  }
  // The record of `record`, or what has caused that one.
  CauseScope(const TaskContext& task, const RecordContext& record) : trace_(trace_of(task)) {
    if (trace_ != nullptr) {
      begin(task, record);
    }
  }
  ~CauseScope() {
    if (trace_ != nullptr) {
      end();
    }
  }
  CauseScope(const CauseScope&) = delete;
  CauseScope& operator=(const CauseScope&) = delete;

 private:
  void begin(TraceCause::Kind kind, Timestamp time);
  void begin(const TaskContext& task, const RecordContext& record);
  void end();

  TaskTrace* const trace_;
  std::optional<TraceCause> outer_;
};

}  // namespace weir::internal
