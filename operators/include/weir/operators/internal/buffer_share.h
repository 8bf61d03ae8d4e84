#pragma once

#include <cstddef>
#include <memory>

namespace weir {
class MemoryCharge;
}

namespace weir::internal {

// The part of the memory budget that one buffer of an operator may take. There are such buffers in
// every task, so they divide an eighth of the budget equally. They count as MemoryUse::kStores, at
// the largest size that they have had, because their containers keep their capacity.
//
// Threading: confined to the buffer's owner.
class BufferShare {
 public:
  explicit BufferShare(std::size_t bytes_max);
  ~BufferShare();
  // A copy of a buffer is charged when it grows.
  BufferShare(const BufferShare& other) : BufferShare(other.bytes_max_) {}
  BufferShare& operator=(const BufferShare&) = delete;

  // Whether the buffer may have this size.
  bool allows(std::size_t bytes) { return bytes <= granted_ || grow(bytes); }
  // Allows this size, up to `bytes_max`, even if it exceeds the buffer's part.
  void reserve(std::size_t bytes);

 private:
  bool grow(std::size_t bytes);

  std::size_t bytes_max_;
  std::size_t granted_ = 0;
  std::unique_ptr<MemoryCharge> charge_;
};

}  // namespace weir::internal
