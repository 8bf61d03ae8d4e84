#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/fetch_memory.h"
#include "log/server/broker/fetch_session.h"

namespace weir::log::broker {

// Fetch. A response refers to the stored batches and does not copy them. A waiting fetch holds no
// records.
class FetchHandler {
 public:
  explicit FetchHandler(const BrokerOptions& options)
      : bytes_max_(options.fetch_bytes_max), memory_(options.fetch_memory_bytes) {}

  void fetch(const protocol::FetchRequest& request, Call& call) const;

 private:
  const std::size_t bytes_max_;
  mutable FetchMemory memory_;
  const std::shared_ptr<FetchSessionBudget> sessions_ = std::make_shared<FetchSessionBudget>();
};

}  // namespace weir::log::broker
