#include "state/store/store_memory.h"

#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace weir::state {
namespace {

// The weight of all stores together if they were idle, where their activities add up to 1.
constexpr double kIdleWeight = 1.0 / 16;
// A checkpoint's copy of the changed rows, relative to their size in the table.
constexpr double kCheckpointCopy = 0.75;
// Activity is halved after one use for each so many bytes, which is about one for each row.
constexpr double kBytesPerHalvingUse = 64;
constexpr std::size_t kBytesPerPlanningUse = 512;
constexpr std::size_t kBytesPerTrimmingUse = 1024;
constexpr std::size_t kLeaseStepMin = 1024;
constexpr std::size_t kTunedBudgetMin = 16U << 20U;
constexpr std::size_t kMappingBudgetMax = std::size_t{2} << 30U;

}  // namespace

std::vector<std::size_t> plan_store_memory(std::span<const MemoryDemand> demands,
                                           std::size_t available) {
  const auto count = static_cast<double>(demands.size());
  double activity = 1;
  for (const MemoryDemand& demand : demands) {
    activity += demand.activity;
  }
  const auto weight = [&](std::size_t i) {
    return (demands[i].activity / activity) + (kIdleWeight / count);
  };
  std::vector<std::size_t> order(demands.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(
      order, {}, [&](std::size_t i) { return static_cast<double>(demands[i].bytes) / weight(i); });
  double weights = 0;
  for (const std::size_t i : order) {
    weights += weight(i);
  }

  // The most modest demands come first, and what they leave goes to the others.
  const auto divide = [&](double left) {
    std::vector<double> parts(demands.size());
    double weights_left = weights;
    for (const std::size_t i : order) {
      const double fair = left * weight(i) / std::max(weights_left, weight(i));
      parts[i] = std::min(static_cast<double>(demands[i].bytes), fair);
      left -= parts[i];
      weights_left -= weight(i);
    }
    for (double& part : parts) {
      part += left / count;
    }
    return parts;
  };
  const auto total = static_cast<double>(available);
  std::vector<double> largest = divide(total);
  largest.resize(std::max<std::size_t>(largest.size(), 2));
  std::partial_sort(largest.begin(), largest.begin() + 2, largest.end(), std::greater());
  const double copies = kCheckpointCopy * (largest[0] + largest[1]);

  std::vector<std::size_t> planned;
  for (const double part : divide(total * total / std::max(1.0, total + copies))) {
    planned.push_back(static_cast<std::size_t>(std::max(0.0, part)));
  }
  return planned;
}

StoreMemory& StoreMemory::process() {
  // Never destroyed, because static objects of the program may hold stores.
  static auto* const memory = new StoreMemory(MemoryBudget::process());
  return *memory;
}

MemoryLease::MemoryLease(StoreMemory& memory, bool yields) : memory_(memory), yields_(yields) {
  if (yields_) {
    const MutexLock lock(memory_.mutex_);
    memory_.yielding_.push_back(this);
    memory_.planned_for_ = 0;
  }
}

MemoryLease::~MemoryLease() {
  const MutexLock lock(memory_.mutex_);
  memory_.account(*this, 0);
  if (yields_) {
    std::erase(memory_.yielding_, this);
    memory_.planned_for_ = 0;
  }
}

MemoryLease::Grant MemoryLease::renew(std::size_t bytes, std::uint64_t uses) {
  const Grant grant = memory_.renew(*this, bytes, uses);
  if (std::exchange(must_trim_, false)) {  // outside the mutex, because it takes milliseconds
    weir::internal::return_free_pages();
  }
  return grant;
}

bool MemoryLease::is_recalled() const {
  return yields_ && (bytes_ > planned_.load(std::memory_order_relaxed) ||
                     memory_.budget_.is_full(MemoryUse::kStores));
}

void StoreMemory::account(MemoryLease& lease, std::size_t bytes) {
  std::size_t& sum = lease.yields_ ? yielding_bytes_ : pinned_bytes_;
  sum = sum - std::exchange(lease.bytes_, bytes) + bytes;
  charge_.set(yielding_bytes_ + pinned_bytes_);
}

MemoryLease::Grant StoreMemory::renew(MemoryLease& lease, std::size_t bytes, std::uint64_t uses) {
  // The rest is for the gaps that evicted rows leave in the heap.
  const std::size_t share = budget_.share(MemoryUse::kStores) / 5 * 4;
  const MutexLock lock(mutex_);
  account(lease, bytes);
  const std::uint64_t new_uses = uses - std::exchange(lease.uses_, uses);
  lease.activity_ += static_cast<double>(new_uses);
  uses_since_plan_ += new_uses;
  uses_since_trim_ += new_uses;

  // Operators charge their buffers to the same use.
  const std::size_t fixed = budget_.used(MemoryUse::kStores) - yielding_bytes_;
  const std::size_t available = std::max(share / 8, share - std::min(share, fixed));
  const std::size_t step = std::max(kLeaseStepMin, available / (16 * (yielding_.size() + 1)));
  if (!lease.yields_) {
    if (pinned_bytes_ > budget_.max_bytes() && !std::exchange(has_warned_, true)) {
      WEIR_WARN(
          "stores without a checkpoint exceed weir.memory.max.bytes and cannot evict rows; use "
          "weir.store.mode=hot or raise the budget bytes={} budget={}",
          pinned_bytes_, budget_.max_bytes());
    }
    return {.allowance = SIZE_MAX / 2, .renew_at = bytes + step};
  }
  if (yielding_bytes_ <= available / 8 * 3) {  // plenty, even for a single store and its copy
    planned_for_ = 0;
    lease.planned_.store(available, std::memory_order_relaxed);
    return {.allowance = available, .renew_at = bytes + step};
  }
  // glibc serves ever larger blocks from its heap, where rows then split the freed ones: the heap
  // grew to 1.8 times its contents. Mapping large blocks separately costs page faults, so it is only
  // done once a small budget has become tight.
  const bool is_tuned = budget_.max_bytes() >= kTunedBudgetMin;
  if (!std::exchange(was_tight_, true) && is_tuned && budget_.max_bytes() <= kMappingBudgetMax) {
    weir::internal::map_large_blocks();
  }
  // The pages that evicted rows have left are of no use to the spill files' indexes, or to the stores
  // of a thread with another arena.
  if (is_tuned && uses_since_trim_ > available / kBytesPerTrimmingUse) {
    uses_since_trim_ = 0;
    lease.must_trim_ = true;
  }
  if (is_plan_outdated(lease, available)) {
    plan(available);
  }
  const std::size_t planned = lease.planned_.load(std::memory_order_relaxed);
  const std::size_t free = planned_for_ - std::min(planned_for_, yielding_bytes_);
  // The minimum keeps a store working while another's thread is blocked.
  const std::size_t allowance = std::clamp(bytes + free, planned / 8, planned);
  return {.allowance = allowance, .renew_at = std::min(allowance, bytes + step)};
}

bool StoreMemory::is_plan_outdated(const MemoryLease& lease, std::size_t available) const {
  const double uses_min = 4096 + (4 * static_cast<double>(yielding_.size()));  // pay for a plan
  const bool has_woken = lease.activity_ > (2 * lease.planned_activity_) + uses_min;
  return planned_for_ == 0 || (has_woken && !lease.is_satisfied_) ||
         available < planned_for_ - (planned_for_ / 32) ||
         uses_since_plan_ > std::max(available / kBytesPerPlanningUse, 64 * yielding_.size()) ||
         (lease.is_satisfied_ && lease.bytes_ >= lease.planned_.load(std::memory_order_relaxed));
}

void StoreMemory::plan(std::size_t available) {
  // Buffers fill and drain with every commit, so the plan follows a gain only slowly.
  const bool has_gained = planned_for_ != 0 && available > planned_for_;
  planned_for_ = has_gained ? planned_for_ + ((available - planned_for_) / 8)
                            : std::max<std::size_t>(available, 1);
  const double halvings = static_cast<double>(std::exchange(uses_since_plan_, 0)) *
                          kBytesPerHalvingUse / static_cast<double>(planned_for_);
  const double decay = std::exp2(-std::min(halvings, 1.0));
  std::vector<MemoryDemand> demands;
  demands.reserve(yielding_.size());
  for (MemoryLease* lease : yielding_) {
    demands.push_back({lease->bytes_ + (lease->bytes_ / 4) + kLeaseStepMin, lease->activity_});
    lease->activity_ *= decay;
    lease->planned_activity_ = lease->activity_;
  }
  const std::vector<std::size_t> planned = plan_store_memory(demands, planned_for_);
  for (std::size_t i = 0; i < planned.size(); ++i) {
    yielding_[i]->planned_.store(planned[i], std::memory_order_relaxed);
    yielding_[i]->is_satisfied_ = planned[i] >= demands[i].bytes;
  }
}

}  // namespace weir::state
