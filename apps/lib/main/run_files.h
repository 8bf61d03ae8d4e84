#pragma once

#include "apps/lib/main/record_order.h"

#include <weir/main.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::main_program {

// A FileRun whose records need not fit in memory.
struct OrderedRun {
  std::map<std::string, OrderedOutput> outputs;
  std::map<std::string, std::uint64_t> dropped;
};

// weir::run_files(), which ends with kClosed once `stop` is set.
Result<OrderedRun> run_files_until(const Topology& topology, const std::vector<FileInput>& inputs,
                                   AppOptions options, const std::atomic<bool>& stop);

}  // namespace weir::main_program
