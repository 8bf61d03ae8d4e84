#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/main/selection.h"

#include <string>

namespace weir::main_program {

// The options of --replay, and those that it shares with --read.
struct ReplayFlags {
  bool replays = false;
  bool compares = false;
  bool runs_lanes = false;
  bool accepts_loss = false;
  Selection selection;
};

// Call it after add_file_options(), whose time zone is then parsed first. The references outlive `app`.
void add_replay_options(CLI::App& app, ReplayFlags& flags, cli::StreamOptions& options,
                        const std::string& time_zone);

}  // namespace weir::main_program
