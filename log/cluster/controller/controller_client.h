#pragma once

#include "log/cluster/controller/controller_types.h"
#include "log/cluster/net/node_context.h"
#include "log/cluster/raft/quorum.h"
#include "log/format/metadata/acl.h"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

namespace control {
class CallQueue;
}

// Sends requests to the active controller, and repeats them until it replies or `timeout` passes.
// Repeating is harmless. After a timeout, the code is REQUEST_TIMED_OUT and the outcome is unknown.
// A successful change is in this node's image before its callback runs.
//
// Threading: thread-safe; no call blocks. Callbacks run once, on NodeContext::control, unless the
//            node stops first. They must not block.
// Bounds:    kPartitionsPerCallMax, kItemsPerCallMax and kCallsPendingMax.
class ControllerClient {
 public:
  using Done = std::function<void(ControllerResult)>;
  // One result for each item of the request, if `whole` is ok.
  using EachDone = std::function<void(ControllerResult whole, std::vector<ControllerResult> each)>;
  struct Options {
    Duration timeout = std::chrono::seconds(10);
    bool validate_only = false;
  };

  ControllerClient(NodeContext& context, Quorum& quorum);
  ~ControllerClient();
  // On NodeContext::control, from the quorum's listener.
  void on_applied();
  void on_leadership();

  // kNoNode while none is known.
  NodeId controller() const;

  // `assignment` lists the replicas of each new partition. If it is empty, the controller places
  // them.
  void create_topic(TopicSpec spec, std::vector<NodeIds> assignment, Options options, Done done);
  void grow_topic(std::string name, std::int32_t partitions, std::vector<NodeIds> assignment,
                  Options options, Done done);
  void delete_topic(Uuid topic_id, Options options, Done done);
  void alter_topic(std::string name, TopicConfig set, std::vector<std::string> remove,
                   Options options, Done done);
  void create_acls(std::vector<Acl> acls, Options options, Done done);
  void delete_acls(std::vector<Acl> acls, Options options, Done done);
  // See plan_setting_changes().
  void change_settings(const std::vector<MetadataRecord>& wanted, Options options, Done done);
  // Creates a coordinator's topic unless it exists.
  void create_internal_topic(std::string name, Options options, Done done);

  using Reassignment = PartitionMove;
  void reassign(std::vector<Reassignment> moves, Options options, EachDone done);
  using Election = ElectionType;
  void elect_leaders(Election kind, std::vector<TopicPartition> partitions, Options options,
                     EachDone done);
  // Forgets a fenced node that hosts no replica, and removes it from the quorum.
  void unregister_node(NodeId node, Options options, Done done);
  // The leader's view. Contact times are converted to this node's clock.
  void describe_quorum(Options options, std::function<void(ControllerResult, QuorumStatus)> done);

  // The ids [first, first + count), which no other call ever gets.
  void allocate_producer_ids(
      Options options,
      std::function<void(ControllerResult, ProducerId first, std::int32_t count)> done);
  // The new states arrive through the metadata log. If an item fails with INELIGIBLE_REPLICA, its
  // partition epoch was current, and neither this request nor a delayed copy of it takes effect.
  void alter_partitions(std::int64_t broker_epoch, const std::vector<IsrChange>& changes,
                        Options options, EachDone done);
  // By topic id.
  void report_growth(const std::map<Uuid, std::vector<ParentReport>>& reports, Options options,
                     Done done);

 private:
  NodeContext& context_;
  const std::unique_ptr<control::CallQueue> calls_;
};

}  // namespace weir::log
