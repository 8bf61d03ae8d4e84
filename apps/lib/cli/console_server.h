#pragma once

#include "apps/lib/cli/console_options.h"
#include "apps/lib/cli/log_handle.h"

#include <memory>
#include <optional>
#include <string>

namespace weir {
class App;
class SessionProcessor;
namespace console {
struct RunResults;
}
}  // namespace weir

namespace weir::cli {

// The console behind --console. Its source file is the programs' only use of weir::console.
// Threading: confined to its owner.
class ConsoleServer {
 public:
  // What it shows in addition to the log. Everything outlives the server.
  struct Subject {
    std::string program;
    App* app = nullptr;
    SessionProcessor* processor = nullptr;
    const log::Server* server = nullptr;
    std::optional<log::NodeAccess> cluster = {};
    std::string state_directory = {};
    const console::RunResults* run = nullptr;
  };

  // Finds mistakes before the program starts its work. Errors: kInvalidConfig, kInvalidArgument.
  static Status check(const ConsoleSettings& settings);
  // Null if `settings` is empty. Errors: those of Console::start().
  static Result<std::unique_ptr<ConsoleServer>> open(const ConsoleSettings& settings,
                                                     Backend& backend, const Subject& subject);
  // The same for the log of a program. It also prints the address to stderr.
  static Result<std::unique_ptr<ConsoleServer>> open(const ConsoleSettings& settings,
                                                     LogHandle& handle, Subject subject);
  virtual ~ConsoleServer() = default;

  virtual std::string url() const = 0;
};

}  // namespace weir::cli
