#include <weir/operators/internal/buffer_share.h>
#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <atomic>

namespace weir::internal {
namespace {

constexpr std::size_t kBufferBytesMin = 16U << 10U;

std::atomic<std::size_t>& buffer_count() {
  static std::atomic<std::size_t> count{0};
  return count;
}

}  // namespace

BufferShare::BufferShare(std::size_t bytes_max)
    : bytes_max_(bytes_max), charge_(std::make_unique<MemoryCharge>(MemoryUse::kStores)) {
  buffer_count().fetch_add(1, std::memory_order_relaxed);
}

BufferShare::~BufferShare() {
  buffer_count().fetch_sub(1, std::memory_order_relaxed);
}

void BufferShare::reserve(std::size_t bytes) {
  granted_ = std::max(granted_, std::min(bytes, bytes_max_));
  charge_->set(granted_);
}

bool BufferShare::grow(std::size_t bytes) {
  const std::size_t share =
      MemoryBudget::process().max_bytes() / 8 / buffer_count().load(std::memory_order_relaxed);
  reserve(std::min(std::max(share, kBufferBytesMin), bytes + (bytes / 4)));
  return bytes <= granted_;
}

}  // namespace weir::internal
