#pragma once

#include <weir/operators/internal/output_types.h>

#include <map>
#include <string>

namespace weir::console {

// Describes a log that holds nothing but the results of a finished run on files or replay.
struct RunResults {
  struct Output {
    weir::internal::OutputType type;
    std::string stored_topic = {};  // has the live application's results, if they are compared
  };
  std::map<std::string, Output> outputs;  // by topic

  weir::internal::OutputType type_of(const std::string& topic) const {
    for (const auto& [name, output] : outputs) {
      if (name == topic || output.stored_topic == topic) {
        return output.type;
      }
    }
    return {};
  }
};

}  // namespace weir::console
