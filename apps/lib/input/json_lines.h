#pragma once

#include "apps/lib/input/line_reader.h"

namespace weir::cli {

// Why a JSON array is not accepted, and how to convert it.
inline constexpr const char* kJsonArrayAdvice =
    "it is a JSON array, but one object per line is needed; convert it with: jq -c '.[]'";

// Finds the JSON texts among the lines of one input. Threading: confined to its owner.
class JsonLines {
 public:
  // False if the line is blank or the fence of a Markdown code block. Errors: kInvalidRecord if the
  // first lines show that the input is not JSON Lines, so that no line of it can be trusted.
  Result<bool> is_record(const LineReader::Line& line) {
    return state_ == State::kLines && line.text.starts_with('{') ? true : examine(line);
  }

 private:
  Result<bool> examine(const LineReader::Line& line);

  enum class State { kStart, kAfterBrace, kLines };
  State state_ = State::kStart;
};

}  // namespace weir::cli
