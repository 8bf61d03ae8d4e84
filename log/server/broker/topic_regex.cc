#include "log/server/broker/topic_regex.h"

#include <fmt/format.h>

#include <re2/re2.h>

namespace weir::log::broker {
namespace {

RE2::Options topic_regex_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  return options;
}

}  // namespace

Status check_topic_regex(const std::string& regex) {
  const RE2 compiled(regex, topic_regex_options());
  if (compiled.ok()) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("the subscription {:.200} is not a valid RE2 expression: {:.200}", regex,
                           compiled.error()));
}

std::set<std::string> matching_topics(const std::string& regex, std::set<std::string> names) {
  const RE2 compiled(regex, topic_regex_options());
  std::erase_if(names, [&compiled](const std::string& name) {
    return !compiled.ok() || !RE2::FullMatch(name, compiled);
  });
  return names;
}

}  // namespace weir::log::broker
