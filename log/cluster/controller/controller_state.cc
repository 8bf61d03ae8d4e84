#include "log/cluster/controller/controller_state.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

namespace weir::log::control {
namespace {

std::size_t bytes_in_batch(const MetadataRecord& record) {
  constexpr std::size_t kRecordHeaderBytesMax = 24;
  return encode_metadata_record(record).size() + kRecordHeaderBytesMax;
}

}  // namespace

ControllerState::ControllerState(ControllerSettings settings, MetadataImage image, Offset log_end)
    : settings_(std::move(settings)),
      image_(std::move(image)),
      rng_(settings_.seed),
      log_end_(log_end) {}

bool ControllerState::is_active(NodeId node) const {
  const BrokerImage* registered = image_.broker(node);
  return registered != nullptr && registered->is_active();
}

bool ControllerState::is_unfit(NodeId node, const std::string& topic, PartitionId index) const {
  const auto found = unfit_.find(node);
  return found != unfit_.end() && !found->second.empty() && found->second.contains({topic, index});
}

void ControllerState::write(MetadataRecord record) {
  make_room(1, bytes_in_batch(record));
  append(std::move(record));
}

ControllerResult ControllerState::write_atomically(std::vector<MetadataRecord> records,
                                                   CallFlags flags) {
  std::size_t bytes = 0;
  for (const MetadataRecord& record : records) {
    bytes += bytes_in_batch(record);
  }
  if (bytes > kBatchBytesMax) {
    return {error::kPolicyViolation,
            fmt::format("the change needs {} bytes of metadata and the limit is {}; split it into "
                        "several requests",
                        bytes, kBatchBytesMax)};
  }
  if (!flags.validate_only && !records.empty()) {
    make_room(records.size(), bytes);
    for (MetadataRecord& record : records) {
      append(std::move(record));
    }
  }
  return {};
}

void ControllerState::make_room(std::size_t records, std::size_t bytes) {
  if (batches_.empty() || batches_.back().records.size() + records > kBatchRecordsMax ||
      batches_.back().bytes + bytes > kBatchBytesMax) {
    batches_.emplace_back();
  }
  batches_.back().bytes += bytes;
}

void ControllerState::append(MetadataRecord record) {
  WEIR_ASSERT(!batches_.empty());
  const Status applied = image_.apply(record);
  WEIR_ASSERT(applied.ok());
  batches_.back().records.push_back(std::move(record));
  ++queued_;
  ++written_;
}

void ControllerState::pop_batch(Offset log_end) {
  WEIR_ASSERT(!batches_.empty());
  WEIR_ASSERT(queued_ >= batches_.front().records.size());
  queued_ -= batches_.front().records.size();
  batches_.pop_front();
  log_end_ = log_end;
}

ControllerResult unknown_partition(const TopicPartition& name) {
  return {error::kUnknownTopicOrPartition,
          fmt::format("partition {} does not exist", name.to_string())};
}

NodeIds without(NodeIds nodes, const NodeIds& others) {
  std::erase_if(nodes, [&others](NodeId node) { return has_node(others, node); });
  return nodes;
}

NodeIds among(NodeIds nodes, const NodeIds& others) {
  std::erase_if(nodes, [&others](NodeId node) { return !has_node(others, node); });
  return nodes;
}

}  // namespace weir::log::control
