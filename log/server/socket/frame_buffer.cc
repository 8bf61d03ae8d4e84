#include "log/server/socket/frame_buffer.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kFirstFrameCapacity = 64U << 10U;
// Large, so that little of a frame is copied. Pages are not resident until bytes arrive.
constexpr std::size_t kFrameGrowth = 16;

}  // namespace

std::span<char> FrameBuffer::space() {
  if (size_ == 0) {
    return std::span<char>(prefix_).subspan(prefix_bytes_);
  }
  const std::size_t filled = body_.size();
  if (filled == body_.capacity()) {
    SharedBytes larger = SharedBytes::allocate(
        trusts_sizes_ ? size_
                      : std::min(size_, std::max(kFirstFrameCapacity, filled * kFrameGrowth)));
    std::copy_n(body_.data(), filled, larger.data());
    larger.resize(filled);
    body_ = std::move(larger);
  }
  return {body_.data() + filled, std::min(size_, body_.capacity()) - filled};
}

Status FrameBuffer::commit(std::size_t count, std::size_t size_max, std::string_view setting) {
  if (size_ > 0) {
    body_.resize(body_.size() + count);
    return {};
  }
  prefix_bytes_ += count;
  if (prefix_bytes_ < prefix_.size()) {
    return {};
  }
  const std::size_t size = load_be<std::uint32_t>(prefix_.data());
  if (size == 0 || size > size_max) {
    const bool is_tls = prefix_[0] == '\x16' && prefix_[1] == '\x03';
    return Error(Errc::kInvalidArgument,
                 is_tls ? std::string("TLS handshake on a listener without TLS; check the client's "
                                      "security.protocol")
                        : fmt::format("request size {} is not between 1 and {}={}", size, setting,
                                      size_max));
  }
  size_ = size;
  return {};
}

SharedSlice FrameBuffer::take() {
  prefix_bytes_ = 0;
  size_ = 0;
  const ByteView bytes = body_.view();
  return {std::exchange(body_, SharedBytes()), bytes};
}

}  // namespace weir::log
