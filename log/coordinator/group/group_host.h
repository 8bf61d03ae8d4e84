#pragma once

#include "log/coordinator/group/group_messages.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

// The two ports between GroupManager and its driver.

namespace weir::log {

class GroupManager;
class MetadataImage;

// A record of `__consumer_offsets`; a tombstone if it has no value.
struct GroupRecord {
  std::string key = {};
  std::optional<std::string> value = {};
};

// What GroupManager needs from the shard that drives it. No method calls back into the manager.
class GroupHost {
 public:
  virtual ~GroupHost() = default;
  // Appends the records as one batch and does not wait. After NONE, the batch is either committed
  // in its turn or the shard is closed. Any other Kafka error code means that nothing was appended;
  // INVALID_COMMIT_OFFSET_SIZE stands for a batch that is too large.
  virtual std::int16_t append(std::span<const GroupRecord> records) = 0;
  // Calls `reader` once, inline.
  virtual void read_metadata(const std::function<void(const MetadataImage&)>& reader) const = 0;
  // Rises after a topic is created, grown or deleted.
  virtual std::uint64_t metadata_generation() const = 0;
  // Whether the group has committed offsets.
  virtual bool has_offsets(const std::string& group) const = 0;
};

using GroupOperation = std::function<void(GroupManager&, GroupTime, GroupEffects&)>;

// Runs operations on the manager that holds a group.
// Threading: thread-safe. The callbacks run on any thread and must not block.
class GroupExecutor {
 public:
  virtual ~GroupExecutor() = default;
  // Runs `operation` and carries out its effects. `done` gets NONE once all that the shard has
  // appended so far is committed. After another code the operation may or may not have run.
  virtual void execute(const std::string& group, GroupOperation operation,
                       std::function<void(std::int16_t code)> done) = 0;
};

}  // namespace weir::log
