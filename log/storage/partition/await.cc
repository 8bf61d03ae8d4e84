#include "log/storage/partition/await.h"

#include <fmt/format.h>

namespace weir::log {

WatermarkWaiter::WatermarkWaiter(std::shared_ptr<PartitionView> partition,
                                 std::shared_ptr<Notifier> notifier)
    : partition_(std::move(partition)), notifier_(std::move(notifier)) {
  partition_->add_waiter(notifier_);
}

WatermarkWaiter::~WatermarkWaiter() {
  partition_->remove_waiter(notifier_);
}

Status await_high_watermark(const std::shared_ptr<Partition>& partition, Offset end,
                            Duration timeout) {
  if (partition->offsets().high_watermark >= end) {
    return {};
  }
  partition->start_deferred_sync();
  const auto notifier = std::make_shared<Notifier>();
  const WatermarkWaiter waiter(partition, notifier);
  const auto& clock = system_clock();  // a wait is real time, whatever the records' clock says
  const MonotonicTime deadline = clock.monotonic() + timeout;
  for (;;) {
    const std::uint64_t seen = notifier->generation();
    if (partition->offsets().high_watermark >= end) {
      return {};
    }
    WEIR_TRY(partition->health());
    const Duration left = deadline - clock.monotonic();
    if (left <= Duration::zero()) {
      return Error(
          Errc::kTimedOut,
          fmt::format("{} was not durable up to offset {} in time; whether it will be is unknown",
                      partition->options().name.to_string(), end.value()));
    }
    notifier->wait(seen, left);
  }
}

Status await_log_start(const PartitionView& partition, Duration timeout) {
  const MonotonicTime deadline = system_clock().monotonic() + timeout;
  for (Notifier pause;;) {
    Status known = partition.check_log_start();
    if (known.ok() || !is_retriable(known.error().code()) ||
        system_clock().monotonic() >= deadline) {
      return known;
    }
    pause.wait(pause.generation(), std::chrono::milliseconds(20));
  }
}

Result<std::optional<Offset>> await_offset_for_time(const std::shared_ptr<PartitionView>& partition,
                                                    Timestamp time, Duration timeout) {
  const auto notifier = std::make_shared<Notifier>();
  const WatermarkWaiter waiter(partition, notifier);
  const MonotonicTime deadline = system_clock().monotonic() + timeout;
  for (;;) {
    const std::uint64_t seen = notifier->generation();
    Result<std::optional<Offset>> found = partition->offset_for_time(time);
    const Duration left = deadline - system_clock().monotonic();
    if (found.ok() || !is_download_pending(found.error()) || left <= Duration::zero()) {
      return found;
    }
    notifier->wait(seen, left);
  }
}

}  // namespace weir::log
