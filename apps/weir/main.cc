// The weir tool: topics, records, state and files of a data directory from the shell.
#include "apps/lib/cli/program.h"
#include "apps/weir/backup_commands.h"
#include "apps/weir/command_line.h"
#include "apps/weir/completion.h"
#include "apps/weir/export_command.h"
#include "apps/weir/import_command.h"
#include "apps/weir/status_command.h"

namespace weir::cli {
namespace {

int run_tool(int argc, char** argv) {
  CommandLine line;
  define_status_command(line);
  define_topic_commands(line);
  define_record_commands(line);
  define_import_command(line);
  define_export_command(line);
  define_application_commands(line);
  define_log_commands(line);
  define_backup_commands(line);
  define_server_commands(line);
  define_cluster_commands(line);
  define_reference_commands(line);
  // Set last, because commands inherit the footer when they are added.
  line.root().footer(
      "Examples:\n  weir topic create lines\n  weir produce lines FILE\n  weir consume lines\n\n"
      "If no server responds for default.api.timeout.ms (15000, set in --command-config), a\n"
      "command exits with 4. Followers and a running producer warn and wait instead.\n\n"
      "Exit codes: 0 success, 1 failure, 2 usage error, 3 not found, 4 timeout, 6 damaged data");
  if (argc > 2 && argv[1] == kCompleteCommand) {
    return print_completions(line.root(), {argv + 2, argv + argc});
  }
  return line.run(argc, argv);
}

}  // namespace
}  // namespace weir::cli

int main(int argc, char** argv) {
  return weir::cli::run_program(weir::cli::kProgram, argc, argv, weir::cli::run_tool);
}
