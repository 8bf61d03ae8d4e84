#include "apps/cli/exit_codes.h"
#include "apps/cli/output.h"
#include "apps/weir/commands.h"

#include <weir/log/cluster_admin.h>

namespace weir::cli {
namespace {

// librdkafka takes the cluster's metadata from any bootstrap server. One that is cut off from the
// others would report stale leaders, and itself as the controller.
CommonOptions avoid_stale_servers(const CommonOptions& common) {
  CommonOptions location = common;
  if (location.bootstrap_server.find(',') == std::string::npos) {
    return location;
  }
  const Result<log::NodeAccess> access = LogHandle::locate_cluster(location);
  const auto admin = access.ok()
                         ? log::ClusterAdmin::open(access->bootstrap_servers, access->kafka_options)
                         : access.error();
  const Result<std::string> server = admin.ok() ? (*admin)->find_current_server() : admin.error();
  if (server.ok()) {
    location.bootstrap_server = *server;
  } else if (server.error().code() == Errc::kUnavailable && !common.quiet) {
    say("{}: warning: no controller was found, so answers may be stale; run `weir cluster "
        "status`\n",
        kProgram);
  }
  return location;
}

}  // namespace

int with_log(const CommonOptions& common, Access access,
             const std::function<Status(LogHandle&)>& command) {
  return with_log_for_transfer(avoid_stale_servers(common), access, command);
}

int with_log_for_transfer(const CommonOptions& common, Access access,
                          const std::function<Status(LogHandle&)>& command) {
  auto log = LogHandle::open(common, access);
  if (!log.ok()) {
    return report(kProgram, log.error());
  }
  const Status done = command(**log);
  const Status closed = (*log)->close();
  for (const Status* status : {&done, &closed}) {
    if (!status->ok()) {
      return report(kProgram, status->error());
    }
  }
  return kOk;
}

}  // namespace weir::cli
