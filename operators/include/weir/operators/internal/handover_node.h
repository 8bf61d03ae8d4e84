#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/partial_counts.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/source_node.h>

#include <memory>
#include <string>
#include <type_traits>

// A repartition without a topic, for a writer and a reader that are the same single task.

namespace weir::internal {

// Adds up the keys on their way to a count in the same task.
class DirectCounts final : PartialCounts::Target {
 public:
  // Borrows all. The count is the only receiver of `emitter`.
  DirectCounts(const EmitterBase& emitter, TaskContext& task) : emitter_(emitter), task_(task) {}

  void add(const std::string& key, const Flow& flow) {
    stream_time_ = flow.record.stream_time;
    counts_.add(key, 0, key.size(), flow.record.timestamp);
  }
  void flush(Timestamp stream_time) {
    stream_time_ = stream_time;
    counts_.flush();
  }

 private:
  std::size_t keys_max() const override { return emitter_.partial_counts_max(); }
  void add_counts(std::span<const RecordView> counts) override {
    Flow flow;
    flow.record.stream_time = stream_time_;
    emitter_.forward_counts(counts, flow, task_);
  }

  const EmitterBase& emitter_;
  TaskContext& task_;
  Timestamp stream_time_ = kNoTimestamp;
  PartialCounts counts_{*this};
};

// Forwards what the reader of the topic would have decoded.
template <class K, class V>
class HandoverNode final : public EmittingNode<K, V>, public Receiver<K, V> {
 public:
  HandoverNode(const NodeSite& site, const NodeChoices& choices) : site_(site), choices_(choices) {}

  bool init() override {
    if (kIsCheapToDecode<K> && choices_.combines_counts &&
        this->emitter_.partial_counts_max() != 0) {
      counts_ = std::make_unique<DirectCounts>(this->emitter_, site_.task);
    }
    return false;
  }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      site_.task.set_aside(DropReason::kNullKey, flow, site_.name);
      return;
    }
    if (counts_ != nullptr && !is_null_key(&value)) {
      if constexpr (std::is_same_v<K, std::string>) {
        counts_->add(*key, flow);
      } else {
        bytes_.clear();
        append_bytes(*key, bytes_);
        counts_->add(bytes_, flow);
      }
      return;
    }
    const SourceValue& source = site_.task.source_value();
    const bool is_decoded = source.object == &value &&
                            (source.type == &kTypeTag<V> || source.type == &kTypeTag<Unpacked<V>>);
    const K* const read_key = reread(*key, key_, "key", flow);
    const V* const read_value =
        read_key == nullptr || is_decoded || choices_.values == RepartitionValues::kOmitted
            ? &value
            : reread(value, value_, "value", flow);
    if (read_key != nullptr && read_value != nullptr) {
      this->emitter_.forward(read_key, *read_value, flow);
    }
  }

  void flush_buffered(Timestamp stream_time, bool /*early*/) override {
    if (counts_ != nullptr) {
      counts_->flush(stream_time);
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
  NodeChoices choices_;
  std::unique_ptr<DirectCounts> counts_;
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
        make_node<HandoverNode<K, V>>(NodeSite{wiring.task(), slot.name}, slot.choices));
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
