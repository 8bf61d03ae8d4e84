#include "log/cluster/node/shard_context.h"

#include <utility>

namespace weir::log {

std::shared_ptr<ReplicaView> ShardContext::led_view(const TopicPartition& name) const {
  const Result<std::shared_ptr<ReplicaView>> found = parts_.view(name);
  return found.ok() && (*found)->is_leader() && !has_ended(**found) ? *found : nullptr;
}

Status ShardContext::request_topic(std::string_view topic) const {
  if (partition_count(topic) == 0) {
    parts_.request_topic(topic);
  }
  return {};
}

Result<std::shared_ptr<PartitionView>> ShardContext::open_led(const TopicPartition& name) const {
  if (std::shared_ptr<PartitionView> view = led_view(name)) {
    return view;
  }
  return Error(Errc::kClosed, "this node does not lead " + name.to_string());
}

bool ShardContext::has_current_high_watermark(const PartitionView& view) const {
  return static_cast<const ReplicaView&>(view).has_current_high_watermark();
}

bool ShardContext::is_cut_off(const PartitionView& view) const {
  return static_cast<const ReplicaView&>(view).is_cut_off();
}

void ShardContext::send_bytes(NodeId to, std::int16_t type,
                              const protocol::WireWriter& body) const {
  messenger.send(to, type, body.slices());
}

void ShardContext::on_bytes(std::int16_t type, BytesHandler handler) const {
  messenger.add_route(type, queue,
                      [handle = std::move(handler)](const Peer& from, SharedSlice body) {
                        handle(from.id, std::move(body));
                      });
}

}  // namespace weir::log
