#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/mode.h"

namespace weir::log::broker {

// Describes and changes client quotas (KIP-546). The socket server enforces them.
class QuotaHandler {
 public:
  explicit QuotaHandler(Mode& mode) : mode_(mode) {}

  protocol::DescribeClientQuotasResponse describe(
      const protocol::DescribeClientQuotasRequest& request, Call& call) const;
  void alter(const protocol::AlterClientQuotasRequest& request, Call& call) const;

 private:
  Mode& mode_;
};

}  // namespace weir::log::broker
