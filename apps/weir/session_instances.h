#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::cli {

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

  // Whether it can stand for the present state of its partitions.
  bool is_current() const;
};

struct InstanceFilter {
  std::set<std::string> groups;        // empty: all
  std::optional<std::string> session;  // its bytes

  bool accepts(const std::string& group) const { return groups.empty() || groups.contains(group); }
};

// Returns one status for a processor, and one for each lanes operator of an application.
// Errors: those of http_get(); kNotFound (no such page, or only other groups); kCorrupt.
Result<std::vector<InstanceStatus>> query_instance(const std::string& address,
                                                   const InstanceFilter& filter);

// The programs that use a state directory. A saved status is omitted if a better one covers its
// partitions. Files that cannot be read are added to `errors`.
std::vector<InstanceStatus> find_instances(const std::string& state_dir,
                                           const InstanceFilter& filter,
                                           std::vector<Error>& errors);

Error unexpected_status_format(const std::string& from, const std::exception& mismatch);

}  // namespace weir::cli
