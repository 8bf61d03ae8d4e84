#pragma once

#include "apps/lib/main/record_order.h"
#include "apps/lib/main/sorted_input.h"

#include <weir/main.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::main_program {

// A FileRun whose records need not fit in memory.
struct OrderedRun {
  std::map<std::string, OrderedOutput> outputs;
  std::map<std::string, std::uint64_t> dropped;
  std::map<std::string, std::uint64_t> unfired_timers;
  std::uint64_t join_misses = 0;
};

// weir::run_files() with its log and state in `directory`.
Result<OrderedRun> run_files_in(const std::string& directory, const Topology& topology,
                                const std::vector<InputSource>& sources, AppOptions options,
                                cli::Notices& notices);

}  // namespace weir::main_program
