#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/operators/internal/source_node.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

// The ends of a sub-topology that serialise: topics, topics chosen by record, changes of a table.

namespace weir::internal {

// An outage or kInvalidConfig fails the task. Any other error is thrown as the record's.
[[noreturn]] void throw_write_error(Error error, TaskContext& task);

// Appends a key or value as the buffer's topic needs it; false if it is null.
template <class T>
bool append_field(const T& field, RecordSide side, const NodeSite& site, SinkBuffer& buffer,
                  const Flow& flow) {
  if constexpr (!kHasContextSerde<T>) {
    return append_bytes(field, buffer.bytes());
  } else if constexpr (kIsOptional<T>) {
    return field.has_value() && append_field(*field, side, site, buffer, flow);
  } else {
    SerdeContext* context = buffer.context<T>(side, flow.record.headers);
    if (Status written = write_field(field, buffer.bytes(), context); !written.ok()) {
      throw_write_error(std::move(written).error(), site.task);
    }
    return true;
  }
}

// Serialises key and value. A record whose serde throws is rejected and leaves nothing behind.
// `write_value` writes a V.
template <class V = Bytes, class K, class WriteValue>
void write_record(const NodeSite& site, SinkBuffer& buffer, const K* key, Flow& flow,
                  WriteValue&& write_value, const WrittenObject& object = {}) {
  std::string& out = buffer.bytes();
  SinkMark mark{.begin = out.size(),
                .key_has_context_serde = kHasContextSerde<K>,
                .value_has_context_serde = kHasContextSerde<V>,
                .writer = &site,
                .object = object};
  const auto write = [&] {
    if (is_null_key(key)) {
      mark.key_is_null = true;
    } else if (flow.has_key_bytes && !kHasContextSerde<K>) {
      out.append(flow.key_bytes.view_or_empty());
    } else {
      append_field(*key, RecordSide::kKey, site, buffer, flow);
    }
    mark.key_end = out.size();
    mark.value_is_null = !write_value(out);
  };
  if (site.guard(flow, write, ErrorStage::kProduction)) {
    buffer.add(mark, flow);
  } else {
    buffer.discard(mark);
  }
}

inline bool write_no_value(std::string& /*out*/) {
  return false;
}

template <class K, class V>
void write_typed_record(const NodeSite& site, SinkBuffer& buffer, const K* key, const V& value,
                        Flow& flow) {
  write_record<V>(site, buffer, key, flow, [&](std::string& /*out*/) {
    return append_field(value, RecordSide::kValue, site, buffer, flow);
  });
}

// With `drop_null_keys` it is the filter of a repartition too. Such records are set aside, and as in
// Kafka Streams, the metrics do not count them as dropped.
template <class K, class V>
class SinkNode final : public Node, public Receiver<K, V> {
 public:
  SinkNode(const NodeSite& site, SinkBuffer& buffer, bool drop_null_keys, RepartitionValues values)
      : site_(site), buffer_(buffer), drop_null_keys_(drop_null_keys), values_(values) {}

  Status prepare_output() override {
    WEIR_TRY(prepare_field<PlainOf<K>>(buffer_.context<PlainOf<K>>(RecordSide::kKey, {})));
    return prepare_field<PlainOf<V>>(buffer_.context<PlainOf<V>>(RecordSide::kValue, {}));
  }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (drop_null_keys_ && is_null_key(key)) {
      ++filtered_;
      site_.task.set_aside(DropReason::kNullKey, flow, site_.name);
      return;
    }
    WrittenObject object;
    if constexpr (PassesAsObject<V>) {
      object = {values_ == RepartitionValues::kOmitted ? nullptr : &value, &kObjectCopier<V>};
    }
    write_record<V>(
        site_, buffer_, key, flow, [&](std::string& out) { return write_value(value, out, flow); },
        object);
  }
  bool receive_tombstone(const void* key, Flow& flow) override {
    write_record(site_, buffer_, static_cast<const PlainOf<K>*>(key), flow, write_no_value);
    return true;
  }
  std::uint64_t written(std::uint64_t accepted) const override { return accepted - filtered_; }

 private:
  bool write_value(const V& value, std::string& out, const Flow& flow) {
    if (values_ == RepartitionValues::kOmitted) {
      return !is_null_key(&value);
    }
    if constexpr (!kIsCheapToDecode<V>) {
      const SourceValue& source = site_.task.source_value();
      if (values_ == RepartitionValues::kAsRead && source.object == &value &&
          source.type == &kTypeTag<V>) {
        out.append(source.bytes.view_or_empty());
        return !source.bytes.is_null();
      }
    }
    return append_field(value, RecordSide::kValue, site_, buffer_, flow);
  }

  NodeSite site_;
  SinkBuffer& buffer_;
  bool drop_null_keys_;
  RepartitionValues values_;
  std::uint64_t filtered_ = 0;
};

template <class K, class V>
using TopicChooser = std::function<std::string(const K* key, const V& value, const Flow& flow)>;

// Kafka's TopicNameExtractor.
template <class K, class V>
class DynamicSinkNode final : public Node, public Receiver<K, V> {
 public:
  DynamicSinkNode(const NodeSite& site, DynamicSinks& sinks, TopicChooser<K, V> choose)
      : site_(site), sinks_(sinks), choose_(std::move(choose)) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    site_.guard(flow, [&] {
      if (SinkBuffer* buffer = sinks_.find_or_open(choose_(key, value, flow), flow, site_.name);
          buffer != nullptr) {
        write_typed_record(site_, *buffer, key, value, flow);
      }
    });
  }

 private:
  NodeSite site_;
  DynamicSinks& sinks_;
  TopicChooser<K, V> choose_;
};

template <class K, class V>
class SinkFactory final : public NodeFactory {
 public:
  SinkFactory(std::string topic, bool drop_null_keys)
      : topic_(std::move(topic)), drop_null_keys_(drop_null_keys) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    RepartitionValues values = std::min(slot.choices.values, wiring.task().repartition_values());
    if (values == RepartitionValues::kOmitted && !can_omit_value<PlainOf<V>>()) {
      values = RepartitionValues::kAsRead;
    }
    auto node = make_node<SinkNode<K, V>>(NodeSite{wiring.task(), slot.name}, wiring.sink(topic_),
                                          drop_null_keys_ && !keeps_null_keys(slot), values);
    attach<K, V>(slot, wiring, *node);
    return node;
  }
  Status prepare_output(const SerdeEnvironment& serdes, std::string_view topic) const override {
    SerdeContexts contexts(&serdes);
    WEIR_TRY(prepare_field<PlainOf<K>>(contexts.of<K>(topic, RecordSide::kKey)));
    return prepare_field<PlainOf<V>>(contexts.of<V>(topic, RecordSide::kValue));
  }

 private:
  std::string topic_;
  bool drop_null_keys_;
};

template <class K, class V>
class DynamicSinkFactory final : public NodeFactory {
 public:
  explicit DynamicSinkFactory(TopicChooser<K, V> choose) : choose_(std::move(choose)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<DynamicSinkNode<K, V>>(NodeSite{wiring.task(), slot.name},
                                                 wiring.dynamic_sinks(), choose_);
    attach<K, V>(slot, wiring, *node);
    return node;
  }

 private:
  TopicChooser<K, V> choose_;
};

}  // namespace weir::internal
