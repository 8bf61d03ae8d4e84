#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/net/node_context.h"
#include "log/cluster/replica/replica_view.h"
#include "log/format/metadata/metadata_delta.h"

#include <functional>
#include <memory>

namespace weir::log {

// The replicas on this node. They take their roles only after the metadata has the registration of
// this incarnation, because an earlier one may have led with records that are gone.
//
// Threading: confined to NodeContext::replication, except as noted.
class ReplicaManager {
 public:
  // `on_unfit` is for NodeLifecycle::set_unfit(), and is called when that list changes.
  ReplicaManager(NodeContext& context, ControllerClient& controller,
                 std::function<void(std::vector<TopicPartition>)> on_unfit);
  ~ReplicaManager();
  void start();
  void apply(const MetadataDelta& delta);
  // Until the release, no leader on this node advances its high watermark. Returns their views.
  std::vector<std::shared_ptr<ReplicaView>> hold_high_watermarks();
  void release_high_watermarks();
  // Ends all views. Called after the queues have stopped.
  void close();

  // The rest is thread-safe.

  // The view of the current epoch, of a leader or a follower.
  // Errors: kUnknownTopic; kClosed if this node has no role for the partition.
  Result<std::shared_ptr<ReplicaView>> view(const TopicPartition& name) const;
  // DeleteRecords on a leader; followers adopt the new start. kNoOffset: the high watermark. It
  // blocks on the disk. Errors: as view() and LogDirectory::delete_records().
  Status delete_records(const TopicPartition& name, Offset before);
  // The values are at most a second old.
  void collect(std::vector<MetricSample>& samples) const;

 private:
  class Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace weir::log
