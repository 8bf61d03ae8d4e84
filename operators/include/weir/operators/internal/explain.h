#pragma once

#include <weir/operators/app.h>

#include <string>
#include <vector>

namespace weir::internal {

// What one pass has decided for a topic.
struct PassChoice {
  Pass pass;
  std::string topic;  // empty: the whole topology
  bool is_taken = false;
  std::string reason;
};

// The plan that an application runs, then `choices` and those that the application makes itself.
std::string explain(const Topology& topology, const AppOptions& options,
                    std::vector<PassChoice> choices);

}  // namespace weir::internal
