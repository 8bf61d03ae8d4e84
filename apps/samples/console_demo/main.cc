// Runs a pipeline and sessions on generated traffic, some of which fails, and serves the console.
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/program.h"
#include "apps/samples/console_demo/demo.h"

#include <weir/runtime/logger.h>

#include <CLI/CLI.hpp>

namespace weir::console_demo {
namespace {

int run(int argc, char** argv) {
  DemoOptions options;
  CLI::App app("Runs a shop on generated traffic, some of it failing, and serves the web console",
               kProgram);
  cli::add_common_options(app, options.common);
  cli::add_listen_options(app, options.common);
  app.set_version_flag("--version", "console_demo " WEIR_VERSION);
  app.add_option("--rate", options.rate, "Live orders per second; 0 leaves only the fixed history")
      ->check(CLI::Range(0, 100'000).description(""))
      ->capture_default_str();
  app.add_option("--start-time", options.start_time,
                 "Start of the history in milliseconds since 1970 (default: 3 minutes ago)")
      ->type_name("MS");
  cli::add_console_options(app, options.console);
  app.footer(
      "Prints the console's address once the history is processed, and runs until Ctrl-C.\n"
      "Examples:\n  console_demo --data /tmp/shop --console-allow-writes");
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  if (!options.common.verbose) {
    set_log_level(LogLevel::kError);  // warnings about the intended failures would bury the address
  }
  const Status done = run_demo(options);
  return done.ok() ? cli::kOk : cli::report(kProgram, done.error());
}

}  // namespace
}  // namespace weir::console_demo

int main(int argc, char** argv) {
  return weir::cli::run_program(weir::console_demo::kProgram, argc, argv, weir::console_demo::run);
}
