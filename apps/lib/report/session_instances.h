#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <nlohmann/json.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir {
struct SessionStatus;
}

namespace weir::report {

// The session status of one group in one process, from its endpoint or its status file.
struct InstanceStatus {
  nlohmann::ordered_json json;
  std::string from;  // URL or path
  bool is_live = false;
  std::int64_t age_ms = 0;
  std::string group = {};
  bool is_running = false;
  std::set<TopicPartition> partitions = {};         // assigned, including `waiting`
  std::set<TopicPartition> waiting = {};            // assigned but not started
  std::map<std::string, std::int32_t> inputs = {};  // partition counts; empty from version 0.2
  bool has_key_sessions = true;
  std::string dead_letter_topic = {};  // empty from version 0.2, or if each input has its own
  std::string stall = {};              // why it makes no progress; empty if it does
  std::int64_t stalled_ms = 0;

  // Whether it can stand for the present state of its partitions.
  bool is_current() const;
};

struct InstanceFilter {
  std::set<std::string> groups;                // empty: all
  std::optional<std::string> session;          // its bytes
  Duration timeout = std::chrono::seconds(5);  // for each endpoint

  bool accepts(const std::string& group) const { return groups.empty() || groups.contains(group); }
};

// Returns one status for a processor, and one for each lanes operator of an application.
// Errors: those of get_status_page(); kNotFound (no such page, or only other groups); kCorrupt.
Result<std::vector<InstanceStatus>> query_instance(const std::string& address,
                                                   const InstanceFilter& filter);

// The status of a processor in this process. Errors: kCorrupt.
Result<InstanceStatus> local_instance_status(const SessionStatus& status);

// The address in the file http.address of a program's state folder.
std::optional<std::string> read_http_address(const std::string& state_dir, const std::string& name);

// Adds the statuses that are saved in a state directory to `live`, as find_instances() does.
std::vector<InstanceStatus> with_saved_instances(std::vector<InstanceStatus> live,
                                                 const std::string& state_dir,
                                                 const InstanceFilter& filter,
                                                 std::vector<Error>& errors);

// The programs that use a state directory. A saved status is omitted if a better one covers its
// partitions. Files that cannot be read are added to `errors`.
std::vector<InstanceStatus> find_instances(const std::string& state_dir,
                                           const InstanceFilter& filter,
                                           std::vector<Error>& errors);

// Sessions are any bytes. Those that cannot be shown as text are printed, and given, as 0x and hex.
std::string printed_session(const std::string& bytes);
std::string session_bytes(const std::string& given);
// The printed session of a row of "stuck" or "quarantined"; nullopt for a record without one.
std::optional<std::string> session_of_row(const nlohmann::ordered_json& row);

Error unexpected_status_format(const std::string& from, const std::exception& mismatch);

}  // namespace weir::report
