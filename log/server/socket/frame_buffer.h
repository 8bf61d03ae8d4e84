#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace weir::log {

// Assembles one size-prefixed frame at a time.
// Bounds: holds no memory between frames, and at most 64 KiB or 16 times the bytes received.
class FrameBuffer {
 public:
  // Where the next bytes belong. Never empty. Requires: !is_complete().
  std::span<char> space();
  // `count` bytes were stored in space(). Errors: kInvalidArgument if the frame's size is not 1 to
  // `size_max`, which is the value of `setting`.
  Status commit(std::size_t count, std::size_t size_max, std::string_view setting);
  // From now on a frame is allocated whole when its size is known, so that none of it is copied.
  void trust_sizes() { trusts_sizes_ = true; }

  // Without its size. 0 until that has arrived.
  std::size_t frame_bytes() const { return size_; }
  // The first two bytes of a longer frame, which arrive before its buffer is allocated.
  std::optional<std::int16_t> type() const;
  std::size_t received_bytes() const { return prefix_bytes_ + body_.size(); }
  std::size_t allocated_bytes() const { return body_.capacity(); }
  bool is_complete() const { return size_ > 0 && body_.size() == size_; }
  // The frame without its size. Requires: is_complete().
  SharedSlice take();

 private:
  bool awaits_type() const;

  std::array<char, 6> prefix_{};  // the size and the type
  std::size_t prefix_bytes_ = 0;
  std::size_t size_ = 0;  // 0 until it has arrived
  SharedBytes body_;
  bool trusts_sizes_ = false;
};

}  // namespace weir::log
