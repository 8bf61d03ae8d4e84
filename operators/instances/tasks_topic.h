#pragma once

#include <string>
#include <string_view>

namespace weir::internal {

// An empty topic with one partition for each family of an input that has grown. The group assigns its
// partitions in place of the input's, of which most stand for no task.
inline std::string tasks_topic_name(std::string_view application_id, std::string_view input) {
  return std::string(application_id).append("-").append(input).append("-tasks");
}

}  // namespace weir::internal
