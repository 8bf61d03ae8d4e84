#include "apps/weir/mirror_reporter.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::cli {
namespace {

// The offset only carries the record, which therefore ends with the topic of positions.
Status publish_mirror_record(Backend& log, const std::string& id, const std::string& target,
                             const internal::JobRecord& record) {
  const PartitionOffset carrier{{target + kMirrorPositionSuffix, PartitionId(0)},
                                {Offset(0), kNoLeaderEpoch, record.encode()}};
  WEIR_TRY_ASSIGN(const auto group, log.make_group(id));
  return group->commit({&carrier, 1});
}

}  // namespace

void MirrorReporter::report(const MirrorContext& context, const std::string& topic, State state,
                            const std::string& error) {
  const bool is_new = record_.time == 0 || record_.state != state;
  if (!context.options.follow || (!is_new && system_clock().monotonic() < due_)) {
    return;
  }
  const std::string target = context.target_name(topic);
  record_.state = state;
  record_.is_continuous = true;
  record_.time = system_clock().now();
  record_.since = is_new ? record_.time : record_.since;
  record_.location = fmt::format("{} to {}", topic, target);
  record_.error = error;
  const std::string id = internal::mirror_group(target, topic + "/" + context.options.id);
  const Status published = publish_mirror_record(context.target, id, target, record_);
  due_ = system_clock().monotonic() + std::chrono::milliseconds(internal::JobRecord::kHeartbeatMs);
  if (!published.ok() && published.error().code() == Errc::kUnauthorized &&
      !std::exchange(has_warned_, true)) {
    WEIR_WARN(
        "the mirror of {} cannot publish its state, so monitoring does not cover it; it needs the "
        "Read permission on group {}",
        topic, id);
  }
}

}  // namespace weir::cli
