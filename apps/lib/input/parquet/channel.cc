#include "apps/lib/input/parquet/channel.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <sys/socket.h>
#include <utility>

namespace weir::parquet {

char* Channel::put_head(Frame frame, std::size_t size, char* out) {
  const auto bytes = static_cast<std::uint32_t>(size);
  *out = std::to_underlying(frame);
  std::memcpy(out + 1, &bytes, sizeof(bytes));
  return out + kHeadBytes;
}

void Channel::append_row(std::string_view cells, std::string& framed) {
  std::array<char, kHeadBytes> head{};
  framed.append(head.data(), put_head(Frame::kRow, cells.size(), head.data())) += cells;
}

char* Channel::reserve(std::size_t size) {
  if (output_size_ + size > output_.size()) {
    flush();
    output_.resize(std::max({kBufferBytes, size, output_.size()}));
  }
  return output_.data() + std::exchange(output_size_, output_size_ + size);
}

void Channel::add_frame(Frame frame, std::string_view content) {
  content.copy(put_head(frame, content.size(), reserve(kHeadBytes + content.size())),
               content.size());
}

void Channel::send_end(const Status& outcome) {
  add_frame(outcome.ok() ? Frame::kEnd : Frame::kError,
            outcome.ok() ? "" : outcome.error().message());
  flush();
}

void Channel::flush() {
  std::string_view rest(output_.data(), std::exchange(output_size_, 0));
  while (!rest.empty() && !is_broken_) {
    const ssize_t sent = ::send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    is_broken_ = sent < 0 && errno != EINTR;
    rest.remove_prefix(sent < 0 ? 0 : static_cast<std::size_t>(sent));
  }
}

bool Channel::await(std::size_t size) {
  flush();
  std::size_t filled = unread_.size();
  std::char_traits<char>::move(input_.data(), unread_.data(), filled);
  input_.resize(std::max({kBufferBytes, size, input_.size()}));
  for (bool is_open = true; is_open && filled < size;) {
    const ssize_t got = ::recv(socket_, &input_[filled], input_.size() - filled, 0);
    is_open = got > 0 || (got < 0 && errno == EINTR);
    filled += got < 0 ? 0 : static_cast<std::size_t>(got);
  }
  unread_ = {input_.data(), filled};
  return filled >= size;
}

Result<std::optional<std::string_view>> Channel::receive() {
  const auto has = [this](std::size_t size) { return unread_.size() >= size || await(size); };
  std::uint32_t size = 0;
  if (has(kHeadBytes)) {
    std::memcpy(&size, unread_.data() + 1, sizeof(size));
  }
  if (size > kRowBytesMax || !has(kHeadBytes + size)) {
    return Error(Errc::kInvalidRecord,
                 "weir-parquet ended unexpectedly; see its messages above, check that the file is "
                 "whole, and that the program is installed with its libraries");
  }
  const auto frame = static_cast<Frame>(unread_.front());
  const std::string_view content(unread_.data() + kHeadBytes, size);
  unread_.remove_prefix(kHeadBytes + size);
  if (frame == Frame::kError) {
    return Error(Errc::kInvalidRecord, std::string(content));
  }
  return frame == Frame::kRow ? std::optional(content) : std::nullopt;
}

}  // namespace weir::parquet
