#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace weir::internal {

class ExpiryQueue;
class NodeClock;

// Remembers each identity until the operator's time is `within_ms` past its first record.
class DistinctCore : public Node {
 public:
  DistinctCore(const NodeSlot& slot, Wiring& wiring, std::int64_t within_ms);
  ~DistinctCore() override;
  DistinctCore(const DistinctCore&) = delete;
  DistinctCore& operator=(const DistinctCore&) = delete;

  void advance_time(Timestamp time, Flow& flow) override;
  void flush_buffered(Timestamp stream_time, bool early) override;

 protected:
  // Whether the record is to be forwarded. One that is too late to tell is set aside.
  bool is_first(ByteView identity, const Flow& flow);

  NodeSite site_;

 private:
  Result<bool> remember(ByteView identity, const Flow& flow);
  Status delete_expired(std::size_t rows_max);
  void fail(Error error);

  state::KeyValueStore& store_;
  std::unique_ptr<ExpiryQueue> queue_;
  NodeClock& clock_;
  Timestamp& time_;
  std::int64_t within_ms_;
};

// In place of an id function: the key alone is the identity.
struct DistinctByKey {};

template <class K, class V, class F>
struct DistinctIdentity {
  using Type = std::pair<PlainOf<K>, PlainOf<Owned<ResultOf<F, K, V>>>>;
};
template <class K, class V>
struct DistinctIdentity<K, V, DistinctByKey> {
  using Type = PlainOf<K>;
};

template <class K, class V, class F>
class DistinctNode final : public DistinctCore, public Receiver<K, V> {
 public:
  DistinctNode(const NodeSlot& slot, Wiring& wiring, std::int64_t within_ms, F id_of)
      : DistinctCore(slot, wiring, within_ms), id_of_(std::move(id_of)) {}

  Emitter<K, V>& emitter() { return emitter_; }

  void receive(const K* key, const V& value, Flow& flow) override {
    site_.guard(flow, [&] {
      if (is_null_key(key) || !identify(*key, value, flow) || is_first(identity_, flow)) {
        emitter_.forward(key, value, flow);
      }
    });
  }

 private:
  // False if the record has no id.
  bool identify(const K& key, const V& value, const Flow& flow) {
    identity_.clear();
    if constexpr (std::is_same_v<F, DistinctByKey>) {
      return append_bytes(key, identity_);
    } else {
      const Owned<ResultOf<F, K, V>> id(internal::call(id_of_, &key, value, flow.record));
      return append_part(key) && append_part(id);
    }
  }
  template <class T>
  bool append_part(const T& part) {
    scratch_.clear();
    const bool is_present = append_bytes(part, scratch_);
    append_element(ByteView(scratch_), identity_);
    return is_present;
  }

  Emitter<K, V> emitter_;
  F id_of_;
  std::string identity_;
  std::string scratch_;
};

template <class K, class V, class F>
class DistinctFactory final : public NodeFactory {
 public:
  DistinctFactory(std::int64_t within_ms, F id_of)
      : within_ms_(within_ms), id_of_(std::move(id_of)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, V>(slot, wiring,
                      make_node<DistinctNode<K, V, F>>(slot, wiring, within_ms_, id_of_));
  }

 private:
  std::int64_t within_ms_;
  F id_of_;
};

Handle plan_distinct(const Handle& parent, const StoreDeclaration& store, std::int64_t within_ms,
                     bool is_by_key, FactoryPtr factory);

// `parent` is partitioned by key.
template <class K, class V, class F>
Handle add_distinct(const Handle& parent, std::string_view name, std::chrono::milliseconds within,
                    F id_of) {
  using Identity = typename DistinctIdentity<K, V, F>::Type;
  static_assert(kRequireSerdes<Identity>);
  return plan_distinct(parent, declare_store<Identity, Timestamp>(name), within.count(),
                       std::is_same_v<F, DistinctByKey>,
                       make_factory<DistinctFactory<K, V, F>>(within.count(), std::move(id_of)));
}

}  // namespace weir::internal
