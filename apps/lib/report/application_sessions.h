#pragma once

#include "apps/lib/report/application_status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// A record that is not finished, from a session status.
struct UnfinishedRecord {
  TopicPartition partition = {};
  std::int64_t offset = 0;
  std::optional<std::string> session = {};  // as printed_session() shows it
  std::string state = {};
  std::int64_t age_ms = 0;
  std::int64_t state_ms = 0;
  std::int64_t failures = 0;
  std::int64_t behind = 0;
  std::string cause = {};
  std::optional<std::int64_t> retry_in_ms = {};

  // It has failed repeatedly or for long, or its handler or its dead letter is overdue.
  bool is_stuck() const;
  // The call of its handler is overdue, whether or not earlier attempts have failed.
  bool is_hung() const;
  // What holds it up, in sentences.
  std::string text() const;
};

// The oldest first. Errors: kCorrupt.
Result<std::vector<UnfinishedRecord>> unfinished_records(const InstanceStatus& instance);

// /apps/{a}/sessions. `session` is the printed form of the only session to list.
// Errors: kCorrupt.
Result<Json> application_sessions_json(const ApplicationStatus& status,
                                       const std::vector<SessionGroup>& groups,
                                       const std::optional<std::string>& session);

}  // namespace weir::report
