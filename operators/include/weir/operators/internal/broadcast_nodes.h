#pragma once

#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/internal/store_binding.h>
#include <weir/runtime/memory_budget.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// A broadcast writes each record to all partitions of an ordered repartition topic, so each task
// finds it among its own records at the place of its event time.

namespace weir::internal {

template <class K, class V>
class BroadcastSink final : public Node, public Receiver<K, V> {
 public:
  BroadcastSink(const NodeSite& site, SinkBuffer& buffer) : site_(site), buffer_(buffer) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      site_.drop(DropReason::kNullKey, flow);
      return;
    }
    SinkMark mark{.writer = &site_};
    const auto write = [&] {
      bytes_.clear();
      append_bytes(*key, bytes_);
      mark.key_end = bytes_.size();
      mark.value_is_null = !append_bytes(value, bytes_);
    };
    if (site_.guard(flow, write, ErrorStage::kProduction)) {
      buffer_.add_to_all(bytes_, mark, flow);
    }
  }

 private:
  NodeSite site_;
  SinkBuffer& buffer_;
  std::string bytes_;
};

template <class K, class V>
class BroadcastSinkFactory final : public NodeFactory {
 public:
  explicit BroadcastSinkFactory(std::string topic) : topic_(std::move(topic)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node =
        make_node<BroadcastSink<K, V>>(NodeSite{wiring.task(), slot.name}, wiring.sink(topic_));
    attach<K, V>(slot, wiring, *node);
    return node;
  }

 private:
  std::string topic_;
};

template <class K, class V>
RepartitionFactories broadcast_ends() {
  return {.make_sink =
              [](std::string topic) {
                return make_factory<BroadcastSinkFactory<K, V>>(std::move(topic));
              },
          .source = make_factory<SourceFactory<K, V>>(),
          .layout = {layout_of<K>(), layout_of<V>()}};
}

// The stored copy of a broadcast table. It charges the decoded one to the memory budget.
//
// Bounds: kBytesMax, at which the task fails. Threading: confined to the task.
class BroadcastRows {
 public:
  static constexpr std::size_t kBytesMax = 64U << 20U;

  BroadcastRows(ProcessorCore& core, std::string_view name, const StoreTypes& types)
      : rows_(core, name, types, state::StoreKind::kKeyValue) {}

  StoreBinding& binding() { return rows_; }
  // Call once, first.
  void load(const std::function<void(ByteView key, ByteView value)>& visit);
  void write(ByteView key, NullableBytes value);

 private:
  void charge();

  StoreBinding rows_;
  std::size_t bytes_ = 0;
  MemoryCharge charge_{MemoryUse::kStores};
};

template <class K, class V>
class BroadcastTable {
 public:
  BroadcastTable(ProcessorCore& core, std::string_view name)
      : stored_(core, name, {type_info<K>(), type_info<V>()}) {
    stored_.load([this](ByteView key_bytes, ByteView value_bytes) {
      std::optional<K> key = stored_.binding().template decode<K>(key_bytes, "key in store");
      std::optional<V> value = stored_.binding().template decode<V>(value_bytes);
      if (key.has_value() && value.has_value()) {
        rows_.emplace(*std::move(key), *std::move(value));
      }
    });
  }

  const std::map<K, V>& rows() const { return rows_; }
  // Null deletes.
  void set(const K& key, const V* value) {
    StoreBinding& binding = stored_.binding();
    stored_.write(binding.key(key), value == nullptr ? NullableBytes() : binding.value(*value));
    rows_.erase(key);
    if (value != nullptr) {
      rows_.emplace(key, *value);
    }
  }

 private:
  BroadcastRows stored_;
  std::map<K, V> rows_;
};

}  // namespace weir::internal
