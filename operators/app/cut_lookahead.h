#pragma once

#include "operators/task/task.h"

#include <weir/runtime/backend.h>

#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

// Reads the keys that the tasks of a thread want for their CutGate, with a source of its own. It
// never waits for the log.
//
// Threading: confined to the thread. Bounds: CutGate::kLookaheadOffsetsMax for each task.
class CutLookahead {
 public:
  // Borrows the log.
  CutLookahead(Backend& log, SourceOptions options) : log_(log), options_(std::move(options)) {}

  // `tasks`: all that want keys. Warns about those that wait for long. Errors: the log's.
  Status step(std::span<Task* const> tasks, MonotonicTime now);
  // Call before a task is destroyed.
  void clear();

 private:
  struct Scan {
    Task* task = nullptr;
    CutGate::Cut cut;
    Offset next;
    Offset end;
    std::unique_ptr<KeysBelowCut> keys;
    MonotonicTime next_warning;

    bool is_done() const { return next >= end; }
  };

  Status begin(Task& task, MonotonicTime now);
  Status assign();
  Status read();

  Backend& log_;
  const SourceOptions options_;
  std::vector<Scan> scans_;  // by assignment index
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
