#include "apps/samples/orders/pipeline.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/text/escape.h"
#include "apps/samples/orders/events.h"
#include "apps/samples/orders/revenue.h"

#include <weir/operators/stream_builder.h>
#include <weir/state/aggregate_serde.h>

#include <fmt/format.h>

#include <atomic>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

namespace weir::orders {

struct Sale {
  std::string customer;
  Timestamp ordered_at = 0;
  std::int64_t cents = 0;
};

namespace {

using Key = std::optional<std::string>;
using Regions = std::map<Timestamp, std::string>;  // by the time from which each applies

// A record with another key would be in the wrong partition and silently miss its join.
template <class Event>
Result<Timestamp> checked_time(const Key& key, const Event& event) {
  if (key != event.key()) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("the record must have the key '{}'; send it again with that key, and "
                             "skip this one with --config processing.exception.handler=continue",
                             event.key()));
  }
  static std::atomic<bool> has_warned = false;
  if (cli::is_in_1970(event.time) && !has_warned.load() && !has_warned.exchange(true)) {
    cli::say(
        "orders: warning: the time {} of '{}' is read as milliseconds, which is a time in "
        "1970; multiply seconds by 1000\n",
        event.time, cli::escaped(event.key()));
  }
  return event.time;
}

// With the timestamp 0, every available customer record is processed before the next sale.
Result<Timestamp> before_all_sales(const Key& key, const Customer& customer) {
  WEIR_TRY(checked_time(key, customer).status());
  return Timestamp{0};
}

Regions add_region(const Customer& customer, Regions regions) {
  regions[customer.time] = customer.region;
  return regions;
}

std::string region_at(const Regions* regions, Timestamp time) {
  if (regions == nullptr || time < regions->begin()->first) {
    return "unknown";
  }
  return std::prev(regions->upper_bound(time))->second;
}

auto paid_orders(StreamBuilder& builder, const Inputs& topics, const Periods& periods,
                 UnmatchedPayments& unmatched) {
  const auto remembered = periods.pay_within + periods.grace + std::chrono::milliseconds(1);
  const auto payments =
      builder.from(Topic<Key, Payment>::named(topics.payments), &checked_time<Payment>)
          .distinct("payment-ids", remembered, [](const Payment& payment) { return payment.id; })
          .peek([](const Payment&) { UnmatchedPayments::begin_payment(); });
  auto sales =
      builder.from(Topic<Key, Order>::named(topics.orders), &checked_time<Order>)
          .distinct("order-ids", remembered)
          .join(payments, JoinWindows(std::chrono::seconds(0), periods.pay_within, periods.grace),
                [&unmatched](const Order& order, const Payment& payment) {
                  unmatched.matched(payment);
                  return Sale{order.customer, order.time, payment.cents};
                },
                {.name = "paid"});
  // The operators of a stream receive each record in the order in which they were added.
  payments.for_each([&unmatched](const Key&, const Payment& payment, const RecordContext& record) {
    unmatched.end_payment(payment, record);
  });
  return sales;
}

}  // namespace

Topology revenue_by_region(const Inputs& topics, const std::string& output, const Periods& periods,
                           UnmatchedPayments& unmatched) {
  StreamBuilder builder;
  const auto customers =
      builder.from(Topic<Key, Customer>::named(topics.customers), &before_all_sales)
          .group_by_key()
          .aggregate(
              KvStore<std::string, Regions>{"regions"}, [] { return Regions(); }, &add_region);
  paid_orders(builder, topics, periods, unmatched)
      .select_key([](const Sale& sale) { return sale.customer; })
      .left_join(customers,
                 [](const Sale& sale, const Regions* regions) {
                   return std::pair(region_at(regions, sale.ordered_at), sale.cents);
                 },
                 {.name = "by-customer"})
      .map([](const std::pair<std::string, std::int64_t>& by_region) { return by_region; })
      .group_by_key()
      .windowed_by(periods.windows())
      .aggregate(
          WindowStore<std::string, Revenue>{kRevenueStore}, [] { return Revenue(); }, &add_payment)
      .to_stream()
      .map([](const Windowed<std::string>& window, const Revenue& revenue) {
        return std::pair(cli::window_key(window.key, window.start, window.end), revenue);
      })
      .to(Topic<std::string, Revenue>::named(output));
  return std::move(builder).build();
}

}  // namespace weir::orders
