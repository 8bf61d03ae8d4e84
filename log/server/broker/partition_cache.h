#pragma once

#include "log/directory/log_directory.h"
#include "log/server/broker/mode.h"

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
  PartitionCache(LogDirectory& directory, Mode& mode) : directory_(directory), mode_(mode) {}

  // Errors: those of Replicas::open(); kClosed if `use` needs the leader and this is a follower,
  // or if it is kLeader and the replica is cut off.
  Result<Replica> open(const std::string& topic, std::int32_t index,
                       PartitionUse use = PartitionUse::kLeader);
  // On any node. It is true if this node cannot tell yet. A handler asks this before it copies
  // the name for each partition, because a request can have a long name and many partitions.
  bool exists(const std::string& topic, std::int32_t index) const;
  // Errors: kUnknownTopic; kClosed if this node cannot tell yet. The name may belong to another
  // topic by the time that it is opened, so compare the ID of the partition.
  Result<std::string> name_of(const Uuid& topic_id);

 private:
  struct Slot {
    std::weak_ptr<PartitionView> log;  // an idle connection must not keep deleted files open
    const ReplicaView* view = nullptr;
    bool can_append = false;
  };
  Result<Replica> find(const std::string& topic, std::int32_t index, PartitionUse use);
  void forget_if_outdated();

  LogDirectory& directory_;
  Mode& mode_;
  std::uint64_t generation_ = 0;
  std::map<std::string, std::map<std::int32_t, Slot>> topics_;
  std::map<Uuid, std::string> names_;
};

}  // namespace weir::log::broker
