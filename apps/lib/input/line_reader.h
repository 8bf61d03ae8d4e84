#pragma once

#include "apps/lib/input/text/input_file.h"
#include "apps/lib/input/text/text_decoder.h"

#include <weir/runtime/result.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir::cli {

inline constexpr const char* kCarriageReturnAdvice =
    "it contains a CR, which does not end a line; to make it do so, convert the input with: "
    "tr '\\r' '\\n'";

// Reads an input line by line in bounded memory: a line is never kept beyond `line_bytes_max`.
// Lines are decoded by a TextDecoder, and lose a byte order mark and the CR of a CRLF.
// Threading: confined to its owner. Ownership: the input outlives it, and has no other reader.
class LineReader {
 public:
  LineReader(InputFile& input, std::size_t line_bytes_max, std::string encoding = {})
      : input_(input), line_bytes_max_(line_bytes_max), decoder_(std::move(encoding)) {}

  struct Line {
    std::string_view text;     // without '\n'; valid until the next call; cut at line_bytes_max
    std::uint64_t number = 0;  // from 1
    std::uint64_t size = 0;    // whole size, also of a line that was cut
    bool too_long = false;     // text is only its beginning
    bool is_cut = false;       // the input was stopped before the line's end
  };
  // nullopt at the end, or when the input was stopped. Blocks. Errors: the input's and the decoder's.
  Result<std::optional<Line>> next() {
    const std::size_t end = unread_.find('\n');
    if (end == std::string_view::npos) {
      return join_line();
    }
    const std::string_view text(unread_.data(), std::min(end, line_bytes_max_));
    unread_.remove_prefix(end + 1);
    return std::optional(line_of(text, end));
  }
  // Reads more, and returns all the text so far. Call it only before the other functions.
  Result<std::string_view> peek();
  // Instead of next(): the next piece of the text, which is empty at the end.
  Result<std::string_view> next_piece() {
    return unread_.empty() ? read_text() : std::exchange(unread_, {});
  }
  // Whether all the text so far, including some after the last line, is ASCII.
  bool is_ascii() const { return is_ascii_; }

 private:
  Result<std::string_view> read_text();
  // Reads a line that does not end in the current chunk.
  Result<std::optional<Line>> join_line();
  Line line_of(std::string_view text, std::uint64_t size) {
    text.remove_prefix(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
    text.remove_suffix(text.ends_with('\r') ? 1 : 0);
    return {text, ++number_, size, size > line_bytes_max_};
  }

  InputFile& input_;
  const std::size_t line_bytes_max_;
  TextDecoder decoder_;
  std::string_view unread_;  // of the last chunk
  std::string joined_;
  std::string peeked_;
  bool is_ascii_ = true;
  std::uint64_t number_ = 0;
};

}  // namespace weir::cli
