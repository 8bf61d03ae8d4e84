#pragma once

#include "apps/lib/report/json.h"
#include "apps/lib/report/session_groups.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/application_runs.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir {
class App;
class SessionProcessor;
}  // namespace weir

namespace weir::report {

// A process that runs an application, as far as it is known.
struct ApplicationInstance {
  std::string id = {};
  std::string server = {};   // its application.server, for display only
  std::string address = {};  // where the console may ask it
  App* app = nullptr;        // set if it is in this process
  SessionProcessor* processor = nullptr;
  bool is_live = false;  // it has answered
  std::string error = {};
  std::optional<AppSnapshot> snapshot = {};
  std::set<TopicPartition> partitions = {};  // assigned to it
  std::set<std::string> member_ids = {};
  // Set if it is a member that should answer: how it does not, as in "does not answer at ADDRESS".
  std::string silence = {};
  std::optional<Timestamp> answered_at = {};  // before its silence
  std::string holder = {};                    // its process, if a silent one still exists
  std::string recorded_address = {};          // of its status pages, whether or not they answer

  bool is_local() const { return app != nullptr || processor != nullptr; }
};

// Uncommitted input of an instance that has not responded.
struct WaitingInput {
  TopicPartition partition = {};
  Offset offset = kNoOffset;  // committed
  Timestamp since = 0;
  std::string instance = {};  // empty if no member has the partition
};

// An instance that has left its groups without a clean stop, and that nobody has replaced.
struct LostRun {
  std::string instance = {};
  std::int64_t session_timeout_ms = 0;  // 0 if it is unknown
  std::string holder = {};              // its process, if that still exists
};

// A store of debezium_table() that has failed rows, or that could not be read.
struct FailedRowStore {
  std::string name = {};
  std::string message = {};  // of its first row, or the error
  bool is_read = true;
};

// A pipeline, or a standalone session processor, at one moment.
struct ApplicationStatus {
  std::string id = {};
  bool is_sessions = false;
  std::vector<ApplicationInstance> instances = {};
  // What the plan and the committed offsets tell. Set only if no instance has given a snapshot.
  std::optional<AppSnapshot> recorded = {};
  std::vector<SessionGroup> sessions = {};
  std::vector<std::string> planned_inputs = {};  // from the recorded plan
  std::string state = "NOT_RUNNING";
  std::string error = {};
  bool is_live = false;
  bool is_partial = false;
  std::optional<std::int64_t> age_ms = {};
  std::string note = {};
  std::optional<internal::RunFailure> failure = {};  // recorded, and not overcome yet
  std::optional<LostRun> lost = {};
  std::optional<WaitingInput> waiting = {};
  std::vector<FailedRowStore> failed_rows = {};

  // Whether a process runs it, or may do so.
  bool is_running() const {
    return state != "NOT_RUNNING" && state != "ERROR" && state != "CREATED";
  }
  // Those of the instances, or else the recorded one. Never empty.
  std::vector<const AppSnapshot*> snapshots() const;
  const AppSnapshot& graph() const { return *snapshots().front(); }
  // The topics that it reads and others write, including those of global tables. An instance can
  // add to the planned ones, but cannot hide one from permission checks.
  std::set<std::string> input_topics() const;
};

// Replaces error messages, which may quote records. Sessions are left out.
ApplicationStatus without_record_text(ApplicationStatus status);

// {"application", "coverage"}, which every response about an application starts with.
Json application_heading_json(const ApplicationStatus& status);

// Adds `value` to `sum` unless it is unknown. It saturates, because other processes report the values.
void add_known(std::int64_t& sum, std::int64_t value);
// null for the negative values that stand for "unknown" in a snapshot.
Json wide_if_known(std::int64_t value);
// "45 seconds", "9 minutes".
std::string duration_words(std::int64_t ms);
// "1 record", "3 records".
std::string count_words(std::int64_t count, std::string_view noun);

}  // namespace weir::report
