#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/processor_host.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

// The half of the timers of lanes that runs in the task before them (docs/adr/0021-timers.md).

namespace weir::internal {

// Stores the times at which sessions ask to be woken, and writes a wake-up record into the lanes'
// input when one is due. Its node's parents are the records for the lanes and the requests.
//
// Threading: confined to the task.
class LaneClock : public Node {
 public:
  LaneClock(const NodeSlot& slot, Wiring& wiring);

  bool init() override;
  void advance_time(Timestamp time, Flow& flow) override { core_.advance_time(time, flow); }
  Timestamp closing_time() override { return core_.closing_time(); }
  Timestamp next_release_time() override { return core_.next_release_time(); }

 protected:
  // A record that an operator upstream has withheld can be ahead of the time of other keys. The
  // lanes fire the timers of its own key.
  void admit(Flow& flow);

 private:
  class Requests final : public Receiver<std::string, std::string> {
   public:
    explicit Requests(LaneClock& clock) : clock_(clock) {}
    void receive(const std::string* key, const std::string& value, Flow& flow) override;

   private:
    LaneClock& clock_;
  };

  void wake(ByteView key, Timestamp time);

  ProcessorCore core_;
  std::string_view store_;  // the plan's
  TimerClock clock_;
  const Timestamp& event_time_;
  SinkBuffer& lanes_input_;
  Requests requests_{*this};
  std::optional<std::size_t> timers_;
};

template <class K, class V>
class LaneClockNode final : public LaneClock, public Receiver<K, V> {
 public:
  LaneClockNode(const NodeSlot& slot, Wiring& wiring) : LaneClock(slot, wiring) {
    typed_emitter<K, V>(wiring, slot.parents.front()).add(*this, nullptr);
    wiring.set_emitter(slot.id, emitter_);
  }

  void receive(const K* key, const V& value, Flow& flow) override {
    admit(flow);
    emitter_.forward(key, value, flow);
  }

 private:
  Emitter<K, V> emitter_;
};

template <class K, class V>
class LaneClockFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return make_node<LaneClockNode<K, V>>(slot, wiring);
  }
};

struct TimedLanes {
  std::string_view name;
  LanesPtr stage;
  StoreDeclaration timers;
  FactoryPtr clock;
  RepartitionFactories before;
  RepartitionFactories behind;
};

// As PlanBuilder::add_lanes(), with a LaneClock before them. `parent` is partitioned by its key.
NodeId add_timed_lanes(PlanBuilder& builder, NodeId parent, const TimedLanes& lanes);

}  // namespace weir::internal
