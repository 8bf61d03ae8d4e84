#pragma once

#include "apps/lib/cli/log_handle.h"
#include "apps/lib/report/log_access.h"

namespace weir::cli {

// The log of the command line, for the report layer. `log` outlives the result.
inline report::LogAccess access_of(LogHandle& log, const CommonOptions& common) {
  return {&log.backend(),      log.embedded(), log.bootstrap_servers(),
          log.kafka_options(), common.data,    log.state_directory()};
}

}  // namespace weir::cli
