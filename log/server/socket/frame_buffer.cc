#include "log/server/socket/frame_buffer.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kSizeBytes = 4;
constexpr std::size_t kTypeBytes = 2;
constexpr std::size_t kFirstFrameCapacity = 64U << 10U;
// Large, so that little of a frame is copied. Pages are not resident until bytes arrive.
constexpr std::size_t kFrameGrowth = 16;

}  // namespace

bool FrameBuffer::awaits_type() const {
  return size_ > kTypeBytes && received_bytes() < prefix_.size();
}

std::optional<std::int16_t> FrameBuffer::type() const {
  if (size_ <= kTypeBytes || awaits_type()) {
    return std::nullopt;
  }
  return load_be<std::int16_t>(prefix_.data() + kSizeBytes);
}

std::span<char> FrameBuffer::space() {
  if (size_ == 0 || awaits_type()) {
    return {prefix_.data() + prefix_bytes_,
            (size_ == 0 ? kSizeBytes : prefix_.size()) - prefix_bytes_};
  }
  const std::size_t filled = body_.size();
  if (filled == body_.capacity()) {
    SharedBytes larger = SharedBytes::allocate(
        trusts_sizes_ ? size_
                      : std::min(size_, std::max(kFirstFrameCapacity, filled * kFrameGrowth)));
    const ByteView received =
        filled > 0 ? body_.view()
                   : ByteView(prefix_.data() + kSizeBytes, prefix_bytes_ - kSizeBytes);
    std::ranges::copy(received, larger.data());
    larger.resize(received.size());
    prefix_bytes_ = kSizeBytes;
    body_ = std::move(larger);
  }
  return {body_.data() + body_.size(), std::min(size_, body_.capacity()) - body_.size()};
}

Status FrameBuffer::commit(std::size_t count, std::size_t size_max, std::string_view setting) {
  if (size_ > 0 && !awaits_type()) {
    body_.resize(body_.size() + count);
    return {};
  }
  prefix_bytes_ += count;
  if (prefix_bytes_ != kSizeBytes) {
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
