#include "apps/cli/json_lines.h"

#include "apps/cli/text_decoder.h"

#include <utility>

namespace weir::cli {

Result<std::optional<std::string_view>> JsonLines::text_of(const LineReader::Line& line) {
  constexpr std::string_view kBlanks = " \t\r";
  std::string_view text = line.text;
  if (text.starts_with(kByteOrderMark)) {
    text.remove_prefix(kByteOrderMark.size());
  }
  const std::size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) {
    return line.too_long ? std::optional(text) : std::nullopt;
  }
  const char first = text[begin];
  const char last = text[text.find_last_not_of(kBlanks)];
  const State state = std::exchange(state_, State::kLines);
  if (state == State::kAfterBrace && first == '"') {
    return Error(Errc::kInvalidRecord,
                 "its JSON objects span several lines, but one object per line is needed; convert "
                 "it with: jq -c .");
  }
  if (state != State::kStart) {
    return std::optional(text);
  }
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    return Error(Errc::kInvalidRecord,
                 "it is in UTF-16, but UTF-8 is needed; convert it with: iconv -f UTF-16 -t UTF-8");
  }
  if (first == '[' && (last != ']' || line.too_long)) {
    return Error(Errc::kInvalidRecord, kJsonArrayAdvice);
  }
  if (first == '{' && (last == '{' || last == ',')) {
    state_ = State::kAfterBrace;
  }
  return std::optional(text);
}

}  // namespace weir::cli
