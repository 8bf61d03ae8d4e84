// The pipeline of ScaleOut.java in Weir, with the options of run_main(). orders.py has its model.
#include <weir/main.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace {

using Text = std::string;
using TextTopic = weir::Topic<Text, Text>;

// An order is "CUSTOMER QUANTITY", and a row is "PRICE FILLER".
Text customer_of(const Text& order) {
  return order.substr(0, order.find(' '));
}

std::int64_t cost_of(const Text& order, const Text& row) {
  return std::stoll(order.substr(order.find(' ') + 1)) * std::stoll(row);
}

weir::Topology build_pipeline() {
  weir::StreamBuilder builder;
  const auto customers =
      builder.table_from(TextTopic{"customers"}, weir::KvStore<Text, Text>{"rows"});
  builder.from(TextTopic{"orders"})
      .select_key(customer_of)
      .join(customers, cost_of, {.name = "by-customer"})
      .group_by_key()
      .windowed_by(
          weir::TimeWindows::tumbling(std::chrono::seconds(10), weir::Grace{std::chrono::hours(1)}))
      .reduce(weir::WindowStore<Text, std::int64_t>{"totals"},
              [](std::int64_t total, std::int64_t cost) { return total + cost; })
      .to_stream()
      .group_by([](const weir::Windowed<Text>& window, std::int64_t /*total*/) {
        return window.key + "@" + std::to_string(window.start);
      })
      .process(weir::Keyed<Text, Text, std::int64_t>{"reported"},
               [](const weir::Record<Text, std::int64_t>& total, auto& window) {
                 const std::int64_t increase = total.value - window.state().value_or(0);
                 window.state() = total.value;
                 window.forward(
                     {total.key, std::to_string(total.value) + " " + std::to_string(increase)});
               })
      .to(TextTopic{"increases"});
  return std::move(builder).build();
}

}  // namespace

int main(int argc, char** argv) {
  return weir::run_main(argc, argv, build_pipeline(), {.application_id = "scale-out"});
}
