#include "apps/samples/console_demo/traffic.h"

#include "apps/samples/console_demo/shop.h"

#include <weir/operators/topic.h>
#include <weir/registry/builtin_registry.h>
#include <weir/state/schemas/avro_serde.h>

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

namespace weir::console_demo {

struct Stock {
  std::string article;
  std::string warehouse;
  std::int64_t quantity = 0;
};
BOOST_DESCRIBE_STRUCT(Stock, (), (article, warehouse, quantity))

}  // namespace weir::console_demo

template <>
struct weir::Serde<weir::console_demo::Stock> : AvroSerde<console_demo::Stock> {};

namespace weir::console_demo {
namespace {

// The default partitioner puts these into partitions 0, 1 and 2.
constexpr const char* kBerlin = "berlin";
constexpr const char* kLisbon = "lisbon";
constexpr const char* kParis = "paris";  // falls silent, so its window stays open
constexpr std::int32_t kOrderPartitions = 3;

constexpr std::array kCustomers{"ada", "bob", "cy", "dee"};
constexpr const char* kStuckCustomer = "eve";
constexpr std::array kArticles{"tea", "coffee", "cake", "honey", "jam"};
constexpr const char* kCarrier = "bicycle";
constexpr const char* kAddress = "12 Mill Lane";
constexpr Timestamp kSecondMs = 1000;

Status create_topics(Admin& admin) {
  const std::vector<std::pair<const char*, std::int32_t>> topics = {{kOrders, kOrderPartitions},
                                                                    {kOrderLetters, 1},
                                                                    {kRevenue, 1},
                                                                    {kCustomerOrders, 1},
                                                                    {kShipments, 2},
                                                                    {kShipmentLetters, 2},
                                                                    {kLabels, 2},
                                                                    {kInventory, 1}};
  for (const auto& [name, partitions] : topics) {
    // A size bounds them in place of an age, because the history can have any date.
    const TopicConfig config = {
        {"retention.ms", "-1"}, {"retention.bytes", "67108864"}, {"segment.bytes", "16777216"}};
    const Status created = admin.create_topic({name, partitions, config}).status();
    if (!created.ok() && created.error().code() != Errc::kTopicExists) {
      return created.error();
    }
  }
  return {};
}

}  // namespace

Traffic::Traffic(Backend& backend, std::unique_ptr<log::Producer> producer)
    : backend_(backend), producer_(std::move(producer)) {}

Result<std::unique_ptr<Traffic>> Traffic::open(Backend& backend) {
  WEIR_TRY(create_topics(backend.admin()));
  auto serdes = std::make_shared<SerdeEnvironment>();
  WEIR_TRY_ASSIGN(serdes->schema_registry, open_builtin_registry(backend));
  log::ProducerOptions options;
  options.serde_environment = std::move(serdes);
  WEIR_TRY_ASSIGN(auto producer, log::Producer::open(backend, options));
  return std::unique_ptr<Traffic>(new Traffic(backend, std::move(producer)));
}

Status Traffic::write_history(Timestamp start) {
  WEIR_TRY(write_order_history(start));
  WEIR_TRY(write_shipment_history(start));
  for (std::size_t i = 0; i < kArticles.size(); ++i) {
    WEIR_TRY(write_stock(i, 10 * static_cast<std::int64_t>(i + 1), start));
  }
  WEIR_TRY(flush());
  return commit_billing_offsets();
}

Status Traffic::write_order_history(Timestamp start) {
  for (std::size_t i = 0; i < 12; ++i) {
    const auto step = static_cast<std::int64_t>(i);
    const Timestamp time = start + (step * 15 * kSecondMs);
    WEIR_TRY(write_order(kBerlin, i, 1000 + (100 * step), time));
    WEIR_TRY(write_order(kLisbon, i, 2000 + (100 * step), time));
    if (i < 3) {
      WEIR_TRY(write_order(kParis, i, 500, time));
    }
  }
  const Timestamp end = start + (170 * kSecondMs);
  WEIR_TRY(write_order(kBerlin, 0, 0, end));
  WEIR_TRY(write_order(kBerlin, 1, 0, end));
  WEIR_TRY(write_order(kBerlin, 0, 999, start + (5 * kSecondMs)));  // late
  return write_malformed_order(kLisbon, end);
}

Status Traffic::write_shipment_history(Timestamp start) {
  WEIR_TRY(write_shipment(kStuckCustomer, kOfflineCarrier, kAddress, start));
  for (std::size_t i = 0; i < 12; ++i) {
    const bool is_refused = i == 2 || i == 5 || i == 7;
    const bool lacks_address = i == 4 || i == 9;
    WEIR_TRY(write_shipment(kCustomers[i % kCustomers.size()], is_refused ? kBusyCarrier : kCarrier,
                            lacks_address ? "" : kAddress,
                            start + (static_cast<Timestamp>(i + 1) * 10 * kSecondMs)));
  }
  return write_shipment(kStuckCustomer, kCarrier, kAddress, start + (130 * kSecondMs));
}

Status Traffic::commit_billing_offsets() {
  std::vector<PartitionOffset> offsets;
  offsets.reserve(kOrderPartitions);
  for (std::int32_t i = 0; i < kOrderPartitions; ++i) {
    offsets.emplace_back(TopicPartition{kOrders, PartitionId(i)},
                         CommittedOffset{.offset = Offset(2), .metadata = {}});
  }
  WEIR_TRY_ASSIGN(const auto group, backend_.make_group("billing"));
  return group->commit(offsets);
}

Status Traffic::write_live_order() {
  const Timestamp now = system_clock().now();
  const char* const city = rng_.chance(2, 3) ? kBerlin : kLisbon;
  if (rng_.chance(1, 2000)) {
    return write_malformed_order(city, now);
  }
  const std::size_t customer = rng_.below(kCustomers.size());
  const std::int64_t cents = rng_.chance(1, 20) ? 0 : rng_.between(200, 9000);
  WEIR_TRY(write_order(city, customer, cents, rng_.chance(1, 200) ? now - (120 * kSecondMs) : now));
  if (rng_.chance(1, 5)) {
    const char* const carrier = rng_.chance(1, 100) ? kBusyCarrier : kCarrier;
    WEIR_TRY(
        write_shipment(kCustomers[customer], carrier, rng_.chance(1, 400) ? "" : kAddress, now));
  }
  if (rng_.chance(1, 25)) {
    const std::size_t article = rng_.below(kArticles.size());
    WEIR_TRY(write_stock(article, rng_.between(0, 100), now));
  }
  return {};
}

Status Traffic::write_order(const std::string& city, std::size_t customer, std::int64_t cents,
                            Timestamp time) {
  ++orders_;
  const Order order{.id = fmt::format("o-{}", orders_),
                    .customer = kCustomers[customer % kCustomers.size()],
                    .article = kArticles[orders_ % kArticles.size()],
                    .cents = cents};
  Headers headers;
  headers.add("channel", ByteView(orders_ % 3 == 0 ? "app" : "web"));
  return producer_->send(Topic<std::string, Order>::named(kOrders), city, order,
                         {.timestamp = time, .headers = headers.view()});
}

Status Traffic::write_malformed_order(const std::string& city, Timestamp time) {
  return producer_->send(Topic<std::string, std::string>::named(kOrders), city,
                         R"({"id":"o-0","customer":"ada","article":"tea","cents":"a lot"})",
                         {.timestamp = time});
}

Status Traffic::write_shipment(const std::string& customer, const std::string& carrier,
                               const std::string& address, Timestamp time) {
  const Shipment shipment{fmt::format("o-{}", ++shipments_), carrier, address};
  return producer_->send(Topic<std::string, Shipment>::named(kShipments), customer, shipment,
                         {.timestamp = time});
}

Status Traffic::write_stock(std::size_t article, std::int64_t quantity, Timestamp time) {
  const Stock stock{kArticles[article], kBerlin, quantity};
  return producer_->send(Topic<std::string, Stock>::named(kInventory), stock.article, stock,
                         {.timestamp = time});
}

}  // namespace weir::console_demo
