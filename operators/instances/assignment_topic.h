#pragma once

#include "operators/instances/assignment_record.h"

#include <weir/operators/app.h>
#include <weir/runtime/backend.h>

#include <memory>
#include <vector>

namespace weir::internal {

// One instance's reader and writer of the assignment topic.
//
// Errors:    those of the log. After any of them, open it again.
// Threading: confined to one thread, except wake().
class AssignmentTopic {
 public:
  // Creates the topic if it is missing. The reader starts at its end.
  static Result<std::unique_ptr<AssignmentTopic>> open(Backend& backend, const AppOptions& options);

  // The next offset to read.
  Offset position() const { return source_->position(0); }
  // Waits up to `timeout` for the first message.
  Result<std::vector<AssignmentMessage>> read(Duration timeout);
  void wake() { source_->wakeup(); }
  // Returns when the log has acknowledged it.
  Status write(const AssignmentMessage& message);

 private:
  std::unique_ptr<RecordSource> source_;
  std::unique_ptr<RecordSink> sink_;
  SinkTopic handle_ = 0;
};

}  // namespace weir::internal
