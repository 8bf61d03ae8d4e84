#pragma once

#include <weir/operators/app.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace weir::crash {

// A pipeline from topic "in" to topic "out", its input and a serial reference.
struct Workload {
  using Table = std::map<std::string, std::string>;

  Topology topology;
  std::int64_t records = 0;
  std::function<std::pair<std::string, std::string>(std::int64_t)> record;
  // The final rows of each store.
  std::function<std::map<std::string, Table>(const Workload&)> reference;
};

// "regroup", "word_count", "averages" or "lanes". Each output value differs from all earlier values
// of its key, so a repeated record is recognizable.
Workload make_workload(const std::string& name, std::int64_t keys);

// Default settings except for the guarantee.
AppOptions workload_options(const std::string& state_dir, const std::string& guarantee);
// Creates both topics with four partitions and writes the input.
Status write_input(const Workload& workload, Backend& log);
// Compares stores and output with the reference. The error describes the first difference.
Status verify_results(const Workload& workload, const AppOptions& options, Backend& log,
                      FileSystem& files);

}  // namespace weir::crash
