#pragma once

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

namespace weir::cli {

// Builds a text from many short pieces. Unlike that of std::string, its append() is inlined.
class TextBuffer {
 public:
  void clear() { size_ = 0; }
  void append(char byte) { *extend(1) = byte; }
  [[gnu::always_inline]] void append(std::string_view text) {
    char* const to = extend(text.size());
    if (text.size() >= 4 && text.size() < 8) {
      copy_ends<4>(text, to);
    } else if (text.size() >= 8 && text.size() <= 16) {
      copy_ends<8>(text, to);
    } else {
      std::string::traits_type::copy(to, text.data(), text.size());
    }
  }
  // Valid until the next change.
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  // Two overlapping copies of a fixed size need no call.
  template <std::size_t Size>
  [[gnu::always_inline]] static void copy_ends(std::string_view text, char* to) {
    std::memcpy(to, text.data(), Size);
    std::memcpy(to + text.size() - Size, text.data() + text.size() - Size, Size);
  }
  [[gnu::always_inline]] char* extend(std::size_t size) {
    size_ += size;
    if (size_ > bytes_.size()) [[unlikely]] {
      bytes_.resize(2 * size_);
    }
    return bytes_.data() + size_ - size;
  }

  std::string bytes_;
  std::size_t size_ = 0;
};

}  // namespace weir::cli
