#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/output.h"
#include "apps/weir/commands.h"
#include "apps/weir/outage_policy.h"

#include <weir/log/cluster_admin.h>
#include <weir/log/internal/remote_waits.h>

namespace weir::cli {
namespace {

// librdkafka takes the cluster's metadata from any bootstrap server. One that is cut off from the
// others would report stale leaders, and itself as the controller.
CommonOptions avoid_stale_servers(const CommonOptions& common, const log::NodeAccess& cluster) {
  CommonOptions location = common;
  const auto admin = log::ClusterAdmin::open(cluster.bootstrap_servers, cluster.kafka_options);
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
  if (common.bootstrap_server.find(',') == std::string::npos) {
    return with_log_for_transfer(common, access, command);
  }
  const Result<log::NodeAccess> cluster = LogHandle::locate_cluster(common);
  if (!cluster.ok()) {
    return report(kProgram, cluster.error());
  }
  // The choice of a server and the connection to it share one timeout.
  const auto watch = log::watch_silence(cluster->bootstrap_servers, cluster->kafka_options);
  return with_log_for_transfer(avoid_stale_servers(common, *cluster), access, command);
}

int with_log_for_transfer(const CommonOptions& common, Access access,
                          const std::function<Status(LogHandle&)>& command, AtOutage at_outage) {
  LogWait wait(at_outage);
  std::unique_ptr<LogHandle> log;
  const Result<bool> goes_on = wait.run_until_signal([&]() -> Status {
    WEIR_TRY_ASSIGN(log, wait.open(common, access));
    return {};
  });
  if (log == nullptr) {
    return goes_on.ok() ? kOk : report(kProgram, goes_on.error());
  }
  Status done = *goes_on ? command(*log) : Status();
  if (!done.ok() && exit_code(done.error()) == kTimedOut && log->embedded() == nullptr) {
    done = as_incomplete(done.error());
  }
  const Status closed = log->close();
  const Status& outcome = done.ok() ? closed : done;
  return outcome.ok() ? kOk : report(kProgram, outcome.error());
}

}  // namespace weir::cli
