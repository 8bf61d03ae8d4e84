#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/mode.h"

namespace weir::log::broker {

// Changes feature levels (KIP-584). All updates of a request take effect together, or none does.
class FeatureHandler {
 public:
  explicit FeatureHandler(Mode& mode) : mode_(mode) {}

  void update(const protocol::UpdateFeaturesRequest& request, Call& call) const;

 private:
  Outcome plan(const protocol::UpdateFeaturesRequest& request, const Call& call,
               std::vector<MetadataRecord>& records) const;

  Mode& mode_;
};

}  // namespace weir::log::broker
