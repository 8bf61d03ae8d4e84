#pragma once

#include "log/coordinator/api/transaction_api.h"
#include "log/server/broker/broker.h"

#include <memory>

namespace weir::log::broker {

// The node's coordinators in a cluster. Otherwise the directory's, which blocks on the disk.
std::shared_ptr<TransactionApi> transaction_api(LogDirectory& directory,
                                                const BrokerOptions& options);

}  // namespace weir::log::broker
