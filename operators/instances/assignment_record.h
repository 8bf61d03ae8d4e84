#pragma once

#include "operators/instances/task_spec.h"
#include "operators/task/stamp.h"

#include <weir/operators/task_time.h>
#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// What the instances of an application tell each other (docs/internals/formats/assignment.md).

namespace weir::internal {

inline std::string assignment_topic_name(std::string_view application_id) {
  return std::string(application_id).append("-weir-assignment");
}

// Equal for instances that have the same tasks. Only those can compare indexes of tasks.
std::uint32_t layout_of(std::span<const TaskSpec> tasks);

// Everything that the placement needs to know of one instance. It replaces its earlier reports.
struct InstanceReport {
  struct Content {
    std::uint32_t layout = 0;
    bool is_leaving = false;
    // By member id of a stream thread: the inputs of the tasks that it runs or is about to.
    std::map<std::string, std::set<TopicPartition>> claims = {};
    // Indexes of other instances' tasks whose state it has.
    std::set<std::uint32_t> stale = {};
    std::set<std::uint32_t> current = {};

    friend bool operator==(const Content&, const Content&) = default;
  };

  std::uint64_t sequence = 0;
  // Its author had read these offsets of the topic: [read_from, read_to).
  Offset read_from;
  Offset read_to;
  Content content;
};

// The outcome of one pass of a FrontierCheck.
struct FrontierReport {
  std::size_t sub_topology = 0;
  std::uint32_t author = 0;  // its rank among the stream threads of the group
  Stamp frontier;
  Timestamp target_time = 0;
  std::optional<TaskWait> wait = {};  // set while the round continues
};

struct AssignmentMessage {
  std::uint32_t layout = 0;
  std::optional<InstanceReport> report = {};
  std::vector<FrontierReport> frontiers = {};
};

std::string encode_assignment_message(const AssignmentMessage& message);
// nullopt if the bytes are something else.
std::optional<AssignmentMessage> decode_assignment_message(ByteView bytes);

}  // namespace weir::internal
