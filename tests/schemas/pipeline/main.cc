// The pipeline of tests/compat/schemas_test.py. Usage: schema_pipeline DATA_DIR [SETTING=VALUE]...

#include <weir/registry/open_schema_registry.h>
#include <weir/state/schemas/avro_serde.h>
#include <weir/state/schemas/json_schema_serde.h>
#include <weir/state/schemas/protobuf_registry_serde.h>
#include <weir/weir.h>

#include <iostream>
#include <shop/order.pb.h>

struct Item {
  std::string name;
};
BOOST_DESCRIBE_STRUCT(Item, (), (name))

struct Order {
  std::string item;
  std::int64_t cents = 0;
  std::optional<std::string> note;
};
BOOST_DESCRIBE_STRUCT(Order, (), (item, cents, note))

struct Sale : Order {};
BOOST_DESCRIBE_STRUCT(Sale, (Order), ())

template <>
struct weir::Serde<Item> : weir::AvroSerde<Item> {};
template <>
struct weir::Serde<Order> : weir::AvroSerde<Order> {};
template <>
struct weir::Serde<Sale> : weir::JsonSchemaSerde<Sale> {};
template <>
struct weir::Serde<shop::Order> : weir::ProtobufSerde<shop::Order> {};

namespace {

template <class T>
T add_cent(T order) {
  if constexpr (std::is_same_v<T, shop::Order>) {
    order.mutable_price()->set_cents(order.price().cents() + 1);
  } else {
    ++order.cents;
  }
  return order;
}

template <class T>
weir::Stream<std::string, T> add_copy(weir::StreamBuilder& builder, std::string_view input,
                                      std::string_view output) {
  auto orders = builder.from(weir::Topic<std::string, T>{input});
  orders.map_values([](const T& order) { return add_cent(order); })
      .to(weir::Topic<std::string, T>{output});
  return orders;
}

weir::Topology topology() {
  weir::StreamBuilder builder;
  add_copy<Order>(builder, "avro-in", "avro-out");
  add_copy<shop::Order>(builder, "protobuf-in", "protobuf-out")
      .to_table(weir::KvStore<std::string, shop::Order>{"orders"});
  add_copy<Sale>(builder, "json-in", "json-out");
  const auto prices =
      builder.table_from(weir::Topic<Item, Order>{"prices"}, weir::KvStore<Item, Order>{"prices"});
  builder.from(weir::Topic<Item, std::string>{"wishes"})
      .join(prices,
            [](const std::string& wish, const Order& price) {
              return Order{price.item, price.cents, wish};
            },
            {.name = "wishes"})
      .to(weir::Topic<Item, Order>{"offers"});
  return std::move(builder).build();
}

weir::Status run(const std::string& data, const std::vector<std::string>& arguments) {
  WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open(data));
  std::map<std::string, std::string> settings = {{"application.id", "shop"},
                                                 {"state.dir", log->state_directory()}};
  std::map<std::string, std::string> registry;
  std::map<std::string, std::string> serdes;
  for (const std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    auto& target = name.starts_with("schema.registry.") ? registry
                   : name.ends_with(".serializer")      ? serdes
                                                        : settings;
    target[name] = argument.substr(name.size() + 1);
  }
  WEIR_TRY_ASSIGN(weir::AppOptions options, weir::AppOptions::parse(settings));
  options.serde_settings.merge(serdes);
  if (registry["schema.registry.url"] != "none") {
    std::erase_if(registry, [](const auto& setting) { return setting.second.empty(); });
    WEIR_TRY_ASSIGN(options.schema_registry, weir::open_schema_registry(*log, registry));
  }
  const weir::Status ran = weir::run_until_signal(topology(), std::move(options), *log);
  const weir::Status closed = log->close();
  return ran.ok() ? closed : ran;
}

}  // namespace

int main(int argc, char** argv) {
  const weir::Status status =
      argc < 2 ? weir::Error(weir::Errc::kInvalidArgument, "give a data directory")
               : run(argv[1], {argv + 2, argv + argc});
  std::cerr << (status.ok() ? "" : status.error().to_string() + "\n");
  return status.ok() ? 0 : 1;
}
