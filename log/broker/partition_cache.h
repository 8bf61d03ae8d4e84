#pragma once

#include "log/storage/log_directory.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace weir::log::broker {

// The partitions that one connection uses, so that a request takes no lock of the directory.
// The metadata log is not visible through it.
// Threading: confined to the connection.
class PartitionCache {
 public:
  enum class Use { kRead, kAppend };

  explicit PartitionCache(LogDirectory& directory) : directory_(directory) {}

  // Errors: those of LogDirectory::partition() and partition_for_append().
  Result<std::shared_ptr<Partition>> open(const std::string& topic, std::int32_t index,
                                          Use use = Use::kRead);
  bool exists(const std::string& topic, std::int32_t index);

 private:
  struct Slot {
    std::weak_ptr<Partition> partition;  // an idle connection must not keep deleted files open
    Use use = Use::kRead;
  };

  LogDirectory& directory_;
  std::uint64_t generation_ = 0;
  std::map<std::string, std::map<std::int32_t, Slot>> topics_;
  // The last topic that did not exist. The directory's error for one is expensive, because it
  // suggests a similar name, and a request can ask for thousands of its partitions.
  std::string missing_topic_;
};

}  // namespace weir::log::broker
