#pragma once

#include "apps/lib/console/route.h"
#include "apps/lib/report/scan_environment.h"

#include <fmt/format.h>

#include <charconv>
#include <string_view>
#include <vector>

namespace weir::report {
class DeadLetterIndex;
struct RecordFormats;
}  // namespace weir::report

namespace weir::console {

// Parts of record_routes().
std::vector<Route> chart_routes();
std::vector<Route> schema_routes();
std::vector<Route> dead_letter_routes();

report::DeadLetterIndex& dead_letter_index(const Request& request);

// Reading schemas requires Read on this topic, as in the registry's REST API.
inline constexpr std::string_view kSchemasResource = "_schemas";
inline Status require_schemas(const Request& request) {
  return request.caller().require_topic(Operation::kRead, kSchemasResource);
}

// The parameters `format` and `keyFormat`, and the types that are recorded for the topic.
Result<report::RecordFormats> requested_formats(const Request& request, const std::string& topic);

// Its registry is null if the caller may not read schemas. Valid as long as the request.
report::ScanEnvironment scan_environment(Request& request);

// Parses a part of a path or of a parameter. Errors: kInvalidArgument.
template <class Integer>
Result<Integer> natural_number(std::string_view name, std::string_view text) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size() || value < 0) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("{} must be a whole number from 0 up, not '{}'", name, text.substr(0, 64)));
  }
  return value;
}

}  // namespace weir::console
