#pragma once

#include <cstddef>

namespace weir::log::broker_test {

// Counts the bytes that all threads take from operator new while it exists, whether or not they free
// them. Beyond `bytes_max`, large allocations throw std::bad_alloc. One at a time.
// A sanitizer keeps its own operator new, so the count is then 0.
class AllocationMeter {
 public:
  explicit AllocationMeter(std::size_t bytes_max);
  ~AllocationMeter();
  AllocationMeter(const AllocationMeter&) = delete;
  AllocationMeter& operator=(const AllocationMeter&) = delete;

  std::size_t bytes() const;

 private:
  std::size_t start_;
};

}  // namespace weir::log::broker_test
