#pragma once

#include "log/cluster/node/shard_context.h"
#include "log/coordinator/runtime/view_watch.h"
#include "log/format/metadata/metadata_delta.h"
#include "log/format/protocol/shard_messages.h"

#include <map>
#include <memory>

namespace weir::log {

// Appends transaction markers to the partitions that this node leads, and acknowledges them when
// they are committed. Each sequence number of a MarkerSender is appended at most once.
//
// A marker is accepted only from the coordinator epoch that this node's metadata has. So every
// later leader of the partition knows that epoch too, and does not let a deposed coordinator verify
// a write that follows the marker.
//
// Bounds: for each coordinator, the markers of the five seconds before its last message.
class MarkerWriter {
 public:
  explicit MarkerWriter(const ShardContext& context);
  // After the replicas have applied it.
  void apply(const MetadataDelta& delta);

 private:
  using Marker = protocol::WriteMarkers::NumberedMarker;
  struct Written {
    Offset end;
    std::unique_ptr<ViewWatch> watch;  // null once it is committed
  };
  struct Coordinator {
    LeaderEpoch epoch = kNoLeaderEpoch;
    std::int64_t lowest_sequence = 0;
    std::map<std::int64_t, Written> written;
  };
  void on_marker(const Peer& from, const Marker& marker, std::int64_t lowest_sequence);
  void append(const Peer& from, const Marker& marker, Coordinator& coordinator);
  void check(const Peer& from, Coordinator& coordinator, std::int64_t sequence);
  protocol::MarkersWritten& reply_to(const Peer& peer);

  const ShardContext& context_;
  std::map<PartitionId, Coordinator> coordinators_;
  std::map<std::pair<NodeId, Uuid>, protocol::MarkersWritten> replies_;
};

}  // namespace weir::log
