#pragma once

#include <weir/runtime/result.h>

#include <set>
#include <string>

// The regular expressions of subscriptions, in RE2 syntax. Matching takes linear time, and an
// expression that needs more than 1 MiB is invalid.

namespace weir::log::broker {

// Errors: kInvalidArgument, with the cause.
Status check_topic_regex(const std::string& regex);
// Keeps the names that match as a whole. An invalid expression matches none.
std::set<std::string> matching_topics(const std::string& regex, std::set<std::string> names);

}  // namespace weir::log::broker
