#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/store_operator.h>
#include <weir/operators/windows.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// The typed half of Table::suppress(). The buffer works on bytes (operators/window).

namespace weir::internal {

struct SuppressOptions {
  std::string name = {};
  bool until_window_closes = false;
  std::int64_t delay_ms = 0;  // after the first update, or after the end of the window
  std::uint64_t records_max = 10'000'000;
  std::uint64_t bytes_max = UINT64_MAX;
  bool emits_early = false;     // at a bound; otherwise the task fails
  WindowShapePtr windows = {};  // of the keys, if known
};

struct SuppressedChange {
  ByteView key;
  NullableBytes new_value;
  NullableBytes old_value;
};

class NodeClock;
class SuppressBuffer;

class SuppressNodeBase : public Node {
 public:
  SuppressNodeBase(const NodeSlot& slot, Wiring& wiring, const SuppressOptions& options);
  ~SuppressNodeBase() override;

  bool init() override;
  void advance_time(Timestamp time, Flow& flow) override;
  Timestamp closing_time() override;
  Timestamp next_release_time() override;
  OperatorClock clock() override;

 protected:
  void hold(const SuppressedChange& change, Flow& flow);
  virtual void forward(const SuppressedChange& change, Flow& flow) = 0;
  // kNoTimestamp if the windows are unknown.
  Timestamp window_end(ByteView key) const;

  NodeSite site_;

 private:
  Status release(const Flow& cause);
  Status release_first(const Flow& cause);
  bool is_over_bound() const;
  void check(Status status);

  const SuppressOptions& options_;  // owned by the plan
  bool sends_old_values_;
  NodeClock& clock_;
  Timestamp& released_through_;  // every update with a buffer time up to this one was forwarded
  std::unique_ptr<SuppressBuffer> buffer_;
};

template <class K, class V>
class SuppressNode final : public SuppressNodeBase, public Receiver<K, Change<V>> {
 public:
  using SuppressNodeBase::SuppressNodeBase;

  Emitter<K, Change<V>>& emitter() { return emitter_; }

  void receive(const K* key, const Change<V>& change, Flow& flow) override {
    site_.guard(flow, [&] {
      hold({encode(*key, key_).view(), encode(change.new_value, new_value_),
            encode(change.old_value, old_value_)},
           flow);
    });
  }

 protected:
  void forward(const SuppressedChange& bytes, Flow& flow) override {
    std::optional<K> key;
    Change<V> change;
    if (!decode(bytes.key, key) || !decode(bytes.new_value, change.new_value) ||
        !decode(bytes.old_value, change.old_value)) {
      return;
    }
    if constexpr (kIsWindowed<K>) {
      if (key->end == kNoTimestamp) {
        key->end = window_end(bytes.key);
      }
    }
    emitter_.forward(&*key, change, flow);
  }

 private:
  template <class T>
  static NullableBytes encode(const T& value, std::string& out) {
    out.clear();
    return append_bytes(value, out) ? NullableBytes(ByteView(out)) : NullableBytes();
  }
  template <class T>
  bool decode(NullableBytes bytes, std::optional<T>& out) {
    return bytes.is_null() || decode_own<T>(bytes, out, site_.task, "suppressed update");
  }

  Emitter<K, Change<V>> emitter_;
  std::string key_;
  std::string new_value_;
  std::string old_value_;
};

using MakeSuppressNode = std::unique_ptr<Node> (*)(const NodeSlot&, Wiring&,
                                                   const SuppressOptions&);

struct SuppressTypes {
  StoreDeclaration store;
  bool has_windowed_keys = false;
  MakeSuppressNode make_node = nullptr;
};

template <class K, class V>
SuppressTypes suppress_types() {
  static_assert(kRequireSerdes<K, V>);
  return {declare_store<K, V>({}), kIsWindowed<K>,
          [](const NodeSlot& slot, Wiring& wiring, const SuppressOptions& options) {
            return wire<K, Change<V>>(slot, wiring,
                                      make_node<SuppressNode<K, V>>(slot, wiring, options));
          }};
}

Handle add_suppress(const Handle& table, SuppressOptions options, SuppressTypes types);

}  // namespace weir::internal
