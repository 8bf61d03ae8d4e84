#pragma once

#include "log/client/embedded/embedded_admin.h"
#include "log/client/embedded/maintained_directory.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/internal/host_owned.h>

#include <memory>

namespace weir::log {

// Threading: set before the log is handed out.
struct EmbeddedLog::State {
  weir::internal::HostOwned::Pin executor;  // that of the options
  std::unique_ptr<MaintainedDirectory> maintained;
  LogDirectory* directory = nullptr;  // of `maintained`
  std::unique_ptr<EmbeddedAdmin> admin;
};

}  // namespace weir::log
