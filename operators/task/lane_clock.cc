#include "operators/plan/plan.h"

#include <weir/operators/grouped_stream.h>
#include <weir/operators/internal/lane_clock.h>
#include <weir/operators/internal/lane_timers.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// The clock's only child is the filter of the repartition before the lanes.
const std::string& topic_behind_clock(const NodeSlot& slot) {
  const std::vector<PlanNode>& nodes = slot.plan->nodes;
  return nodes[nodes[nodes[slot.id].children.front()].children.front()].topics.front();
}

}  // namespace

LaneClock::LaneClock(const NodeSlot& slot, Wiring& wiring)
    : core_(slot, wiring),
      store_(slot.stores.front()),
      clock_(slot.plan->store(store_).schema == timer_schema(TimerClock::kEventTime)
                 ? TimerClock::kEventTime
                 : TimerClock::kWallClock),
      event_time_(wiring.operator_time(store_)),
      lanes_input_(wiring.sink(topic_behind_clock(slot))) {
  typed_emitter<std::string, std::string>(wiring, slot.parents.back()).add(requests_, nullptr);
}

bool LaneClock::init() {
  timers_ =
      core_.open_timers(store_, clock_, [this](ByteView key, Timestamp time) { wake(key, time); });
  return false;
}

void LaneClock::admit(Flow& flow) {
  if (clock_ == TimerClock::kEventTime && timers_.has_value()) {
    advance_time(core_.admit(flow.record.timestamp), flow);
  }
}

void LaneClock::Requests::receive(const std::string* key, const std::string& value, Flow& flow) {
  ProcessorCore& core = clock_.core_;
  if (key == nullptr || value.size() != sizeof(Timestamp) || !clock_.timers_.has_value()) {
    core.fail(Error(Errc::kCorrupt,
                    fmt::format("topic {} has a record that is no request for a timer; check that "
                                "only this application writes to its internal topics",
                                flow.record.topic)));
    return;
  }
  core.run(flow, [&] { core.set_timer(*clock_.timers_, *key, load_be<Timestamp>(value.data())); });
  core.advance_time(kNoTimestamp, flow);  // the lanes may be behind the clock
}

// The record has the stream time, because the timer's may be too far in the future for the topic.
void LaneClock::wake(ByteView key, Timestamp time) {
  char now[sizeof(Timestamp)];
  store_be(now, std::max(time, event_time_));
  std::string& out = lanes_input_.bytes();
  SinkMark mark{.begin = out.size()};
  out.append(key);
  mark.key_end = out.size();
  out.append(now, sizeof(now));
  Headers headers;
  headers.add(kLaneWakeHeader, ByteView(core_.host().application_id()));
  lanes_input_.add(mark, std::max<Timestamp>(core_.stream_time(), 0), headers.view(),
                   *core_.flow());
}

NodeId add_timed_lanes(PlanBuilder& builder, NodeId parent, const TimedLanes& lanes) {
  const std::string name = std::string(lanes.name) + "-timers";
  const std::string topic = name + "-topic";
  const RepartitionFactories requests = repartition_factories<std::string, std::string>();
  builder.declare_message_topic(topic, {lanes.before.layout.key, requests.layout.value});
  const NodeId source = builder.add_internal_source(name + "-source", topic, requests.source);
  const NodeId clock = builder.add_node(Operator::kLaneClock, {parent, source}, name, lanes.clock);
  // Not a buffer: a key's requests must meet its records, which the placement check then ensures.
  builder.add_store(clock, std::string(lanes.timers.name), lanes.timers, false);
  builder.plan().stores.back().is_keyed_by_record = false;
  // The upgrade check must not let unread wake-ups reach lanes without timers.
  RepartitionFactories before = lanes.before;
  before.layout.value = compose_layout("with_wake_ups", {before.layout.value});
  const NodeId results =
      builder.add_lanes(lanes.name, clock, true, lanes.stage, before, lanes.behind);
  const std::vector<PlanNode>& nodes = builder.plan().nodes;
  const auto added = std::ranges::find(nodes, lanes.stage, &PlanNode::lanes);
  builder.add_internal_sink(name + "-sink", topic, static_cast<NodeId>(added - nodes.begin()),
                            requests);
  return results;
}

}  // namespace weir::internal
