#pragma once

#include <weir/export/export.h>
#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace weir::exporting {

// Publishes the position and the state of an export as the offsets of a group, for display. A
// failure to publish is logged once and has no other effect. It borrows its arguments.
//
// Threading: its methods are called on the export's thread. It reaches the log on a thread of its
//            own, so that only the destructor waits for the log.
// Bounds:    only the latest position waits to be published.
class PositionPublisher {
 public:
  // Unless `reported` is null, it has the time of the last report after the destructor.
  PositionPublisher(Backend& log, const ExportDestination& destination,
                    const ExportOptions& options, Timestamp* reported);
  PositionPublisher(const PositionPublisher&) = delete;
  PositionPublisher& operator=(const PositionPublisher&) = delete;
  // Publishes the outcome.
  ~PositionPublisher();

  // `position` is committed in the destination, or is where a new export starts.
  void move_to(const ExportPosition& position);
  void pause(const Error& cause);
  void resume();
  void set_outcome(const Status& outcome);

 private:
  using Record = internal::JobRecord;
  struct Report {
    Record record = {};
    std::vector<Offset> offsets = {};  // empty until the destination has been opened
    bool is_last = false;
    bool is_superseded = false;  // another export has the destination, and publishes instead
  };

  void set_state(Record::State state, const std::string& error) WEIR_REQUIRES(mutex_);
  void run();
  // Returns after `most`, after `least` if something has changed, and at once at the end.
  Report await_report(Duration least, Duration most);
  Result<Backend*> connect();
  Status publish(Report report);

  Backend& log_;
  const ExportOptions& options_;
  const std::string group_;

  Mutex mutex_;
  CondVar changed_;
  Report latest_ WEIR_GUARDED_BY(mutex_);
  bool has_news_ WEIR_GUARDED_BY(mutex_) = false;

  // Of the publishing thread.
  Timestamp* const reported_;
  std::unique_ptr<Backend> own_log_;
  std::optional<std::vector<PartitionOffset>> earlier_;  // what the group had before this run
  bool has_published_ = false;
  bool has_tried_ = false;  // to commit

  std::thread thread_;
};

}  // namespace weir::exporting
