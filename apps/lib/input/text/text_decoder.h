#pragma once

#include <weir/runtime/result.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace weir::cli {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
// The encoding that turns off every conversion and check.
inline constexpr std::string_view kBinaryEncoding = "binary";

// Whether a line starts with `prefix`, after any spaces. Without a prefix, there are no comments.
inline bool is_comment(std::string_view line, std::string_view prefix) {
  if (prefix.empty()) {
    return false;
  }
  line.remove_prefix(line.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  while (line.starts_with(' ') && !line.starts_with(prefix)) {
    line.remove_prefix(1);
  }
  return line.starts_with(prefix);
}

// Checks a text that a TextDecoder for `encoding` has returned. Errors: kInvalidArgument.
Status check_encoding(std::string_view text, const std::string& encoding);

// Converts chunks of text to UTF-8. A byte order mark is converted like any other character.
// Invalid sequences become U+FFFD. Threading: confined to its owner.
class TextDecoder {
 public:
  // `encoding`: an iconv name. If it is empty, UTF-16 and UTF-32 are detected and any other input
  // is passed through unchanged.
  explicit TextDecoder(std::string encoding)
      : encoding_(std::move(encoding)), started_(encoding_ == kBinaryEncoding) {}

  // An empty chunk ends the input. The result may refer to `chunk` and is valid until the next
  // call. Errors: kInvalidArgument (unknown encoding; the first chunk is evidently no text).
  Result<std::string_view> decode(std::string_view chunk);

 private:
  struct Close {
    void operator()(void* converter) const;
  };
  Status start();
  void convert();

  std::string encoding_;
  std::unique_ptr<void, Close> converter_;  // null: pass through
  bool started_;
  std::string pending_;  // an incomplete character, or too few bytes to detect the encoding
  std::string decoded_;
};

}  // namespace weir::cli
