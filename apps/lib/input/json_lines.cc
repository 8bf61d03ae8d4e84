#include "apps/lib/input/json_lines.h"

#include <utility>

namespace weir::cli {

Result<bool> JsonLines::examine(const LineReader::Line& line) {
  constexpr std::string_view kBlanks = " \t\r";
  const std::string_view text = line.text;
  const std::size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos || text.starts_with("```")) {
    return line.too_long;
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
    return true;
  }
  if (first == '[' && (last != ']' || line.too_long)) {
    return Error(Errc::kInvalidRecord, kJsonArrayAdvice);
  }
  if (first == '{' && (last == '{' || last == ',')) {
    state_ = State::kAfterBrace;
  }
  return true;
}

}  // namespace weir::cli
