#include "apps/lib/input/line_reader.h"

#include "apps/lib/input/byte_search.h"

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
      is_ascii_ = is_ascii_ && find_byte(*text, text->data(), [](auto byte) { return byte < 0; }) ==
                                   text->data() + text->size();
      return text;
    }
  }
}

Result<std::string_view> LineReader::peek() {
  WEIR_TRY_ASSIGN(const std::string_view more, read_text());
  unread_ = peeked_ += more;
  unread_.remove_prefix(unread_.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  return unread_;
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
