#include "tests/cluster/sim/sim_network.h"

#include <weir/runtime/crc32c.h>

namespace weir::log::sim {

void SimNetwork::send(Envelope envelope) {
  for (const auto& tap : taps_) {
    tap(envelope);
  }
  simulation_.mix(crc32c(envelope.body.bytes));
  const Link link(envelope.from.id, envelope.to);
  if (cuts_.contains(link) || simulation_.percent(faults_.loss_percent)) {
    return;
  }
  if (simulation_.percent(faults_.duplicate_percent)) {
    simulation_.after(simulation_.between(us(50), simulation_.percent(50) ? ms(20) : ms(8000)),
                      [this, envelope] { deliver(envelope); });
  }
  Duration delay = simulation_.between(us(50), faults_.delay);
  if (simulation_.percent(faults_.late_percent)) {
    delay = simulation_.between(delay, ms(2000));
  } else if (!faults_.reorders) {
    Duration& last = last_arrival_[link];
    last = std::max(last, simulation_.now() + delay);
    delay = last - simulation_.now();
  }
  simulation_.after(delay, [this, sent = std::move(envelope)] { deliver(sent); });
}

void SimNetwork::deliver(const Envelope& envelope) {
  const auto found = started_.find(envelope.to);
  if (found != started_.end() && !cuts_.contains({envelope.from.id, envelope.to})) {
    found->second->known_.insert(envelope.from.id);
    found->second->receiver_.on_message(envelope.from, envelope.type, envelope.body);
  }
}

void SimTransport::start(Peer self, Receiver receiver) {
  self_ = std::move(self);
  receiver_ = std::move(receiver);
  network_.started_[self_.id] = this;
}

void SimTransport::send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) {
  if (known_.contains(to) && !is_dead_()) {
    network_.send({self_, to, type, join_slices(body)});
  }
}

}  // namespace weir::log::sim
