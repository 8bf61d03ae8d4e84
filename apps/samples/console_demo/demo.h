#pragma once

#include "apps/lib/cli/console_options.h"
#include "apps/lib/cli/options.h"

#include <weir/runtime/types.h>

#include <cstdint>
#include <optional>

namespace weir::console_demo {

inline constexpr const char* kProgram = "console_demo";

struct DemoOptions {
  cli::CommonOptions common;
  cli::ConsoleSettings console = {{cli::kConsoleListen, "0"}};
  std::int64_t rate = 25;               // live orders per second; 0: only the history
  std::optional<Timestamp> start_time;  // of the history
};

// Writes the history unless the log has it, processes it, prints the console's address, and then
// adds live traffic until SIGINT or SIGTERM.
Status run_demo(const DemoOptions& options);

}  // namespace weir::console_demo
