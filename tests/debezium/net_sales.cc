// The program of rows_test.py: sum(amount - discount) of the table orders.
#include <weir/main.h>
#include <weir/operators/debezium.h>

struct Order {
  std::int64_t amount = 0;
  std::optional<std::int64_t> discount;
};
WEIR_JSON(Order, amount, discount)
constexpr weir::KvStore<std::int32_t, Order> kOrders{"orders"};

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  weir::debezium_table(builder, "shop.public.orders", kOrders)
      .group_by([](const Order& order) {
        return std::pair(std::string("all"), order.amount - order.discount.value_or(0));
      })
      .reduce("sums", std::plus<>(), std::minus<>())
      .to("net");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "net"});
}
