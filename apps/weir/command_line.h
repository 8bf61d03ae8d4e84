#pragma once

#include "apps/weir/commands.h"

#include <CLI/CLI.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::cli {

struct CommandHelp {
  std::string name;
  std::string summary;
  std::vector<std::string> examples;
  std::string details = {};
};

// The tool's command tree. Parsing, --help and shell completion all derive from it.
class CommandLine {
 public:
  CommandLine();

  CLI::App& root() { return root_; }
  // A command that only contains other commands.
  CLI::App& add_group(const std::string& name, const std::string& summary);
  CLI::App& add(CLI::App& parent, const CommandHelp& help,
                std::function<int(const CommonOptions&)> action);
  // Returns the command and the options that `action` will receive, for binding flags to them.
  template <class Options>
  std::pair<CLI::App&, Options&> add(CLI::App& parent, const CommandHelp& help,
                                     int (*action)(const CommonOptions&, const Options&)) {
    const auto options = std::make_shared<Options>();  // shared because std::function copies
    return {
        add(parent, help,
            [action, options](const CommonOptions& common) { return action(common, *options); }),
        *options};
  }

  // Parses the arguments and runs the selected command. Returns the exit code.
  int run(int argc, char** argv);

 private:
  CLI::App root_;
  CommonOptions common_;
  std::function<int(const CommonOptions&)> selected_;
};

void define_topic_commands(CommandLine& line);
void define_record_commands(CommandLine& line);       // produce, consume, replay, mirror
void define_application_commands(CommandLine& line);  // group, app, dlq, session, state
void define_log_commands(CommandLine& line);
void define_server_commands(CommandLine& line);  // serve, user
void define_cluster_commands(CommandLine& line);
void define_reference_commands(CommandLine& line);  // config, version, help, completion

// Null if `parent` has no such command.
const CLI::App* find_command(const CLI::App& parent, const std::string& name);

// Collects further positional arguments. The parser would repeat a misplaced connection string, with
// its password, in its message.
void accept_misplaced(CLI::App& command, std::vector<std::string>& arguments);

// Option kinds. Each returns its argument.
CLI::Option* repeatable(CLI::Option* option, const std::string& type_name);
CLI::Option* one_of(CLI::Option* option, const std::vector<std::string>& choices);
// Warns about a number that is unlikely to be milliseconds.
CLI::Option* as_time(CLI::Option* option);

}  // namespace weir::cli
