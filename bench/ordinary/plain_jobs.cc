// Programs as a user writes them without reading about speed. Each writes the topic "out".
#include "bench/ordinary/jobs.h"
#include "order.pb.h"

#include <weir/runtime/words.h>
#include <weir/state/json_serde.h>
#include <weir/state/protobuf_serde.h>

#include <cmath>

namespace weir_ordinary::plain {

using Text = std::string;
using Number = std::int64_t;

struct Order {
  Text id, shop, user;
  Number cents = 0;
  double price = 0;
  std::vector<Text> tags;
  Number at = 0;
};
WEIR_JSON(Order, id, shop, user, cents, price, tags, at)
// The members of an order that the tuned window needs.
struct Sale {
  Text shop;
  Number cents = 0, at = 0;
};
WEIR_JSON(Sale, shop, cents, at)
struct Payment {
  Text order;
  Number cents = 0, at = 0;
};
WEIR_JSON(Payment, order, cents, at)
struct Customer {
  Text user;
  Number discount = 0;
};
WEIR_JSON(Customer, user, discount)
struct Totals {
  double revenue = 0;
  Number tags = 0;
};
WEIR_JSON(Totals, revenue, tags)
struct History {
  Number last = 0, orders = 0;
};
WEIR_JSON(History, last, orders)
struct Out {
  Number n = 0;
};
WEIR_JSON(Out, n)

namespace {

using std::chrono::minutes, std::chrono::seconds;
using Builder = weir::StreamBuilder;

constexpr weir::Topic<Text, Order> kOrders{"orders"};
constexpr weir::Topic<Text, pb::Order> kMessages{"messages"};
constexpr Number kLargeCents = 5000;

constexpr auto kUser = [](const Order& order) { return order.user; };
constexpr auto kNet = [](const Order& order, const Customer& customer) {
  return Out{order.cents - customer.discount};
};

auto orders(Builder& builder) {
  return builder.from(kOrders, [](const Order& order) { return order.at; });
}

auto customers(Builder& builder) {
  return builder.table_from(weir::Topic<Text, Customer>{"customers"}, "customers",
                            weir::kLoadFirst);
}

template <class Grouped>
auto ten_minutes(const Grouped& shops) {
  return shops.windowed_by(weir::TimeWindows::tumbling(minutes(10), weir::Grace{minutes(1)}))
      .emit(weir::Emit::kOnClose);
}

template <class Grouped, class Add>
void totals(const Grouped& shops, Add add) {
  ten_minutes(shops)
      .aggregate(
          "totals", [] { return Totals(); }, add)
      .to_stream()
      .map_values([](const Totals& sum) { return Out{std::llround(sum.revenue * 100) + sum.tags}; })
      .to("out");
}

// The README's program.
void words(Builder& builder) {
  builder.from(weir::Topic<Text, Text>{"lines"})
      .flat_map_values(weir::unicode_words)
      .group_by([](const Text& word) { return word; })
      .count("counts")
      .to("out");
}

void map(Builder& builder) {
  orders(builder).map_values([](const Order& order) { return Out{order.cents}; }).to("out");
}

void window(Builder& builder) {
  totals(orders(builder)
             .filter([](const Order& order) { return order.cents >= kLargeCents; })
             .group_by([](const Order& order) { return order.shop; }),
         [](const Order& order, Totals sum) {
           return Totals{sum.revenue + order.price, sum.tags + std::ssize(order.tags)};
         });
}

void protobuf_window(Builder& builder) {
  totals(builder.from(kMessages, [](const pb::Order& order) { return order.at(); })
             .filter([](const pb::Order& order) { return order.cents() >= kLargeCents; })
             .group_by([](const pb::Order& order) { return order.shop(); }),
         [](const pb::Order& order, Totals sum) {
           return Totals{sum.revenue + order.price(), sum.tags + order.tags_size()};
         });
}

// Writes the input of protobuf_window().
void to_protobuf(Builder& builder) {
  orders(builder)
      .map_values([](const Order& order) {
        pb::Order message;
        message.set_id(order.id);
        message.set_shop(order.shop);
        message.set_user(order.user);
        message.set_cents(order.cents);
        message.set_price(order.price);
        message.set_at(order.at);
        for (const Text& tag : order.tags) {
          message.add_tags(tag);
        }
        return message;
      })
      .to(kMessages);
}

// Reports an order that is more than twice the user's last one.
void keyed(Builder& builder) {
  orders(builder)
      .group_by(kUser)
      .process(weir::Keyed<Text, Out, History>{"history"},
               [](const weir::Record<Text, Order>& order, auto& user) {
                 const History before = user.state().value_or(History());
                 if (before.orders > 0 && order.value.cents > 2 * before.last) {
                   user.forward({order.key, Out{before.orders}});
                 }
                 user.state() = History{order.value.cents, before.orders + 1};
               })
      .to("out");
}

void table_join(Builder& builder) {
  orders(builder).select_key(kUser).join("net", customers(builder), kNet).to("out");
}

void stream_join(Builder& builder) {
  const auto payments = builder.from(weir::Topic<Text, Payment>{"payments"},
                                     [](const Payment& payment) { return payment.at; });
  orders(builder)
      .join("paid", payments, weir::JoinWindows(minutes(0), minutes(10), weir::Grace{seconds(1)}),
            [](const Order& order, const Payment& payment) { return Out{payment.at - order.at}; })
      .to("out");
}

void foreign_key_join(Builder& builder) {
  builder.table_from(kOrders, "orders").join_on(customers(builder), kUser, kNet, "net").to("out");
}

// The session is the key of the topic.
void lanes(Builder& builder) {
  builder.from(kOrders)
      .in_lanes(weir::Lanes<Text, Out, Number>{"sessions"},
                [](const weir::Record<Text, Order>& order, auto& lane) {
                  const Number sum = lane.state().value_or(0) + order.value.cents;
                  lane.state() = sum;
                  lane.forward({order.key, Out{sum}});
                  return weir::Outcome::ok();
                })
      .to("out");
}

// The window as version 0.6 ran it fastest: few members, no filter, and Columns.
void tuned_window(Builder& builder) {
  ten_minutes(builder.from(weir::Topic<Text, Sale>{"orders"}, &Sale::at).group_by(&Sale::shop))
      .aggregate("sums", weir::Columns<Sale, Out>().sum(&Out::n, &Sale::cents))
      .to("out");
}

}  // namespace

Jobs jobs() {
  return {{"words", words},
          {"map", map},
          {"window", window},
          {"protobuf", protobuf_window},
          {"to-protobuf", to_protobuf},
          {"keyed", keyed},
          {"table-join", table_join},
          {"stream-join", stream_join},
          {"foreign-key", foreign_key_join},
          {"lanes", lanes},
          {"tuned", tuned_window}};
}

}  // namespace weir_ordinary::plain
