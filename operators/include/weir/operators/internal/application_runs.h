#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

// What applications record in the log about their runs, so that a tool can tell a clean stop from a
// crash or a failure (docs/internals/formats/recorded_plan.md). Not part of the public API.

namespace weir::internal {

// An instance that has joined its groups and has not stopped since.
struct InstanceRun {
  Timestamp recorded_at = 0;
  std::int64_t session_timeout_ms = 0;
  std::int64_t commit_interval_ms = 0;
  std::string address = {};  // of its status pages; empty if it is unknown
};

// The last error that stopped an instance.
struct RunFailure {
  Timestamp at = 0;  // of the first run that ended with it
  // The input record that caused it. The topic is empty if no record did.
  TopicPartition partition = {};
  Offset offset = kNoOffset;
  std::string message = {};

  bool has_record() const { return !partition.topic.empty(); }
};

struct ApplicationRuns {
  std::map<std::string, InstanceRun> instances = {};  // by process id
  std::optional<RunFailure> failure = {};
};

// By application id. Entries that cannot be parsed are ignored. Errors: the log's.
Result<std::map<std::string, ApplicationRuns>> read_application_runs(Backend& log);

// Writes the entries in which `wanted` differs from `recorded`. Errors: the log's.
// Bounds: gives up a delivery after three seconds.
Status write_application_runs(Backend& log, const std::string& application_id,
                              const ApplicationRuns& recorded, const ApplicationRuns& wanted);

}  // namespace weir::internal
