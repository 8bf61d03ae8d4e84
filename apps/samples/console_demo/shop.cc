#include "apps/samples/console_demo/shop.h"

#include <weir/operators/stream_builder.h>

#include <fmt/format.h>

#include <chrono>

namespace weir::console_demo {

Topology sales_topology() {
  using std::chrono::hours;
  using std::chrono::minutes;
  using std::chrono::seconds;
  StreamBuilder builder;
  const auto paid = builder.from(Topic<std::string, Order>::named(kOrders))
                        .filter([](const Order& order) { return order.cents > 0; })
                        .named("paid-orders");
  paid.group_by_key()
      .windowed_by(TimeWindows::tumbling(minutes(1), Grace{seconds(10)}))
      .emit(Emit::kOnClose)
      .aggregate(
          WindowStore<std::string, std::int64_t>{"revenue", hours(1)},
          [] { return std::int64_t{0}; },
          [](const Order& order, std::int64_t cents) { return cents + order.cents; })
      .named("sum-by-city")
      .to_stream()
      .to(Topic<Windowed<std::string>, std::int64_t>::named(kRevenue));
  paid.group_by([](const Order& order) { return order.customer; })
      .count(KvStore<std::string, std::int64_t>{"customers"})
      .named("count-by-customer")
      .to_stream()
      .to(Topic<std::string, std::int64_t>::named(kCustomerOrders));
  return std::move(builder).build();
}

Outcome ship(const SessionRecord& record, SessionContext& session) {
  const Result<Shipment> shipment = session.value_as<Shipment>(record);
  if (!shipment.ok()) {
    return Outcome::dead(shipment.error());
  }
  if (shipment->address.empty()) {
    return Outcome::dead(Error(Errc::kInvalidRecord, "the shipment has no address"));
  }
  if (shipment->carrier == kOfflineCarrier) {
    return Outcome::retry(Error(Errc::kTimedOut, "the carrier zeppelin does not answer"));
  }
  const bool is_redriven = record.record.headers.last("__session.dlq.redrive.count").has_value();
  if (shipment->carrier == kBusyCarrier && !is_redriven) {
    return Outcome::dead(Error(Errc::kUnavailable, "the carrier pigeon is fully booked"));
  }
  WEIR_OUTCOME_TRY_ASSIGN(const auto parcels, session.get_as<std::int64_t>("parcels"));
  WEIR_OUTCOME_TRY(session.put_as<std::int64_t>("parcels", parcels.value_or(0) + 1));
  const std::string label =
      fmt::format("{} to {} by {}", shipment->order, shipment->address, shipment->carrier);
  return to_outcome(
      session.emit(0, {.key = record.session, .value = ByteView(label), .headers = {}}));
}

}  // namespace weir::console_demo
