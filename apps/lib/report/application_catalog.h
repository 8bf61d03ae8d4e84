#pragma once

#include "apps/lib/report/application_watch.h"
#include "apps/lib/report/log_access.h"

#include <weir/log/internal/log_survey.h>
#include <weir/operators/app_snapshot.h>
#include <weir/operators/application_state.h>
#include <weir/operators/internal/application_runs.h>
#include <weir/runtime/backend.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir {
class App;
class SessionProcessor;
}  // namespace weir

namespace weir::report {

// Where applications are looked for. The log and the local applications outlive their users.
struct ApplicationSources {
  struct Local {
    std::string id;
    App* app = nullptr;  // exactly one of the two is set
    SessionProcessor* processor = nullptr;
  };

  Backend* log = nullptr;
  std::string state_dir = {};               // empty: none
  std::vector<Local> locals = {};           // in this process
  std::vector<std::string> addresses = {};  // of status pages, as the operator gave them
  // Lists the groups and topics of a cluster, because Admin waits for a node that is down. May be null.
  std::shared_ptr<log::LogSurvey> survey = {};
  std::string directory = {};  // the data directory, if `log` reads its files
  // Never null. Copies of the sources share it.
  std::shared_ptr<ApplicationWatch> watch = std::make_shared<ApplicationWatch>();
};

// The log and the state directory of `access`.
ApplicationSources application_sources(const LogAccess& access);
// Whether the log is a data directory that no process holds.
bool is_directory_at_rest(const ApplicationSources& sources);

// The applications that exist, whether or not they run.
struct ApplicationCatalog {
  struct Entry {
    bool is_sessions = false;  // a standalone session processor, named by its group
    std::optional<ApplicationPlan> plan = {};
    std::optional<Error> plan_error = {};
    std::set<std::string> addresses = {};  // those of ApplicationSources that have answered for it
    internal::ApplicationRuns runs = {};
  };

  std::map<std::string, Entry> entries = {};
  std::vector<std::string> errors = {};  // of sources that could not be read
  // False if only a permission is missing, or nothing listens at an address, as during a restart.
  bool has_outage = false;
  std::string plans_version = {};  // of the log's plans and runs in `entries`; empty if unknown
};

// Reads the recorded plans, the groups and the state directory, and asks each given address.
// Unchanged plans are taken from `earlier`, which may be null.
ApplicationCatalog read_application_catalog(const ApplicationSources& sources,
                                            const ApplicationCatalog* earlier);

// The message of an error, without the client's advice about its connection settings. That advice
// is wrong if only some nodes are down.
std::string outage_cause(const Error& error);

// Errors: those of get_status_page(); kNotFound (no such page); kCorrupt. None quotes the answer.
Result<AppSnapshot> ask_for_snapshot(const ApplicationSources& sources, const std::string& address);

}  // namespace weir::report
