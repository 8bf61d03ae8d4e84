#pragma once

#include <weir/operators/internal/window_plan.h>
#include <weir/operators/keyed.h>

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

// The typed half of a keyed function.

namespace weir::internal {

struct NoTimerFunction {};

template <class F, class K, class V, class Context>
concept KeyedFunction =
    std::copy_constructible<F> && std::invocable<F&, const Record<PlainOf<K>, V>&, Context&>;
template <class F, class Key, class Context>
concept KeyedTimerFunction =
    std::same_as<F, NoTimerFunction> || (std::copy_constructible<F> && TakesTimer<F, Key, Context>);

template <class Key, class KOut, class VOut, class State>
class KeyedNode final : public KeyedCore {
 public:
  using Context = KeyedContext<KOut, VOut, State>;
  using OnTimer = std::function<void(const Key&, Timestamp, Context&)>;

  KeyedNode(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options, OnTimer function)
      : KeyedCore(slot, wiring, options), on_timer_(std::move(function)) {
    wiring.set_emitter(slot.id, emitter_);
  }

  template <class K, class V, class F>
  void add_input(Emitter<K, V>& parent, const F& function) {
    auto input = make_node<Input<K, V, F>>(*this, function);
    parent.add(*input, nullptr);
    inputs_.push_back(std::move(input));
  }

 private:
  template <class K, class V, class F>
  class Input final : public Node, public Receiver<K, V> {
   public:
    Input(KeyedNode& node, F function) : node_(node), function_(std::move(function)) {}

    void receive(const K* key, const V& value, Flow& flow) override {
      if (is_null_key(key)) {
        node_.core_.site().drop(DropReason::kNullKey, flow);
        return;
      }
      node_.process(plain_of(*key), flow, [&] {
        const Record<Key, V> record{plain_of(*key), value, flow.record.timestamp,
                                    Headers(flow.record.headers), flow.record.exact};
        invoke_users(function_, record, node_.context_);
      });
    }

   private:
    KeyedNode& node_;
    F function_;
  };

  template <class Call>
  void process(const Key& key, Flow& flow, Call&& call) {
    key_bytes_.clear();
    if (!core_.site().guard(flow, [&] { Serde<Key>::write(key, key_bytes_); })) {
      return;
    }
    if (const std::optional<Timestamp> time = advance_before_record(key_bytes_, flow)) {
      core_.run(flow, [&] { context_.run(key_bytes_, emitter_, call); });
      advance_time(*time, flow);  // for timers that were set in the past
    }
  }

  void on_timer(ByteView bytes, Timestamp time) override {
    std::optional<Key> key;
    if (decode_own<Key>(bytes, key, task(), "key of a timer") && key.has_value()) {
      const Key& decoded = *key;
      context_.run(bytes, emitter_, [&] { on_timer_(decoded, time, context_); });
    }
  }

  Emitter<KOut, VOut> emitter_;
  Context context_{*this};
  OnTimer on_timer_;
  std::vector<std::unique_ptr<Node>> inputs_;
  std::string key_bytes_;
};

// `state` has the handle's name, and `timers` only the types.
struct KeyedStores {
  StoreDeclaration state;
  StoreDeclaration timers;
};
Handle plan_keyed(const std::vector<GroupInput>& inputs, const KeyedStores& stores,
                  const KeyedOptions& options, FactoryPtr factory);

// Collects the functions of a keyed operator, and adds it to the plan.
template <class Key, class KOut, class VOut, class State>
class KeyedFactory final : public NodeFactory {
  using Made = KeyedNode<Key, KOut, VOut, State>;

 public:
  template <class G>
  KeyedFactory(const Keyed<KOut, VOut, State>& keyed, [[maybe_unused]] G on_timer)
      : name_(keyed.name),
        options_{!std::is_void_v<State>, !std::is_same_v<G, NoTimerFunction>, keyed.clock,
                 keyed.grace.period.count()} {
    if constexpr (!std::is_same_v<G, NoTimerFunction>) {
      on_timer_ = [function = std::move(on_timer)](const Key& key, Timestamp time,
                                                   typename Made::Context& context) mutable {
        invoke_users(function, key, timer_argument<G, Key, typename Made::Context>(time), context);
      };
    }
  }

  template <class K, class V, class F>
  void add_input(F function) {
    connectors_.emplace_back(
        [function = std::move(function)](Made& node, Wiring& wiring, NodeId parent) {
          node.add_input(typed_emitter<K, V>(wiring, parent), function);
        });
  }
  // `inputs` correspond to the calls of add_input().
  Handle plan(const std::vector<GroupInput>& inputs) && {
    using Stored = std::conditional_t<std::is_void_v<State>, std::string, State>;
    static_assert(kRequireSerdes<Stored>);
    const KeyedStores stores{declare_store<Key, Stored>(name_),
                             declare_store<Key, std::string>({})};
    const KeyedOptions options = options_;
    return plan_keyed(inputs, stores, options, make_factory<KeyedFactory>(std::move(*this)));
  }

  std::int64_t result_delay_ms() const override {
    return options_.has_timers && options_.clock == TimerClock::kEventTime ? options_.grace_ms + 1
                                                                           : 0;
  }
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<Made>(slot, wiring, options_, on_timer_);
    for (std::size_t i = 0; i < connectors_.size(); ++i) {
      connectors_[i](*node, wiring, slot.parents[i]);
    }
    return node;
  }

 private:
  std::string_view name_;
  KeyedOptions options_;
  typename Made::OnTimer on_timer_;
  std::vector<std::function<void(Made&, Wiring&, NodeId)>> connectors_;
};

}  // namespace weir::internal
