#include "apps/lib/console/request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

namespace weir::console {
namespace {

Result<std::optional<std::int64_t>> parse_request_integer(const std::string& name,
                                                          std::string_view text,
                                                          IntegerRange range) {
  std::int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, failure] = std::from_chars(text.data(), end, value);
  if (failure != std::errc() || stop != end || value < range.min || value > range.max) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} must be an integer from {} to {}", name, range.min, range.max));
  }
  return std::optional(value);
}

}  // namespace

std::optional<std::string> Request::text(const std::string& name) const {
  const auto found = http_.query.find(name);
  return found == http_.query.end() ? std::nullopt : std::optional(found->second);
}

Result<std::optional<std::int64_t>> Request::integer(const std::string& name,
                                                     IntegerRange range) const {
  const std::optional<std::string> given = text(name);
  if (!given) {
    return std::optional<std::int64_t>();
  }
  return parse_request_integer(name, *given, range);
}

Result<bool> Request::flag(const std::string& name) const {
  WEIR_TRY_ASSIGN(const std::string given, choice(name, {"false", "true"}));
  return given == "true";
}

Result<std::string> Request::choice(const std::string& name,
                                    std::initializer_list<std::string_view> choices) const {
  std::string given = text(name).value_or(std::string(*choices.begin()));
  if (std::ranges::find(choices, given) == choices.end()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} must be one of: {}", name,
                             fmt::join(choices.begin(), choices.end(), ", ")));
  }
  return given;
}

Result<std::optional<std::string>> Request::body_text(const std::string& name) const {
  const auto found = body_.find(name);
  if (found == body_.end() || found->is_null()) {
    return std::optional<std::string>();
  }
  if (!found->is_string()) {
    return Error(Errc::kInvalidArgument, fmt::format("{} must be a string", name));
  }
  return std::optional(found->get<std::string>());
}

Result<std::optional<std::int64_t>> Request::body_integer(const std::string& name,
                                                          IntegerRange range) const {
  const auto found = body_.find(name);
  if (found == body_.end() || found->is_null()) {
    return std::optional<std::int64_t>();
  }
  std::string digits;
  if (found->is_string()) {
    digits = found->get<std::string>();
  } else if (found->is_number_unsigned()) {
    digits = std::to_string(found->get<std::uint64_t>());
  } else if (found->is_number_integer()) {
    digits = std::to_string(found->get<std::int64_t>());
  }
  return parse_request_integer(name, digits, range);
}

Status Request::check_body_members(std::initializer_list<std::string_view> known) const {
  for (auto member = body_.begin(); member != body_.end(); ++member) {
    if (member.key() != "execute" && std::ranges::find(known, member.key()) == known.end()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the body has the unknown member \"{}\"; the known ones are: {}",
                               member.key(), fmt::join(known.begin(), known.end(), ", ")));
    }
  }
  return {};
}

}  // namespace weir::console
