#include "tests/server/broker/allocation_meter.h"

#include "tests/support/sanitizer.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <new>

namespace weir::log::broker_test {
namespace {

std::atomic<std::size_t> metered_bytes{0};
std::atomic<std::size_t> metered_bytes_max{SIZE_MAX};

}  // namespace

AllocationMeter::AllocationMeter(std::size_t bytes_max) : start_(metered_bytes) {
  metered_bytes_max = start_ + bytes_max;
}

AllocationMeter::~AllocationMeter() {
  metered_bytes_max = SIZE_MAX;
}

std::size_t AllocationMeter::bytes() const {
  return metered_bytes - start_;
}

}  // namespace weir::log::broker_test

#if !defined(WEIR_TEST_ASAN) && !defined(WEIR_TEST_TSAN)

// The standard library's array and nothrow forms call these. If they were inlined, g++ would report
// free() on the result of operator new.

[[gnu::noinline]] void* operator new(std::size_t size, std::align_val_t alignment) {
  using weir::log::broker_test::metered_bytes;
  using weir::log::broker_test::metered_bytes_max;
  constexpr std::size_t kLargeBytes = 16U
                                      << 10U;  // smaller ones succeed, so that errors are reported
  const std::size_t total = metered_bytes.fetch_add(size, std::memory_order_relaxed) + size;
  const std::size_t boundary = std::max(static_cast<std::size_t>(alignment), sizeof(void*));
  void* memory = nullptr;
  if ((size >= kLargeBytes && total > metered_bytes_max) ||
      ::posix_memalign(&memory, boundary, std::max<std::size_t>(size, 1)) != 0) {
    throw std::bad_alloc();
  }
  return memory;
}
[[gnu::noinline]] void* operator new(std::size_t size) {
  return operator new(size, std::align_val_t(alignof(std::max_align_t)));
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t /*size*/) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::align_val_t /*alignment*/) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t /*size*/,
                                       std::align_val_t /*alignment*/) noexcept {
  std::free(memory);
}

#endif
