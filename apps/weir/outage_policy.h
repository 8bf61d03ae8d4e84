#pragma once

#include "apps/lib/cli/options.h"

namespace weir::cli {

// Decides what the parsed command does when no server of a remote log responds, whichever call it is
// blocked in. After default.api.timeout.ms the process exits with kTimedOut; a command that follows,
// or that was given a limit of its own, warns instead. After SIGINT or SIGTERM, its waits
// fail within seconds, or else it exits with kInterrupted. Call it once, before the command runs.
//
// Such an exit is as safe as a crash, and an orderly one would wait for the same servers.
void apply_outage_policy(const CLI::App& root, const CommonOptions& common);

// Adds that the command ended early.
Error as_incomplete(const Error& outage);

}  // namespace weir::cli
