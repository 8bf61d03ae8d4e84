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

template <class Key, class KOut, class VOut, class State>
class KeyedNode final : public KeyedCore {
 public:
  using Context = KeyedContext<KOut, VOut, State>;
  using OnTimer = std::function<void(const Key&, Timestamp, Context&)>;

  KeyedNode(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options, OnTimer function)
      : KeyedCore(slot, wiring, options), states_(wiring.task()), on_timer_(std::move(function)) {
    wiring.set_emitter(slot.id, emitter_);
    if (options.has_state) {
      hold_states(slot, wiring, states_);
    }
  }

  template <class K, class V, class F>
  void add_input(Emitter<K, V>& parent, const F& function) {
    add<K, V>(parent, make_node<Input<K, V, F>>(*this, function));
  }
  template <class K, class V>
  void add_broadcast(Emitter<K, V>& parent, std::string_view name) {
    add<K, V>(parent, make_node<BroadcastInput<K, V>>(*this, name));
  }

 private:
  class States final : public AggregateMakerOf<typename Context::Kept> {
   public:
    explicit States(TaskContext& task) : AggregateMakerOf<typename Context::Kept>(task) {}
  };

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

  template <class K, class V>
  class BroadcastInput final : public Node, public Receiver<K, V> {
   public:
    BroadcastInput(KeyedCore& node, std::string_view name) : node_(node), name_(name) {}

    // Its sink has dropped null keys.
    void receive(const K* key, const V& value, Flow& flow) override {
      if (is_null_key(key) || !node_.advance_before_record({}, flow).has_value()) {
        return;
      }
      auto& table = node_.part<BroadcastTable<PlainOf<K>, PlainOf<V>>>(name_);
      const auto set = [&] {
        table.set(plain_of(*key), is_null_key(&value) ? nullptr : &plain_of(value));
      };
      node_.processor().run(flow, [&] { node_.processor().atomically(set); });
    }

   private:
    KeyedCore& node_;
    std::string name_;
  };

  template <class K, class V, class Made>
  void add(Emitter<K, V>& parent, NodePtr<Made> input) {
    parent.add(*input, nullptr);
    inputs_.push_back(std::move(input));
  }

  template <class Call>
  void process(const Key& key, Flow& flow, Call&& call) {
    key_bytes_.clear();
    if (!core_.site().guard(flow, [&] { Serde<Key>::write(key, key_bytes_); })) {
      return;
    }
    if (const std::optional<Timestamp> time = advance_before_record(ByteView(key_bytes_), flow)) {
      core_.run(flow, [&] { context_.run(key, key_bytes_, emitter_, call); });
      advance_time(*time, flow);  // for timers that were set in the past
    }
  }

  void on_timer(ByteView bytes, Timestamp time) override {
    std::optional<Key> key;
    if (decode_own<Key>(bytes, key, task(), "key of a timer") && key.has_value()) {
      const Key& decoded = *key;
      context_.run(decoded, bytes, emitter_, [&] { on_timer_(decoded, time, context_); });
    }
  }

  States states_;
  Emitter<KOut, VOut> emitter_;
  Context context_{*this};
  OnTimer on_timer_;
  std::vector<std::unique_ptr<Node>> inputs_;
  std::string key_bytes_;
};

// What the planner needs to know of a keyed operator.
struct KeyedDeclaration {
  // A store whose keys are pairs that begin with the key of a record.
  struct Collection {
    std::string name;
    StoreDeclaration rows;
    std::optional<StoreDeclaration> index;  // by the key of a record
  };
  struct Table {
    Handle stream;
    RepartitionFactories ends;
    StoreDeclaration store;
  };

  Operator op = Operator::kKeyedFunction;
  KeyedOptions options;
  StoreDeclaration state;   // has the operator's name
  StoreDeclaration timers;  // has only the types
  std::vector<Table> broadcasts = {};
  std::vector<GroupInput> inputs = {};
  std::vector<Collection> collections = {};
  std::vector<std::string_view> side_outputs = {};
};

// Returns the nodes of its main output and of its side outputs. The node's parents are the
// broadcasts, and then the inputs.
std::vector<Handle> plan_keyed(const KeyedDeclaration& keyed, FactoryPtr factory);

