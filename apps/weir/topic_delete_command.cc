#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"

#include <weir/operators/application_state.h>

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <unistd.h>

namespace weir::cli {
namespace {

// One line for each application that depends on the topic. An unreadable plan must not prevent a
// deletion, so it is skipped.
std::string dependency_warnings(LogHandle& log, const std::string& topic) {
  const std::string& state_dir = log.state_directory();
  std::string warnings;
  if (topic == "_schemas") {
    warnings = fmt::format(
        "{}: warning: a new schema registry reuses the ids of this one; restart all programs and "
        "servers that used it, or they read records with the wrong schemas\n",
        kProgram);
  }
  const auto applications = list_applications(log.backend(), posix_file_system(), state_dir);
  if (!applications.ok()) {
    return warnings;
  }
  for (const std::string& id : *applications) {
    const auto plan = read_application_plan(log.backend(), posix_file_system(), {state_dir, id});
    if (!plan.ok()) {
      continue;
    }
    const bool is_input = std::ranges::count(plan->input_topics, topic) > 0;
    if (is_input || std::ranges::count(plan->internal_topics(), topic) > 0) {
      warnings += fmt::format(
          "{0}: warning: application {1} uses {2} as {3}; to restart the application from scratch, "
          "run: weir app reset {1}\n",
          kProgram, id, topic, is_input ? "its input" : "an internal topic");
    }
  }
  return warnings;
}

// A script inherits the terminal too, but only an interactive shell starts each command as the
// leader of the foreground process group within the shell's session.
bool was_typed_at_terminal() {
  return stderr_is_terminal() && ::tcgetpgrp(STDIN_FILENO) == ::getpid() &&
         ::getsid(0) != ::getpid();
}

// Runs before the directory is locked, so that an unanswered prompt blocks no other program.
Status confirm_deletion(LogHandle& log, const std::string& topic) {
  const std::string warnings = dependency_warnings(log, topic);
  if (warnings.empty() || !log.admin().describe_topic(topic).ok()) {
    return {};
  }
  say("{}Delete topic {}? [y/N] ", warnings, topic);
  std::string reply;
  std::getline(std::cin, reply);
  if (reply == "y" || reply == "Y" || reply == "yes") {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("topic {} was not deleted; reply y or add --yes to delete it", topic));
}

}  // namespace

int topic_delete(const CommonOptions& common, const TopicDeleteOptions& options) {
  const bool asks = !options.yes && was_typed_at_terminal();
  if (asks) {
    const int code = with_log(common, Access::kRead,
                              [&](LogHandle& log) { return confirm_deletion(log, options.name); });
    if (code != kOk) {
      return code;
    }
  }
  return with_log(common, Access::kWrite, [&](LogHandle& log) -> Status {
    const Status deleted = log.admin().delete_topic(options.name);
    if (!deleted.ok() && (!options.if_exists || deleted.error().code() != Errc::kUnknownTopic)) {
      return deleted.error();
    }
    if (deleted.ok() && !asks && !common.quiet) {
      say_text(dependency_warnings(log, options.name));
    }
    Output out;
    if (common.format == Format::kJson) {
      out.line(report::json_text({{"topic", options.name}, {"deleted", deleted.ok()}}));
    } else if (deleted.ok()) {
      out.line(fmt::format("Deleted topic {}.", options.name));
    }
    return {};
  });
}

}  // namespace weir::cli
