#include "apps/lib/import/core/import_reporter.h"

#include "apps/lib/import/core/import_record.h"

#include <weir/runtime/logger.h>

#include <fmt/ranges.h>

#include <utility>

namespace weir::importing {

void ImportReporter::report(State state, const std::string& error) {
  const bool is_new = !record_ || record_->state != state;
  const std::string text =
      error.empty() ? fmt::to_string(fmt::join(source_.problems(), "\n")) : error;
  if (!is_new && text == record_->error && system_clock().monotonic() < due_) {
    return;
  }
  const Timestamp now = system_clock().now();
  record_ = {.state = state,
             .is_continuous = options_.follow,
             .time = now,
             .since = is_new ? now : record_->since,
             .location = source_.name(),
             .error = text,
             .retained_bytes = source_.retained_bytes()};
  const Status published = publish();
  due_ = system_clock().monotonic() + std::chrono::milliseconds(internal::JobRecord::kHeartbeatMs);
  if (!published.ok() && published.error().code() == Errc::kUnauthorized &&
      !std::exchange(has_warned_, true)) {
    WEIR_WARN(
        "import {} cannot publish its state, so monitoring does not cover it; it needs the Read "
        "permission on group {}",
        options_.name, internal::import_group(options_.name));
  }
}

// The offset only carries the record.
Status ImportReporter::publish() {
  const PartitionOffset carrier{{ImportRecord::place_of(options_.name).topic, PartitionId(0)},
                                {Offset(0), kNoLeaderEpoch, record_->encode()}};
  WEIR_TRY_ASSIGN(const auto group, log_.make_group(internal::import_group(options_.name)));
  return group->commit({&carrier, 1});
}

}  // namespace weir::importing
