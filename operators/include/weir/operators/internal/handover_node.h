#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/source_node.h>

#include <memory>
#include <string>

// A repartition without a topic, for a writer and a reader that are the same single task.

namespace weir::internal {

// Forwards what the reader of the topic would have decoded.
template <class K, class V>
class HandoverNode final : public EmittingNode<K, V>, public Receiver<K, V> {
 public:
  explicit HandoverNode(const NodeSite& site) : site_(site) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      return;
    }
    const SourceValue& source = site_.task.source_value();
    if (kIsCheapToDecode<V> || (source.object == &value && source.type == &kTypeTag<V>)) {
      this->emitter_.forward(key, value, flow);
    } else if (pass_through_serde(value, flow)) {
      this->emitter_.forward(key, value_.get(), flow);
    }
  }

 private:
  // A serde may omit a member, or refuse the value.
  bool pass_through_serde(const V& value, const Flow& flow) {
    NullableBytes written;
    const auto write = [&] {
      bytes_.clear();
      written = append_bytes(value, bytes_) ? NullableBytes(ByteView(bytes_)) : NullableBytes();
    };
    return site_.guard(flow, write, ErrorStage::kProduction) &&
           site_.read(flow, "value", [&] { return value_.read(written, nullptr); });
  }

  NodeSite site_;
  std::string bytes_;
  SourceField<V> value_;
};

// Null for a value whose serde may wait for a schema registry, which only a source can do.
template <class K, class V>
FactoryPtr handover_factory() {
  if constexpr (kHasContextSerde<V>) {
    return nullptr;
  } else {
    return std::make_shared<FunctionFactory<HandoverNode<K, V>, K, V>>();
  }
}

}  // namespace weir::internal
