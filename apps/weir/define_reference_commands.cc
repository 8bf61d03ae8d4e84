#include "apps/lib/cli/exit_codes.h"
#include "apps/weir/command_line.h"
#include "apps/weir/completion.h"

namespace weir::cli {
namespace {

struct HelpRequest {
  const CLI::App* root = nullptr;
  std::vector<std::string> words;
};

int print_help(const CommonOptions& /*common*/, const HelpRequest& request) {
  const CLI::App* command = request.root;
  std::string path = kProgram;
  for (const std::string& word : request.words) {
    command = find_command(*command, word);
    if (command == nullptr) {
      say("{}: unknown command '{}'; see {} --help\n", kProgram, word, path);
      return kUsage;
    }
    path += " " + word;
  }
  // App::help() would describe the command that was parsed, which is `help` itself.
  Output().write(command->get_formatter()->make_help(command, path, CLI::AppFormatMode::Normal));
  return kOk;
}

}  // namespace

void define_reference_commands(CommandLine& line) {
  auto [config_command, kind] =
      line.add(line.add_group("config", "Look up settings"),
               {"list",
                "List settings with their defaults, ranges and descriptions",
                {"weir config list topic"}},
               config_list);
  one_of(config_command.add_option("kind", kind, "List only this kind of setting"),
         {"log", "topic", "producer", "consumer", "app", "session", "http", "console", "server",
          "registry"});

  line.add(line.root(), {"version", "Print the version", {"weir version -o json"}}, version);

  auto [completion_command, shell] = line.add(
      line.root(),
      {"completion",
       "Print a shell completion script",
       {"source <(weir completion bash)", "source <(weir completion zsh)    # after compinit"}},
      print_completion_script);
  one_of(completion_command.add_option("shell", shell, "Shell"), {"bash", "zsh"})->required();

  auto [help_command, request] = line.add(
      line.root(), {"help", "Show help for a command", {"weir help topic create"}}, print_help);
  request.root = &line.root();
  help_command.add_option("command", request.words, "Command");
}

}  // namespace weir::cli
