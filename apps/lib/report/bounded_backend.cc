#include "apps/lib/report/bounded_backend.h"

#include <fmt/format.h>

#include <utility>

namespace weir::report {
namespace {

class BoundedSource final : public RecordSource {
 public:
  BoundedSource(std::unique_ptr<RecordSource> source, const BoundedBackend& log)
      : source_(std::move(source)), log_(log) {}

  Status assign(std::vector<TopicPartition> partitions) override {
    return source_->assign(std::move(partitions));
  }
  Status seek(std::uint32_t assignment, Offset offset) override {
    return source_->seek(assignment, offset);
  }
  Offset position(std::uint32_t assignment) const override { return source_->position(assignment); }
  void pause(std::uint32_t assignment) override { source_->pause(assignment); }
  void resume(std::uint32_t assignment) override { source_->resume(assignment); }
  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    WEIR_TRY(log_.check());
    return source_->poll(timeout);
  }
  bool at_end(std::uint32_t assignment) const override { return source_->at_end(assignment); }
  void wakeup() override { source_->wakeup(); }

 private:
  std::unique_ptr<RecordSource> source_;
  const BoundedBackend& log_;
};

}  // namespace

BoundedBackend::BoundedBackend(Backend& log, Duration time_max, IsCancelled is_cancelled)
    : log_(log),
      time_max_(time_max),
      deadline_(system_clock().monotonic() + time_max),
      is_cancelled_(std::move(is_cancelled)) {}

Result<std::unique_ptr<RecordSource>> BoundedBackend::make_source(const SourceOptions& options) {
  WEIR_TRY_ASSIGN(auto source, log_.make_source(options));
  return std::unique_ptr<RecordSource>(std::make_unique<BoundedSource>(std::move(source), *this));
}

Result<std::unique_ptr<RecordSink>> BoundedBackend::make_sink(const SinkOptions& options) {
  SinkOptions bounded = options;
  bounded.block_max = bounded.delivery_timeout = std::chrono::seconds(10);
  return log_.make_sink(bounded);
}

Status BoundedBackend::check() const {
  if (is_cancelled_ && is_cancelled_()) {
    return Error(Errc::kClosed, "the program is stopping");
  }
  if (system_clock().monotonic() >= deadline_) {
    return Error(Errc::kTimedOut,
                 fmt::format("the topic was not read to its end within {} s; `weir dlq` has no "
                             "time limit",
                             std::chrono::ceil<std::chrono::seconds>(time_max_).count()));
  }
  return {};
}

bool BoundedBackend::has_interrupted(const Status& status) const {
  const Status own = check();
  return !status.ok() && !own.ok() && status.error().message() == own.error().message();
}

}  // namespace weir::report
