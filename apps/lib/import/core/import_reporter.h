#pragma once

#include <weir/import/import.h>
#include <weir/runtime/internal/job_record.h>

namespace weir::importing {

// Publishes the state of an import for the findings. A failure has no effect on the import.
//
// Threading: confined to the import's thread. It borrows its arguments.
class ImportReporter {
 public:
  using State = internal::JobRecord::State;

  ImportReporter(Backend& log, const ImportSource& source, const ImportOptions& options)
      : log_(log), source_(source), options_(options) {}

  // Publishes a new state or problem at once, and an unchanged one as a heartbeat.
  void report(State state, const std::string& error = {});

 private:
  Status publish();

  Backend& log_;
  const ImportSource& source_;
  const ImportOptions& options_;
  std::optional<internal::JobRecord> record_;
  MonotonicTime due_{};
  bool has_warned_ = false;
};

}  // namespace weir::importing
