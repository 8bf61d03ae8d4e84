#include "apps/lib/export/core/position_publisher.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::exporting {

PositionPublisher::PositionPublisher(Backend& log, const ExportDestination& destination,
                                     const ExportOptions& options, Timestamp* reported)
    : log_(log),
      options_(options),
      group_(internal::export_group(options.topic, destination.location(options.topic))),
      latest_{.record =
                  {
                      .is_continuous = options.follow,
                      .since = system_clock().now(),
                      .interval_ms = destination.commit_interval() / std::chrono::milliseconds(1),
                      .location = destination.location(options.topic),
                  }},
      reported_(reported) {
  if (options.publishes_position) {
    thread_ = std::thread([this] { run(); });
  }
}

PositionPublisher::~PositionPublisher() {
  {
    const MutexLock lock(mutex_);
    latest_.is_last = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

void PositionPublisher::move_to(const ExportPosition& position) {
  const MutexLock lock(mutex_);
  if (!std::ranges::equal(latest_.offsets, position.partitions, {}, {},
                          &ExportPosition::Partition::next)) {
    latest_.offsets.resize(position.partitions.size());
    std::ranges::transform(position.partitions, latest_.offsets.begin(),
                           &ExportPosition::Partition::next);
    if (!std::exchange(has_news_, true)) {
      changed_.notify_all();
    }
  }
}

void PositionPublisher::pause(const Error& cause) {
  const MutexLock lock(mutex_);
  set_state(Record::State::kPaused, cause.message());
}

void PositionPublisher::resume() {
  const MutexLock lock(mutex_);
  set_state(Record::State::kRunning, "");
}

void PositionPublisher::set_outcome(const Status& outcome) {
  const MutexLock lock(mutex_);
  latest_.is_last = true;
  if (outcome.ok()) {
    set_state(Record::State::kStopped, "");
    return;
  }
  const Errc code = outcome.error().code();
  latest_.is_superseded = code == Errc::kLocked || code == Errc::kFenced;
  set_state(Record::State::kFailed, outcome.error().message());
}

void PositionPublisher::set_state(Record::State state, const std::string& error) {
  if (std::exchange(latest_.record.state, state) != state) {
    latest_.record.since = system_clock().now();
  }
  latest_.record.error = error;
  has_news_ = true;
  changed_.notify_all();
}

PositionPublisher::Report PositionPublisher::await_report(Duration least, Duration most) {
  const MonotonicTime began = system_clock().monotonic();
  const MutexLock lock(mutex_);
  while (!latest_.is_last) {
    const Duration left = began + (has_news_ ? least : most) - system_clock().monotonic();
    if (left <= Duration::zero()) {
      break;
    }
    changed_.wait_for(mutex_, left);
  }
  has_news_ = false;
  return latest_;
}

void PositionPublisher::run() {
  constexpr Duration kHeartbeat = std::chrono::milliseconds(Record::kHeartbeatMs);
  constexpr Duration kSpacing = std::chrono::milliseconds(500);
  // A short export leaves no trace, and one that fails again at once does not look repaired.
  Duration least = options_.follow ? kSpacing : kHeartbeat;
  for (bool has_warned = false;;) {
    const Report report = await_report(least, kHeartbeat);
    const Status published = report.is_superseded ? Status() : publish(report);
    least = published.ok() ? kSpacing : kHeartbeat;
    if (!published.ok()) {
      own_log_.reset();
    }
    // The export itself reports an outage, and a log that is only read has nobody to tell.
    const bool is_outage = !published.ok() && (is_retriable(published.error().code()) ||
                                               published.error().code() == Errc::kClosed);
    if (!published.ok() && !is_outage && published.error().code() != Errc::kReadOnly &&
        (options_.follow || has_tried_) && !std::exchange(has_warned, true)) {
      WEIR_WARN(
          "the export of {} cannot publish its position, so monitoring does not cover it: {}; it "
          "needs the Read permission on group {}",
          options_.topic, published.error().message(), group_);
    }
    const MutexLock lock(mutex_);
    // The end of the export waits for at most one request that times out.
    if (report.is_last || (is_outage && latest_.is_last)) {
      return;
    }
  }
}

Result<Backend*> PositionPublisher::connect() {
  if (!options_.open_publishing_log) {
    return &log_;
  }
  if (own_log_ == nullptr) {
    WEIR_TRY_ASSIGN(own_log_, options_.open_publishing_log());
  }
  return own_log_.get();
}

Status PositionPublisher::publish(Report report) {
  WEIR_TRY_ASSIGN(Backend* const log, connect());
  if (!earlier_) {
    WEIR_TRY_ASSIGN(earlier_, log->admin().group_offsets(group_));
  }
  Record& record = report.record;
  record.time = system_clock().now();
  if (const auto before =
          earlier_->empty() ? std::nullopt : Record::decode(earlier_->front().second.metadata)) {
    // A single run, for example to pass a bad record, does not replace an export that follows.
    record.is_continuous = record.is_continuous || before->is_continuous;
    if (!has_published_ && before->state == Record::State::kFailed &&
        record.state == before->state) {
      record.since = before->since;
    }
  }
  const bool is_finished = record.state == Record::State::kStopped && !record.is_continuous;
  record.state = is_finished ? Record::State::kFinished : record.state;

  std::vector<PartitionOffset> offsets;
  for (const Offset next : report.offsets) {
    const PartitionId partition(static_cast<std::int32_t>(offsets.size()));
    offsets.push_back({{options_.topic, partition}, {next, kNoLeaderEpoch, ""}});
  }
  if (offsets.empty()) {
    offsets = *earlier_;
  }
  if (offsets.empty() || (is_finished && !has_tried_ && earlier_->empty())) {
    return {};
  }
  offsets.front().second.metadata = record.encode();
  has_tried_ = true;
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log->make_group(group_));
  WEIR_TRY(group->commit(offsets));
  has_published_ = true;
  if (reported_ != nullptr) {
    *reported_ = record.time;
  }
  if (is_finished) {
    log->admin().delete_group(group_).ignore("the record says that the export has finished");
  }
  return {};
}

}  // namespace weir::exporting
