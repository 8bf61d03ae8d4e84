#include "log/directory/disk_watch.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

constexpr auto kRefusalMemory = std::chrono::seconds(3);

// A disk counts as full with this much space or less.
std::uint64_t full_at_bytes(const DiskSpace& space) {
  constexpr std::uint64_t kBytesMax = 4U << 20U;
  constexpr std::uint64_t kShare = 64;  // of a small disk
  return std::min(kBytesMax, space.capacity_bytes / kShare);
}

}  // namespace

Status DiskWatch::status() {
  WEIR_TRY(logs_.wal().admit());
  const std::string cause = find_shortage();
  const std::string& path = context_.layout.root;
  const MutexLock lock(mutex_);
  const bool was_full = std::exchange(is_full_, !cause.empty());
  if (!is_full_) {
    if (was_full) {
      WEIR_INFO("the disk has space again path={}", path);
    }
    return {};
  }
  if (!was_full) {
    WEIR_WARN("the disk is full; free space path={} cause=\"{}\"", path, cause);
  }
  return Error(Errc::kNoSpace, fmt::format("the disk of {} is full: {}; free space", path, cause));
}

void DiskWatch::note_refusal() {
  const MutexLock lock(mutex_);
  refused_ = context_.clock.monotonic();
}

std::string DiskWatch::find_shortage() {
  const bool has_reserve = logs_.reserve().stands();
  const Result<DiskSpace> space = context_.files.disk_space(context_.layout.log);
  const MutexLock lock(mutex_);
  // Some file systems report no size. Recovery takes twice the space, so that leaderships do not
  // move back and forth.
  if (space.ok() && space->capacity_bytes > 0 &&
      space->available_bytes <= full_at_bytes(*space) * (is_full_ ? 2U : 1U)) {
    return fmt::format("{} bytes are available", space->available_bytes);
  }
  if (!has_reserve) {
    return "its reserve cannot be allocated";
  }
  if (refused_ && context_.clock.monotonic() - *refused_ < kRefusalMemory) {
    return "an append was refused for lack of space";
  }
  return {};
}

}  // namespace weir::log
