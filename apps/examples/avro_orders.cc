// The program of docs/schemas.md.

#include <weir/registry/open_schema_registry.h>
#include <weir/state/schemas/avro_serde.h>
#include <weir/weir.h>

#include <iostream>

struct Order {
  std::string item;
  std::int64_t cents = 0;
};
BOOST_DESCRIBE_STRUCT(Order, (), (item, cents))
template <>
struct weir::Serde<Order> : weir::AvroSerde<Order> {};

constexpr weir::Topic<std::optional<std::string>, Order> kOrders{"orders"};
constexpr weir::Topic<std::optional<std::string>, Order> kLargeOrders{"large-orders"};

weir::Status copy_large_orders() {
  weir::StreamBuilder builder;
  builder.from(kOrders).filter([](const Order& o) { return o.cents >= 1000; }).to(kLargeOrders);

  WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open("weir-data"));
  weir::AppOptions options{.application_id = "large-orders", .state_dir = log->state_directory()};
  WEIR_TRY_ASSIGN(options.schema_registry, weir::open_schema_registry(*log));
  const weir::Status ran = weir::run_until_signal(std::move(builder).build(), options, *log);
  const weir::Status closed = log->close();
  return ran.ok() ? closed : ran;
}

int main() {
  const weir::Status done = copy_large_orders();
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}
