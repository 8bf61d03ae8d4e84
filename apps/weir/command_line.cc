#include "apps/weir/command_line.h"

#include "apps/weir/outage_policy.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>

namespace weir::cli {

CommandLine::CommandLine()
    : root_("Inspect and manage topics, groups and state in a data directory or on Kafka",
            kProgram) {
  root_.require_subcommand(1);
  root_.set_version_flag("--version", "weir " WEIR_VERSION, "Print the version and exit");
  add_common_options(root_, common_);
}

CLI::App& CommandLine::add_group(const std::string& name, const std::string& summary) {
  return *root_.add_subcommand(name, summary)->require_subcommand(1);
}

CLI::App& CommandLine::add(CLI::App& parent, const CommandHelp& help,
                           std::function<int(const CommonOptions&)> action) {
  CLI::App& command = *parent.add_subcommand(help.name, help.summary);
  command.footer(
      fmt::format("{}{}Example{}:\n  {}", help.details, help.details.empty() ? "" : "\n\n",
                  help.examples.size() == 1 ? "" : "s", fmt::join(help.examples, "\n  ")));
  command.callback([this, chosen = std::move(action)] { selected_ = chosen; });
  return command;
}

int CommandLine::run(int argc, char** argv) {
  int code = 0;
  if (!parse(root_, argc, argv, common_, &code)) {
    return code;
  }
  apply_outage_policy(root_, common_);
  return selected_(common_);
}

const CLI::App* find_command(const CLI::App& parent, const std::string& name) {
  const std::vector<const CLI::App*> found =
      parent.get_subcommands([&](const CLI::App* command) { return command->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

CLI::Option* repeatable(CLI::Option* option, const std::string& type_name) {
  return option->description(option->get_description() + " (repeatable)")
      ->type_name(type_name)
      ->expected(1)
      ->take_all();
}

CLI::Option* one_of(CLI::Option* option, const std::vector<std::string>& choices) {
  return option->type_name(fmt::format("{}", fmt::join(choices, "|")))
      ->check(one_of_values(choices));
}

CLI::Option* as_time(CLI::Option* option) {
  option->description(option->get_description() +
                      " (2026-03-01T12:30:00Z, or milliseconds since 1970)");
  return option->type_name("TIME")->each([option](const std::string& text) {
    constexpr std::int64_t kMillisecondsIn1970 = 365LL * 86'400'000;
    std::int64_t value = 0;
    const char* const end = text.data() + text.size();
    if (std::from_chars(text.data(), end, value).ptr == end && value > 0 &&
        value < kMillisecondsIn1970) {
      say("{}: warning: {} {} is read as milliseconds, which is a time in 1970; write a date as "
          "2026-03-01, or multiply seconds by 1000\n",
          kProgram, option->get_name(), text);
    }
  });
}

void accept_misplaced(CLI::App& command, std::vector<std::string>& arguments) {
  // Leaves hidden positional arguments out of the usage line.
  class UsageFormatter final : public CLI::Formatter {
   public:
    std::string make_option_usage(const CLI::Option* option) const override {
      return option->get_group().empty() ? "" : CLI::Formatter::make_option_usage(option);
    }
  };

  command.add_option("misplaced", arguments)->group("");
  command.formatter(std::make_shared<UsageFormatter>());
}

}  // namespace weir::cli
