#pragma once

#include "log/directory/log_manager.h"

#include <weir/log/embedded_log.h>

namespace weir::log {

// What recovery found in the partitions that are open or failed to open.
RecoveryResult collect_recovery_result(const DirectoryContext& context, const LogManager& logs);

}  // namespace weir::log
