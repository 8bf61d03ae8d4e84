#pragma once

#include <weir/runtime/result.h>

#include <map>
#include <string>

namespace CLI {
class App;
}

namespace weir::cli {

// weir.console.* settings by their names.
using ConsoleSettings = std::map<std::string, std::string>;

inline constexpr const char* kConsoleListen = "weir.console.listen";

// Adds --console and its companions, such as --console-allow-writes. Each sets one entry of `flags`.
void add_console_options(CLI::App& app, ConsoleSettings& flags);
// The companions alone, with `prefix` in place of "--console-".
void add_console_companions(CLI::App& app, ConsoleSettings& flags, const std::string& prefix);

// Moves the weir.console.* settings out of `settings`, and lets `flags` override them. The result is
// empty if neither names an address. Errors: kInvalidArgument (a companion without an address),
// kInvalidConfig.
Result<ConsoleSettings> take_console_settings(std::map<std::string, std::string>& settings,
                                              const ConsoleSettings& flags);

}  // namespace weir::cli