// Collects the functions and parts of a keyed operator, and adds it to the plan.
template <class Key, class KOut, class VOut, class State>
class KeyedFactory final : public NodeFactory {
  using Made = KeyedNode<Key, KOut, VOut, State>;
  using Stored = std::conditional_t<std::is_void_v<State>, std::string, State>;
  static_assert(kRequireSerdes<Stored>);

 public:
  explicit KeyedFactory(const Keyed<KOut, VOut, State>& keyed)
      : declaration{.options = {!std::is_void_v<State>, false, keyed.clock,
                                keyed.grace.period.count(), type_info<Key>()},
                    .state = declare_store<Key, Stored>(keyed.name),
                    .timers = declare_store<Key, std::string>({})} {}

  template <class K, class V, class F>
  void add_input(GroupInput input, F function) {
    declaration.inputs.push_back(std::move(input));
    inputs_.emplace_back(
        [function = std::move(function)](Made& node, Wiring& wiring, NodeId parent) {
          node.add_input(typed_emitter<K, V>(wiring, parent), function);
        });
  }

  template <class G>
  void add(G on_timer) {
    declaration.options.has_timers = true;
    on_timer_ = [function = std::move(on_timer)](const Key& key, Timestamp time,
                                                 typename Made::Context& context) mutable {
      invoke_users(function, key, timer_argument<G, Key, typename Made::Context>(time), context);
    };
  }
  template <class V>
  void add(ListState<V> list) {
    StoreDeclaration rows = declare_store<std::pair<Key, std::int64_t>, V>({});
    rows.key = type_info<Bytes>();
    declaration.collections.push_back(
        {std::string(list.name), std::move(rows), declare_store<Key, std::int64_t>({})});
  }
  template <class Field, class V>
  void add(MapState<Field, V> map) {
    StoreDeclaration rows = declare_store<Bytes, std::pair<Field, V>>({});
    rows.layout.key = compose_layout("ordered", {layout_of<Key>(), layout_of<Field>()});
    declaration.collections.push_back(
        {std::string(map.name), std::move(rows), declare_store<Key, OrderedRows::ExtentRow>({})});
  }
  template <class K, class V>
  void add(const Broadcast<K, V>& table) {
    declaration.broadcasts.push_back(
        {table.stream, broadcast_ends<K, V>(), declare_store<K, V>(table.name)});
    broadcasts_.emplace_back(
        [name = std::string(table.name)](Made& node, Wiring& wiring, NodeId parent) {
          node.add_broadcast(typed_emitter<K, V>(wiring, parent), name);
        });
  }
  template <class K, class V>
  void add(SideOutput<K, V> output) {
    declaration.side_outputs.push_back(output.name);
    outputs_.emplace_back([name = std::string(output.name)](Made& node) {
      node.add_side_output(name, &kTypeTag<SideOutput<K, V>>,
                           std::unique_ptr<EmitterBase>(new Emitter<K, V>()));
    });
  }

  std::vector<Handle> plan() && {
    const KeyedDeclaration planned = std::exchange(declaration, {.options = declaration.options});
    return plan_keyed(planned, make_factory<KeyedFactory>(std::move(*this)));
  }

  std::int64_t result_delay_ms() const override {
    const KeyedOptions& options = declaration.options;
    return options.has_timers && options.clock == TimerClock::kEventTime ? options.grace_ms + 1 : 0;
  }
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<Made>(slot, wiring, declaration.options, on_timer_);
    auto parent = slot.parents.begin();
    for (const std::vector<Connector>* connectors : {&broadcasts_, &inputs_}) {
      for (const Connector& connect : *connectors) {
        connect(*node, wiring, *parent++);
      }
    }
    for (const auto& add_output : outputs_) {
      add_output(*node);
    }
    return node;
  }

  KeyedDeclaration declaration;  // after plan(), only its options

 private:
  using Connector = std::function<void(Made&, Wiring&, NodeId)>;

  typename Made::OnTimer on_timer_;
  std::vector<Connector> broadcasts_;
  std::vector<Connector> inputs_;
  std::vector<std::function<void(Made&)>> outputs_;
};

}  // namespace weir::internal
