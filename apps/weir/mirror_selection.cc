#include "apps/weir/mirror_selection.h"

#include "apps/weir/mirror_position.h"

#include <weir/runtime/internal/topic_roles.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <fnmatch.h>

namespace weir::cli {
namespace {

// These topics refer to offsets of their own log, so a copy of them would be wrong.
bool looks_like_bookkeeping(const TopicDescription& topic) {
  using weir::internal::TopicRole;
  const TopicRole role = weir::internal::role_by_name(topic.name);
  return topic.internal || topic.name.starts_with('_') ||
         topic.name.ends_with(kMirrorPositionSuffix) || follows_tasks(role) ||
         role == TopicRole::kBookkeeping;
}

// For the other names, only the user knows whether an application owns the topic.
bool is_surely_bookkeeping(const TopicDescription& topic,
                           const std::vector<TopicDescription>& all) {
  return topic.internal || topic.name.starts_with("__weir_") ||
         (topic.name.ends_with(kMirrorPositionSuffix) &&
          std::ranges::any_of(all, [&](const TopicDescription& copy) {
            return copy.name + kMirrorPositionSuffix == topic.name;
          }));
}

}  // namespace

bool is_topic_pattern(const std::string& text) {
  return text.find_first_of("*?[") != std::string::npos;
}

Result<std::set<std::string>> MirrorSelection::select(Admin& admin) {
  std::set<std::string> all;
  for (const std::string& pattern : options_.topics) {
    WEIR_TRY_ASSIGN(std::set<std::string> names, match(admin, pattern));
    if (names.empty() && !options_.follow) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("no source topic matches '{}'; see `weir topic list`", pattern));
    }
    all.merge(names);
  }
  return all;
}

Result<std::set<std::string>> MirrorSelection::match(Admin& admin, const std::string& pattern) {
  if (!is_topic_pattern(pattern)) {
    WEIR_TRY(admin.describe_topic(pattern).status());
    return std::set{pattern};
  }
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, admin.list_topics());
  std::set<std::string> names;
  std::set<std::string> skipped;
  for (const TopicDescription& topic : topics) {
    if (::fnmatch(pattern.c_str(), topic.name.c_str(), 0) != 0) {
      continue;
    }
    if (!looks_like_bookkeeping(topic)) {
      names.insert(topic.name);
    } else if (skipped_.insert(topic.name).second && !is_surely_bookkeeping(topic, topics) &&
               std::ranges::count(options_.topics, topic.name) == 0) {
      skipped.insert(topic.name);
    }
  }
  if (!skipped.empty() && !quiet_) {
    say("{}: warning: '{}' skips topics that are named like internal ones: {}; to copy one, add "
        "its name to the command\n",
        kProgram, pattern, fmt::join(skipped, ", "));
  }
  return names;
}

}  // namespace weir::cli
