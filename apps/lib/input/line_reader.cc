#include "apps/lib/input/line_reader.h"

namespace weir::cli {

// What one read gives; empty at the end.
Result<std::string_view> LineReader::read_text() {
  for (;;) {
    WEIR_TRY_ASSIGN(const std::string_view chunk, input_.read());
    Result<std::string_view> text = decoder_.decode(chunk);
    if (!text.ok()) {
      return std::move(text).error().with_context(input_.name());
    }
    if (!text->empty() || chunk.empty()) {
      return text;
    }
  }
}

Result<std::optional<LineReader::Line>> LineReader::join_line() {
  joined_.clear();
  std::uint64_t size = 0;
  do {
    const std::string_view piece = unread_.substr(0, unread_.find('\n'));
    joined_ += piece.substr(0, line_bytes_max_ - joined_.size());
    size += piece.size();
    unread_.remove_prefix(piece.size());
    if (!unread_.empty()) {
      unread_.remove_prefix(1);
      return std::optional(line_of(joined_, size));
    }
    WEIR_TRY_ASSIGN(unread_, read_text());
  } while (!unread_.empty());
  if (size == 0) {
    return std::optional<Line>();
  }
  Line line = line_of(joined_, size);
  line.is_cut = !line.too_long && !input_.at_end();
  return std::optional(line);
}

}  // namespace weir::cli
