#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/logger.h>

#include <chrono>
#include <utility>

namespace weir {
namespace {

// Each new membership waits briefly for its first confirmation.
constexpr Duration kLeaseWarningDelay = std::chrono::seconds(2);

}  // namespace

bool LeaseKeeper::renew(Group& group, std::size_t partitions) {
  const Lease::Moment asked_at = lease_.now();
  lease_.grant(asked_at, group.assured_time());
  const bool is_held = lease_.is_held();
  if (is_held || partitions == 0) {
    waiting_since_.reset();
    if (std::exchange(has_warned_, false) && is_held) {
      WEIR_INFO("group membership is confirmed and processing resumes group={}",
                group.metadata().group_id);
    }
    return is_held;
  }
  waiting_since_ = waiting_since_.value_or(asked_at.monotonic);
  if (!has_warned_ && asked_at.monotonic - *waiting_since_ >= kLeaseWarningDelay) {
    has_warned_ = true;
    WEIR_WARN(
        "group membership is not confirmed, so nothing is started or written until the coordinator "
        "responds; check the connection to it group={} partitions={}",
        group.metadata().group_id, partitions);
  }
  return false;
}

}  // namespace weir
