#include "apps/lib/console/request_body.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace weir::console {
namespace {

// Copying a value recurses, and adding a member searches its object from the start.
constexpr int kBodyDepthMax = 32;
constexpr int kBodyMembersMax = 10'000;

bool is_within_body_limits(std::string_view text) {
  int depth = 0;
  int members = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (is_in_string) {
      is_in_string = c != '"';
      i += c == '\\' ? 1 : 0;
      continue;
    }
    is_in_string = c == '"';
    depth += c == '{' || c == '[' ? 1 : 0;
    depth -= c == '}' || c == ']' ? 1 : 0;
    members += c == ':' ? 1 : 0;
    if (depth > kBodyDepthMax || members > kBodyMembersMax) {
      return false;
    }
  }
  return true;
}

}  // namespace

bool has_json_body(const HttpRequest& request) {
  const auto header = request.headers.find("content-type");
  if (header == request.headers.end()) {
    return false;
  }
  const std::string_view type = header->second;
  return weir::internal::lower_case(type.substr(0, type.find_first_of("; \t"))) ==
         "application/json";
}

Result<report::Json> parse_body(const std::string& text) {
  if (!is_within_body_limits(text)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the body may have at most {} levels and {} members", kBodyDepthMax,
                             kBodyMembersMax));
  }
  report::Json body = report::Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!body.is_object()) {
    return Error(Errc::kInvalidArgument, "the body must be a JSON object in UTF-8");
  }
  return body;
}

}  // namespace weir::console
