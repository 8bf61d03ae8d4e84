#pragma once

#include <weir/operators/internal/nodes.h>

#include <cstdint>
#include <memory>
#include <string>

// Stream::assume_partitioned().

namespace weir::internal {

// Checks on a sample of records that equal keys are in one partition.
class PartitionClaim {
 public:
  PartitionClaim(const NodeSlot& slot, TaskContext& task);

  // Whether to check the next record.
  bool is_due() {
    ++records_;
    return records_ <= kRecordsAtStart || records_ % kInterval == 0;
  }
  // Fails the task if the key contradicts the claim.
  void check(ByteView key);

 private:
  static constexpr std::uint64_t kRecordsAtStart = 4096;
  static constexpr std::uint64_t kInterval = 31;  // prime, so that periodic input is covered

  NodeSite site_;
  NodeId id_;
  bool needs_default_partitioner_;
  std::uint64_t records_ = 0;
};

template <class K, class V>
class PartitionClaimNode final : public EmittingNode<K, V>, public Receiver<K, V> {
 public:
  PartitionClaimNode(const NodeSlot& slot, TaskContext& task)
      : site_{task, slot.name}, claim_(slot, task) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    if (!is_null_key(key) && claim_.is_due()) {
      key_.clear();
      if (!site_.guard(flow, [&] { append_bytes(*key, key_); })) {
        return;
      }
      claim_.check(key_);
    }
    this->emitter_.forward(key, value, flow);
  }

 private:
  NodeSite site_;
  PartitionClaim claim_;
  std::string key_;
};

template <class K, class V>
class PartitionClaimFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, V>(slot, wiring, make_node<PartitionClaimNode<K, V>>(slot, wiring.task()));
  }
};

}  // namespace weir::internal
