#include "operators/task/passed_input.h"

#include <utility>

namespace weir::internal {

Offset PassedInput::position() const {
  const OrderedInput* const ordered = task_.ordered_input(index_);
  return ordered == nullptr ? task_.fifos().position(index_) : ordered->fetched();
}

void PassedInput::receive(const Exchange::Delivery& delivery) {
  received_ = delivery.records.size();
  task_.passed(index_).objects = {delivery.copier, delivery.records.front().offset,
                                  delivery.objects};
  TaskOrder* const order = task_.order();
  if (task_.ordered_input(index_) != nullptr) {
    order->pass(index_, {delivery.records, delivery.places});
    return;
  }
  if (order != nullptr) {
    order->observe(index_, delivery.records);
  }
  task_.fifos().pass(index_, delivery.records);
}

void PassedInput::take_back() {
  const std::size_t processed = std::exchange(received_, 0) - pending();
  task_.passed(index_).records += static_cast<std::int64_t>(processed);
  processed_.add(processed);
  task_.ordered_input(index_) == nullptr ? task_.fifos().take_back(index_)
                                         : task_.order()->take_back(index_);
}

bool PassedInput::add_counts(std::span<const RecordView> counts) {
  const std::uint64_t records = task_.add_counts(index_, counts);
  task_.passed(index_).records += static_cast<std::int64_t>(records);
  processed_.add(records);
  return task_.status().ok() && !task_.wants_commit() && !task_.context().awaits_readers();
}

}  // namespace weir::internal
