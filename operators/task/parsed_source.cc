#include <weir/operators/internal/parsed_source.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

namespace weir::internal {

// Other codes than kCorrupt would be taken for an outage, and the line would be retried forever.
constexpr const char* kSkippedLineText = "weir::kSkip";

Error skipped_line() {
  return {Errc::kInvalidRecord, kSkippedLineText};
}

bool is_skipped_line(const Error& error) {
  return error.code() == Errc::kInvalidRecord && error.message() == kSkippedLineText;
}

Error rejected_line(std::string_view line, const Error* cause) {
  if (cause != nullptr && is_skipped_line(*cause)) {
    return *cause;
  }
  constexpr std::size_t kShownBytesMax = 100;
  const bool is_of_program = cause != nullptr && cause->code() == Errc::kInvalidConfig;
  return {is_of_program ? Errc::kInvalidConfig : Errc::kCorrupt,
          fmt::format("the parser rejected the line {}{}{}",
                      json_string(line.substr(0, kShownBytesMax)),
                      line.size() > kShownBytesMax ? "..." : "",
                      cause != nullptr ? ": " + cause->message() : "")};
}

}  // namespace weir::internal
