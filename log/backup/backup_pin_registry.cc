#include "log/backup/backup_pin_registry.h"

#include <algorithm>
#include <sys/resource.h>

namespace weir::log::backup {
namespace {

// The partitions use up to half of the descriptors, and connections need the rest.
std::size_t pinned_files_of_process() {
  constexpr rlim_t kUsualLimit = 1024;
  rlimit limit{};
  return (::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : kUsualLimit) / 4;
}

}  // namespace

PinRegistry::PinRegistry(std::uint64_t seed, std::size_t files_max)
    : rng_(seed), files_left_(files_max != 0 ? files_max : pinned_files_of_process()) {}

Uuid PinRegistry::id_of(const std::shared_ptr<Segment>& segment) {
  const MutexLock lock(mutex_);
  Uuid& id = ids_[segment];
  if (id.is_zero()) {
    id = rng_.uuid();
  }
  return id;
}

void PinRegistry::forget_removed() {
  const MutexLock lock(mutex_);
  std::erase_if(ids_, [](const auto& entry) { return entry.first.expired(); });
}

std::size_t PinRegistry::reserve_files(std::size_t count) {
  const MutexLock lock(mutex_);
  const std::size_t granted = std::min(count, files_left_);
  files_left_ -= granted;
  return granted;
}

void PinRegistry::release_files(std::size_t count) {
  const MutexLock lock(mutex_);
  files_left_ += count;
}

}  // namespace weir::log::backup
