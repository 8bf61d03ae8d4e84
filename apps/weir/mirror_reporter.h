#pragma once

#include "apps/weir/topic_mirror.h"

#include <weir/runtime/internal/job_record.h>

#include <string>

namespace weir::cli {

// Tells `weir status` in the target log about a mirror that follows its topic
// (docs/internals/formats/job_records.md). A failure to do so does not stop the mirror.
// Threading: confined to its owner.
class MirrorReporter {
 public:
  using State = internal::JobRecord::State;

  // Publishes a new state at once, and the same state after the interval of a heartbeat.
  void report(const MirrorContext& context, const std::string& topic, State state,
              const std::string& error = {});

 private:
  internal::JobRecord record_;
  MonotonicTime due_{};
  bool has_warned_ = false;
};

}  // namespace weir::cli
