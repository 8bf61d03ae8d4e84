#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/store_operator.h>

#include <concepts>
#include <memory>
#include <optional>
#include <string>

namespace weir::internal {

// Under at_least_once, consumers may have seen values that a crash then removed from the table.
// Unchanged values are therefore forwarded while the task reprocesses its input after a crash.
class EmitOnChangeCore : public Node {
 public:
  EmitOnChangeCore(const NodeSlot& slot, Wiring& wiring);

  bool init() override;
  bool is_open() const override { return true; }
  void close() override;

 protected:
  bool is_recovering() const { return has_crashed_ && site_.task.is_catching_up(); }

  NodeSite site_;

 private:
  // Shared by the task's operators of this kind: the numbers of the latest run and of the latest
  // run that ended cleanly.
  Timestamp& opened_;
  Timestamp& closed_;
  const EmitOnChangeCore* first_ = nullptr;  // the operator that maintains them, unless this one
  bool has_crashed_ = false;
};

// K and V are plain. Out is V or an optional.
template <class K, class V, class Out>
class EmitOnChangeNode final : public EmitOnChangeCore, public Receiver<K, Change<V>> {
 public:
  using EmitOnChangeCore::EmitOnChangeCore;

  Emitter<K, Out>& emitter() { return emitter_; }

  void receive(const K* key, const Change<V>& change, Flow& flow) override {
    site_.guard(flow, [&] {
      if (is_unchanged(change) && !is_recovering()) {
        return;
      }
      const ExactTime exact = std::exchange(flow.record.exact, {});  // as in ToStreamNode
      if constexpr (kIsOptional<Out>) {
        emitter_.forward(key, change.new_value, flow);
      } else if (change.new_value.has_value()) {
        emitter_.forward(key, *change.new_value, flow);
      }
      flow.record.exact = exact;
    });
  }

 private:
  bool is_unchanged(const Change<V>& change) {
    if constexpr (Serdeable<V>) {
      old_.clear();
      new_.clear();
      return append_bytes(change.old_value, old_) == append_bytes(change.new_value, new_) &&
             old_ == new_;
    } else {
      static_assert(std::equality_comparable<V>, "emit_on_change() needs a serde or operator==");
      return change.old_value == change.new_value;
    }
  }

  Emitter<K, Out> emitter_;
  std::string old_;
  std::string new_;
};

template <class K, class V>
class EmitOnChangeFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, Change<PlainOf<V>>>(slot, wiring,
                                       make_node<EmitOnChangeNode<K, PlainOf<V>, V>>(slot, wiring));
  }
};

template <class K, class V>
Handle add_emit_on_change(const Handle& table) {
  table.plan->request_old_values(table.node, PlanBuilder::Materialize::kIfNeeded);
  return {table.plan, table.plan->add_change_stream("KTABLE-ONCHANGE-", table.node,
                                                    make_factory<EmitOnChangeFactory<K, V>>())};
}

}  // namespace weir::internal
