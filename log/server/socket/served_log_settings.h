#pragma once

#include "log/server/socket/server_config.h"

#include <weir/log/embedded_log.h>

namespace weir::log {

// Adds the log's settings to those that the broker describes. A server with listeners also warns of
// stored topic defaults that `options` does not repeat, because Kafka would drop them.
void adopt_log_settings(const LogDirectory& directory, const EmbeddedLogOptions& options,
                        ServerConfig& config);

}  // namespace weir::log
