#pragma once

#include "operators/plan/order_plan.h"
#include "operators/plan/plan.h"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace weir::internal {

// Which repartitions of a plan can pass their records in memory (docs/adr/0073-waves.md). Topics
// are named as in the plan.
struct WavePlan {
  struct Topic {
    std::string name;
    std::vector<std::size_t> writers;  // sub-topologies
    std::size_t reader = 0;
    bool is_ordered = false;
    bool combines_counts = false;
  };
  struct Part {
    // The nodes whose buffered results lead to an ordered one of `topics`, and to any; sorted.
    std::vector<NodeId> before_ordered;
    std::vector<NodeId> before_any;
    bool reads = false;     // one of `topics`
    bool in_group = false;  // one of `groups`

    bool writes() const { return !before_any.empty(); }
  };

  std::vector<Topic> topics;
  std::map<std::string, std::string> stored;  // the other repartition topics, with the reason
  std::vector<Part> parts;                    // by sub-topology
  // The sub-topologies that the ordered ones of `topics` connect, writers first.
  std::vector<std::vector<std::size_t>> groups;
};

// `order` is null if all topics are read in order of arrival.
WavePlan plan_waves(const Plan& plan, const OrderPlan* order);

}  // namespace weir::internal
