#pragma once

#include "log/coordinator/api/transaction_api.h"
#include "log/server/broker/broker.h"
#include "log/server/broker/wait_list.h"

#include <functional>
#include <memory>

namespace weir::log::broker {

// Gives the coordinators for a request of the connection that has these waits.
using TransactionAccess = std::function<std::shared_ptr<TransactionApi>(WaitList&)>;

// The node's coordinators in a cluster. Otherwise the directory's, which is confined to the connection
// and parks a request among its waits until the records are durable.
TransactionAccess transaction_access(LogDirectory& directory, const BrokerOptions& options);

}  // namespace weir::log::broker
