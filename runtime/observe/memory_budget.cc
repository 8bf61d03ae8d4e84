#include <weir/runtime/internal/cgroup_limits.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/memory_origin.h>

#include <fmt/format.h>

#include <algorithm>
#include <unistd.h>

namespace weir {
namespace {

struct MemoryShare {
  std::string_view name;
  std::size_t sixteenths = 0;
};

// By MemoryUse. The shares add up to the whole budget; that of the stores is their minimum.
constexpr std::array<MemoryShare, kMemoryUses> kMemoryShares{{{"stores", 2},
                                                              {"rocksdb", 3},
                                                              {"ordering", 1},
                                                              {"sessions", 2},
                                                              {"fetch", 1},
                                                              {"produce", 1},
                                                              {"log", 2},
                                                              {"connections", 4}}};

constexpr std::size_t kUsefulBudgetMin = 32U << 20U;

struct AvailableMemory {
  std::uint64_t bytes = 0;
  std::string_view origin;
};

const AvailableMemory& available_memory() {
  static const AvailableMemory available = [] {
    const auto machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                         static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
    const std::uint64_t bytes = internal::memory_within_limit(posix_file_system(), machine);
    return AvailableMemory{bytes, bytes < machine
                                      ? "half of the control group's limit"
                                      : "half of the machine's memory, as no container limit is "
                                        "visible; set weir.memory.max.bytes if there is one"};
  }();
  return available;
}

}  // namespace

std::string describe_memory_budget() {
  const MemoryBudget& budget = MemoryBudget::process();
  return fmt::format("memory budget bytes={} origin=\"{}\"", budget.max_bytes(),
                     budget.is_configured() ? "weir.memory.max.bytes" : available_memory().origin);
}

std::string_view memory_use_name(MemoryUse use) {
  return kMemoryShares.at(static_cast<std::size_t>(use)).name;
}

MemoryBudget::Limit::Limit(std::int64_t bytes, MemoryBudget& budget)
    : budget_(budget), bytes_(static_cast<std::size_t>(std::max<std::int64_t>(bytes, 0))) {
  if (bytes_ == 0) {
    return;
  }
  if (bytes_ < kUsefulBudgetMin && bytes_ != budget_.max_bytes()) {
    WEIR_WARN(
        "weir.memory.max.bytes is very small, so processing will be slow; the unit is bytes "
        "value={} recommended_min={}",
        bytes_, kUsefulBudgetMin);
  }
  const MutexLock lock(budget_.mutex_);
  budget_.limits_.insert(bytes_);
  budget_.apply_limits();
}

MemoryBudget::Limit::~Limit() {
  if (bytes_ != 0) {
    const MutexLock lock(budget_.mutex_);
    budget_.limits_.erase(budget_.limits_.find(bytes_));
    budget_.apply_limits();
  }
}

MemoryBudget& MemoryBudget::process() {
  // Never destroyed, because static objects of the program may hold charges. The other half is
  // for the program's own objects, its code and the page cache.
  static auto* const budget = new MemoryBudget(available_memory().bytes / 2);
  return *budget;
}

MemoryBudget::MemoryBudget(std::size_t default_bytes)
    : default_bytes_(default_bytes), max_bytes_(default_bytes) {}

void MemoryBudget::apply_limits() {
  max_bytes_.store(limits_.empty() ? default_bytes_ : *limits_.begin(), std::memory_order_relaxed);
}

bool MemoryBudget::is_configured() const {
  const MutexLock lock(mutex_);
  return !limits_.empty();
}

std::size_t MemoryBudget::share(MemoryUse use) const {
  const std::size_t limit = max_bytes();
  const std::size_t fixed = limit / 16 * kMemoryShares.at(static_cast<std::size_t>(use)).sixteenths;
  if (use != MemoryUse::kStores) {
    return fixed;
  }
  std::size_t others = 0;
  for (std::size_t i = 1; i < kMemoryUses; ++i) {
    others += used(static_cast<MemoryUse>(i));
  }
  return std::max(fixed, limit - std::min(limit, others));
}

void MemoryBudget::collect(std::vector<MetricSample>& samples) const {
  samples.push_back({.name = "weir_memory_max_bytes",
                     .labels = {},
                     .value = static_cast<double>(max_bytes()),
                     .help = "The memory budget of the process, weir.memory.max.bytes."});
  for (std::size_t i = 0; i < kMemoryUses; ++i) {
    const auto use = static_cast<MemoryUse>(i);
    samples.push_back({.name = "weir_memory_used_bytes",
                       .labels = metric_labels({{"use", memory_use_name(use)}}),
                       .value = static_cast<double>(used(use)),
                       .help = "The part of the memory budget that one use takes."});
  }
}

}  // namespace weir
