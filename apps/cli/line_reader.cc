#include "apps/cli/line_reader.h"

#include <algorithm>

namespace weir::cli {

// Appends what one read gives; 0 at the end.
Result<std::size_t> LineReader::fill() {
  buffer_.erase(0, begin_);
  begin_ = 0;
  for (;;) {
    WEIR_TRY_ASSIGN(const std::string_view chunk, input_.read());
    Result<std::string_view> text = decoder_.decode(chunk);
    if (!text.ok()) {
      return std::move(text).error().with_context(input_.name());
    }
    if (!text->empty() || chunk.empty()) {
      buffer_.append(*text);
      return text->size();
    }
  }
}

Result<std::optional<LineReader::Line>> LineReader::next() {
  WEIR_TRY_ASSIGN(std::optional<Line> line, next_whole());
  if (line) {
    line->text.remove_prefix(line->text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
    line->text.remove_suffix(line->text.ends_with('\r') ? 1 : 0);
  }
  return line;
}

Result<std::optional<LineReader::Line>> LineReader::next_whole() {
  std::size_t searched = 0;
  for (;;) {
    const std::size_t found = buffer_.find('\n', begin_ + searched);
    if (found != std::string::npos) {
      const std::size_t size = found - begin_;
      Line line{std::string_view(buffer_).substr(begin_, std::min(size, line_bytes_max_)),
                ++number_, size, size > line_bytes_max_};
      begin_ = found + 1;
      return std::optional<Line>(line);
    }
    searched = buffer_.size() - begin_;
    if (searched > line_bytes_max_) {
      break;
    }
    WEIR_TRY_ASSIGN(const std::size_t got, fill());
    if (got == 0) {
      if (searched == 0) {
        return std::optional<Line>();
      }
      Line line{std::string_view(buffer_).substr(begin_, searched), ++number_, searched, false,
                !input_.at_end()};
      begin_ = buffer_.size();
      return std::optional<Line>(line);
    }
  }
  // Too long: count the rest, keep only the beginning.
  const std::string head = buffer_.substr(begin_, line_bytes_max_);
  std::uint64_t size = buffer_.size() - begin_;
  begin_ = buffer_.size();
  for (;;) {
    WEIR_TRY_ASSIGN(const std::size_t got, fill());
    const std::size_t end = buffer_.find('\n', begin_);
    if (end != std::string::npos) {
      size += end - begin_;
      begin_ = end + 1;
      break;
    }
    size += buffer_.size() - begin_;
    begin_ = buffer_.size();
    if (got == 0) {
      break;
    }
  }
  buffer_.insert(0, head);
  begin_ += head.size();
  return std::optional<Line>(
      Line{std::string_view(buffer_).substr(0, head.size()), ++number_, size, true});
}

}  // namespace weir::cli
