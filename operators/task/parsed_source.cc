#include <weir/operators/internal/parsed_source.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

namespace weir::internal {

// Other codes than kCorrupt would be taken for an outage, and the line would be retried forever.
Error rejected_line(std::string_view line, const Error* cause) {
  constexpr std::size_t kShownBytesMax = 100;
  const bool is_of_program = cause != nullptr && cause->code() == Errc::kInvalidConfig;
  return {is_of_program ? Errc::kInvalidConfig : Errc::kCorrupt,
          fmt::format("the parser rejected the line {}{}{}",
                      json_string(line.substr(0, kShownBytesMax)),
                      line.size() > kShownBytesMax ? "..." : "",
                      cause != nullptr ? ": " + cause->message() : "")};
}

}  // namespace weir::internal
