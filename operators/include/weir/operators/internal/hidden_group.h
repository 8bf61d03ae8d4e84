#pragma once

#include <weir/runtime/backend.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// To an older librdkafka, a group with group.protocol=consumer and without offsets is described as
// missing, but it is listed. Returns a text for a message if one of `groups` is like that. Errors are
// ignored.
inline std::optional<std::string> find_hidden_group(Backend& log,
                                                    const std::vector<std::string>& groups) {
  const auto is_missing = [&log](const std::string& group) {
    const Result<GroupDescription> found = log.admin().describe_group(group);
    return !found.ok() && found.error().code() == Errc::kNotFound;
  };
  if (!log.is_shared() || std::ranges::none_of(groups, is_missing)) {
    return std::nullopt;
  }
  const Result<std::vector<std::string>> listed = log.admin().list_groups();
  for (const std::string& group : groups) {
    // It may have been created since the first request.
    if (listed.ok() && std::ranges::count(*listed, group) > 0 && is_missing(group)) {
      return "with group.protocol=consumer; if there is none, run: weir group delete " + group;
    }
  }
  return std::nullopt;
}

}  // namespace weir::internal
