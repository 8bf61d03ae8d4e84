#pragma once

#include "log/coordinator/api/sharded_groups.h"
#include "log/coordinator/share/share_coordinator.h"
#include "log/directory/directory_shard_host.h"
#include "log/directory/in_process_members.h"

namespace weir::log {

// The group and share coordinators of a standalone directory, which are the shards of a cluster node
// on a LocalExecutor. Requests through the two APIs need a helper of that executor, or a thread that
// waits in it. In-process clients use DirectoryGroups.
//
// Threading: thread-safe, except as noted. Ownership: the arguments outlive it.
class DirectoryCoordinators {
 public:
  DirectoryCoordinators(const DirectoryContext& context, const MetadataCache& cache,
                        InternalTopics& topics, Checkpointer& checkpointer, TieringService& tiering)
      : options_(context.options),
        checkpointer_(checkpointer),
        executor_(context.clock),
        host_(executor_, context, cache, topics, tiering),
        members_(context.clock),
        group_shards_(host_, kOffsetsTopic,
                      [this](std::shared_ptr<PartitionView> view) {
                        return std::make_shared<GroupShard>(host_, std::move(view), options_.groups,
                                                            &members_);
                      }),
        groups_(group_shards_),
        share_(host_) {}
  ~DirectoryCoordinators() { host_.queue.stop(); }

  const LogDirectoryOptions& options() const { return options_; }
  LocalExecutor& executor() { return executor_; }
  const ShardHost& host() const { return host_; }
  GroupApi& groups() { return groups_; }
  ShareCoordinator& share_state() { return share_; }
  // These two are confined to the executor.
  ShardSet<GroupShard>& group_shards() { return group_shards_; }
  InProcessMembers& members() { return members_; }

  // For the executor's timer owner: does what is due, and returns the time until the next call.
  Duration tick() {
    executor_.run_due();
    host_.carry_out_trims(checkpointer_);
    return executor_.next_timer();
  }

 private:
  const LogDirectoryOptions& options_;
  Checkpointer& checkpointer_;
  LocalExecutor executor_;
  DirectoryShardHost host_;
  InProcessMembers members_;
  ShardSet<GroupShard> group_shards_;
  ShardedGroups groups_;
  ShareCoordinator share_;
};

}  // namespace weir::log
