#pragma once

namespace weir::log {

// The part of a RecordSink that otherwise continues after a record whose failure it has passed to
// SinkOptions::on_delivery.
class GaplessSink {
 public:
  virtual ~GaplessSink() = default;

  // From now on, the records behind a failed one fail too, until flush() has returned the error.
  virtual void stop_at_failure() = 0;
};

}  // namespace weir::log
