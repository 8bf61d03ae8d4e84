#pragma once

#include "operators/plan/plan.h"

#include <memory>

namespace weir::internal {

// A step of a join that the plan has because Kafka Streams has it. Another node does its work, so it
// has no counters.
class JoinStepFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& /*slot*/, Wiring& /*wiring*/) const override {
    return nullptr;
  }
};

}  // namespace weir::internal
