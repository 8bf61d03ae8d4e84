// Checks that an order's details are valid, its customer is within a limit, and it is in stock.
#include <weir/main.h>
#include <weir/state/json_serde.h>

using std::chrono::hours;
using Text = std::string;
using Money = weir::Decimal<2>;
struct Order {  // without a customer, a delivery
  Text id, customer, product;
  std::int64_t quantity = 0;
  Money price;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Order, id, customer, product, quantity, price, at)
struct Spent {
  Text order;
  Money total;
};

// Each check gives the order's id, and "ok" or its own name.
void validate(weir::Program& p) {
  const Money limit = p.option("limit", 2000, "What a customer may order in an hour");
  const auto orders = p.builder.from(weir::Topic<Text, Order>{"orders"}, &Order::at);
  const auto deliveries = p.builder.from(weir::Topic<Text, Order>{"deliveries"}, &Order::at);
  const auto details = orders.map([](const Order& order) {
    return std::pair(order.id, Text(order.quantity > 0 && order.price > 0 ? "ok" : "details"));
  });

  const auto cost = [](const Order& order) { return order.price * order.quantity; };
  const auto columns =
      weir::Columns<Order, Spent>().latest(&Spent::order, &Order::id).sum(&Spent::total, cost);
  const auto sum = orders.group_by(&Order::customer).rolling("sum", weir::Last{hours(1)}, columns);
  const auto fraud = sum.map([limit](const Spent& spent) {
    return std::pair(spent.order, Text(spent.total <= limit ? "ok" : "limit"));
  });

  const auto add = [](const auto& in, auto& key) { key.state_or_default() += in.value.quantity; };
  const auto reserve = [](const auto& order, auto& key) {
    const bool fits = order.value.quantity <= key.state_or_default();
    key.state_or_default() -= fits ? order.value.quantity : 0;
    key.forward({order.value.id, fits ? "ok" : "stock"});
  };
  const auto both = deliveries.group_by(&Order::product).connect(orders.group_by(&Order::product));
  const auto stock = both.process<std::int64_t, Text>("units", add, reserve);

  const auto collect = [](const auto& check, auto& order) {
    auto& checks = order.state_or_default();
    checks.push_back(check.value);
    if (checks.size() == 3) {
      order.forward(checks[0] + " " + checks[1] + " " + checks[2]);
      order.state().reset();
    }
  };
  const auto checks = details.merge(fraud).merge(stock).group_by_key();
  checks.process<std::vector<Text>, Text>("checks", collect).to("verdicts");
}

int main(int argc, char** argv) {
  return weir::run_main(argc, argv, {.application_id = "validation"}, validate);
}
