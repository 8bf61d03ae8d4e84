#pragma once

#include <weir/operators/async_session.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/lease.h>
#include <weir/state/checkpoint_store.h>

#include <memory>
#include <string>

namespace weir::internal {

class LaneStamps;
class LaneTrace;
class SessionCalls;
class StoreRegistry;

// What a session processor borrows from its application or from its own SessionDirectory.
struct SessionHost {
  std::string application_id = {};                // empty: a standalone processor
  std::string process_id = {};                    // empty: no identity survives a restart
  state::CheckpointDatabase* database = nullptr;  // null: state is kept in memory
  Executor* executor = nullptr;                   // null: the polling thread builds checkpoints
  StoreRegistry* registry = nullptr;              // serves the state as `query_name`
  std::string query_name = {};
  LaneStamps* stamps = nullptr;          // null: no input or output has stamps
  bool has_repartitioned_input = false;  // so its keys need no PlacementGuard
  bool accepts_split = false;            // keep: in the application's weir.upgrade.accept
  std::string status_dir = {};           // for the status file; empty: the group's in state_dir
  FileSystem* files = nullptr;           // of status_dir
  bool allows_early_commits = false;     // by the application's weir.commit.early
  std::int32_t families = 0;             // of the input; 0: the processor chooses them
  MetricsRegistry* metrics = nullptr;    // for figures that SessionStatus lacks; null: its own
  // See Environment.
  std::function<Status()> before_commit = {};
  std::function<Status()> while_draining = {};  // as in SessionEngine::Parts
  bool logs_dead_letters = true;
  bool is_replay = false;
  SessionCalls* calls = nullptr;                // null: nobody can wait for a record
  std::shared_ptr<const LaneTrace> trace = {};  // null unless a key is traced
  const Lease* query_lease = nullptr;  // set by the processor; see StoreRegistry::publish()
};

// As for plans_topic_of(). Lanes use the topic of their application.
inline const std::string& plans_owner_of(const SessionProcessorOptions& options,
                                         const SessionHost& host) {
  return host.application_id.empty() ? options.group : host.application_id;
}

// Exactly one of the two is set.
struct SessionHandlers {
  SessionHandler blocking = {};
  AsyncSessionHandler coroutine = {};
};

// As SessionProcessor::open().
Result<std::unique_ptr<SessionProcessor>> open_sessions(Backend& backend, const Clock& clock,
                                                        SessionProcessorOptions options,
                                                        SessionHandlers handlers,
                                                        SessionHost host = {});

}  // namespace weir::internal
