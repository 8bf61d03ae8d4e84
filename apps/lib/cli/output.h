#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace weir::cli {

enum class Format { kText, kJson };

// Buffered stdout: data only; everything else goes to stderr. What cannot be written is said on
// stderr, once, and makes the program fail (run_program). Threading: confined to its owner.
class Output {
 public:
  Output() = default;
  ~Output() { flush(); }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  void write(std::string_view text) {
    buffer_.append(text);
    if (buffer_.size() >= kBufferBytes) {
      flush();
    }
  }
  void line(std::string_view text) {
    write(text);
    write("\n");
  }
  // False once nothing can be written any more. A closed pipe is no failure: its reader has what it
  // wanted, and the program ends quietly, as tools do.
  bool flush();
  bool broken() const { return broken_; }
  // Detects a closed pipe without writing to it.
  void check_reader();

 private:
  static constexpr std::size_t kBufferBytes = 64U << 10U;
  std::string buffer_;
  bool broken_ = false;
};

// Writes a message to stderr, with control characters other than line feed and tab escaped. Write
// errors are ignored. Threading: any thread.
void say_text(std::string_view text);
template <class... Args>
void say(fmt::format_string<Args...> format, Args&&... args) {
  say_text(fmt::format(format, std::forward<Args>(args)...));
}

// "1 record", "2 records".
std::string count_with_noun(std::uint64_t count, std::string_view noun);

bool stdout_is_terminal();
bool stderr_is_terminal();

}  // namespace weir::cli
