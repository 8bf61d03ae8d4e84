#pragma once

#include "apps/lib/report/merged_reader.h"

#include <weir/runtime/backend.h>

#include <memory>
#include <string>

namespace weir::report {

// A log whose sources stop at a deadline, for functions that would otherwise read to the end however
// long that takes. Their poll() then fails with kTimedOut, or with kClosed after a cancellation.
// Threading: confined to its owner, together with its sources.
class BoundedBackend final : public Backend {
 public:
  // `log` outlives it.
  BoundedBackend(Backend& log, Duration time_max, IsCancelled is_cancelled);

  Admin& admin() override { return log_.admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  // A sink gives up a record after ten seconds.
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override {
    return log_.make_group(group_id);
  }
  bool is_shared() const override { return log_.is_shared(); }

  // Fails from the deadline or the cancellation on.
  Status check() const;
  // Whether `status` is the error of check().
  bool has_interrupted(const Status& status) const;

 private:
  Backend& log_;
  Duration time_max_;
  MonotonicTime deadline_;
  IsCancelled is_cancelled_;
};

}  // namespace weir::report
