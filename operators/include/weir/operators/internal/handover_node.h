#pragma once

#include <weir/operators/internal/count_queue.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/source_node.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

// A repartition without a topic, for a writer and a reader that are the same single task.

namespace weir::internal {

enum class HandoverReaders : std::uint8_t {
  kAny,
  kCounts,      // they use no value
  kPlainCount,  // one count without windows
};
HandoverReaders handover_readers(const NodeSlot& slot);

// Forwards what the reader of the topic would have decoded.
template <class K, class V>
class HandoverNode final : public EmittingNode<K, V>, public Receiver<K, V> {
 public:
  HandoverNode(const NodeSite& site, HandoverReaders readers) : site_(site), readers_(readers) {}

  bool init() override {
    if (RawReceiver* const count = this->emitter_.raw();
        count != nullptr && kIsCheapToDecode<K> && readers_ == HandoverReaders::kPlainCount) {
      queue_.emplace(this->emitter_, *count, site_.task);
    }
    return false;
  }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      return;
    }
    if (queue_.has_value() && !is_null_key(&value)) {
      append_bytes(*key, queue_->bytes());
      queue_->add(flow);
      return;
    }
    const SourceValue& source = site_.task.source_value();
    const bool is_decoded = source.object == &value &&
                            (source.type == &kTypeTag<V> || source.type == &kTypeTag<Unpacked<V>>);
    const K* const read_key = reread(*key, key_, "key", flow);
    const V* const read_value =
        read_key == nullptr || is_decoded || readers_ != HandoverReaders::kAny
            ? &value
            : reread(value, value_, "value", flow);
    if (read_key != nullptr && read_value != nullptr) {
      this->emitter_.forward(read_key, *read_value, flow);
    }
  }

  void flush_buffered(Timestamp stream_time, bool /*early*/) override {
    if (queue_.has_value()) {
      queue_->flush(stream_time);
    }
  }

 private:
  // A serde may omit a member. Returns null if it refuses the field.
  template <class T>
  const T* reread(const T& field, SourceField<T>& copy, const char* what, const Flow& flow) {
    if constexpr (kIsCheapToDecode<T>) {
      return &field;
    } else {
      NullableBytes written;
      const auto write = [&] {
        bytes_.clear();
        written = append_bytes(field, bytes_) ? NullableBytes(ByteView(bytes_)) : NullableBytes();
      };
      const bool is_read = site_.guard(flow, write, ErrorStage::kProduction) &&
                           site_.read(flow, what, [&] { return copy.read(written, nullptr); });
      return is_read ? &copy.get() : nullptr;
    }
  }

  NodeSite site_;
  HandoverReaders readers_;
  std::optional<CountQueue> queue_;
  std::string bytes_;
  SourceField<K> key_;
  SourceField<V> value_;
};

template <class K, class V>
class HandoverFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, V>(
        slot, wiring,
        make_node<HandoverNode<K, V>>(NodeSite{wiring.task(), slot.name}, handover_readers(slot)));
  }
};

// Null if a serde may wait for a schema registry, which only a source can do.
template <class K, class V>
FactoryPtr handover_factory() {
  if constexpr (kHasContextSerde<K> || kHasContextSerde<V>) {
    return nullptr;
  } else {
    return make_factory<HandoverFactory<K, V>>();
  }
}

}  // namespace weir::internal
