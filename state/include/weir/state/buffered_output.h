#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

/// @file
/// Internal: the output of serdes that write many small pieces.

namespace weir::internal {

// Collects pieces on the stack until flush(), because each append to a std::string is a call.
class BufferedOutput {
 public:
  static constexpr std::size_t kCapacity = 2048;

  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): the buffer is written before it is read
  explicit BufferedOutput(std::string& out) : out_(out) {}

  // Room for `count` bytes, at most kCapacity. Call advance() with the end of what was written.
  char* room(std::size_t count) {
    if (kCapacity - size_ < count) [[unlikely]] {
      flush();
    }
    return buffer_.data() + size_;
  }
  const char* end_of_room() const { return buffer_.data() + kCapacity; }
  void advance(const char* end) { size_ = static_cast<std::size_t>(end - buffer_.data()); }
  void operator+=(char byte) {
    char* const at = room(1);
    *at = byte;
    advance(at + 1);
  }
  void operator+=(std::string_view text);
  // Requires: the last byte was added alone.
  void remove_trailing(char byte) { size_ -= buffer_[size_ - 1] == byte ? 1U : 0U; }
  std::string& flush() { return out_.append(buffer_.data(), std::exchange(size_, 0)); }

 private:
  std::string& out_;
  std::size_t size_ = 0;
  std::array<char, kCapacity> buffer_;
};

}  // namespace weir::internal
