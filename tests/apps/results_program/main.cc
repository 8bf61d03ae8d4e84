// Jobs for the tests of typed results. The first argument names the job. Each writes to "out".
#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <chrono>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

namespace results_program {

using Text = std::string;

struct Sale {
  Text shop;
  std::int64_t cents = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Sale, shop, cents, at)

struct Total {
  std::int64_t cents = 0;
  Text key;  // named like a column
};
WEIR_JSON(Total, cents, key)

struct Last {
  float share = 0;
  std::chrono::sys_seconds at;
  std::optional<weir::Epoch<std::micro>> exact;
  std::vector<std::chrono::sys_days> days;
  std::int64_t cents = 0;
};
WEIR_JSON(Last, share, at, exact, days, cents)

namespace {

void add_ranks(const weir::Stream<Text, Sale>& sales) {
  sales.group_by(&Sale::shop)
      .windowed_by(
          weir::TimeWindows::calendar(weir::CalendarUnit::kDay, "Europe/Berlin", weir::kNoGrace))
      .emit(weir::Emit::kOnClose, weir::ResultTime::kWindowEnd)
      .aggregate(
          weir::WindowStore<Text, Last>{"days"}, [] { return Last(); },
          [](const Sale& sale, const Last& /*last*/) {
            return Last{0.1F,
                        sale.at,
                        sale.at + std::chrono::nanoseconds(1),
                        {std::chrono::floor<std::chrono::days>(sale.at)},
                        sale.cents};
          })
      .top_per_window("best", weir::Top::highest(1), &Last::cents)
      .to(weir::Topic<weir::Windowed<Text>, weir::Ranked<Last>>{"out"});
}

void add_days(const weir::Stream<Text, Sale>& sales, const Text& zone) {
  sales.group_by(&Sale::shop)
      .windowed_by(weir::TimeWindows::calendar(weir::CalendarUnit::kDay, zone, weir::kNoGrace))
      .emit(weir::Emit::kOnClose)
      .aggregate(
          weir::WindowStore<Text, Total>{"days"}, [] { return Total(); },
          [](const Sale& sale, const Total& total) {
            return Total{total.cents + sale.cents, sale.shop};
          })
      .to_stream()
      .to(weir::Topic<weir::Windowed<Text>, Total>{"out"});
}

void add_hours(const weir::Stream<Text, Sale>& sales) {
  sales.group_by(weir::AllKeys())
      .windowed_by(weir::TimeWindows::tumbling(std::chrono::hours(1), weir::kNoGrace))
      .emit(weir::Emit::kOnClose)
      .count(weir::WindowStore<std::int32_t, std::int64_t>{"hours"})
      .to_stream()
      .to(weir::Topic<weir::Windowed<std::int32_t>, std::int64_t>{"out"});
}

void add_trading_days(const weir::Stream<Text, Sale>& sales) {
  const auto days =
      weir::TimeWindows::calendar(weir::CalendarUnit::kDay, "America/New_York", weir::kNoGrace);
  sales.windowed_by(days.starting_at(std::chrono::hours(17))).count("days").to("out");
}

void add_busiest(const weir::Stream<Text, Sale>& sales) {
  sales.group_by(&Sale::shop)
      .windowed_by(weir::TimeWindows::tumbling(std::chrono::hours(24), weir::kNoGrace))
      .emit(weir::Emit::kOnClose, weir::ResultTime::kWindowEnd)
      .count({"days"})
      .top_per_window("busiest", weir::Top::highest(1), [](std::int64_t count) { return count; })
      .map_values([](const weir::Ranked<std::int64_t>& best) { return best.value; })
      .to(weir::Topic<weir::Windowed<Text>, std::int64_t>{"out"});
}

void add_visits(const weir::Stream<Text, Sale>& sales) {
  sales.group_by(&Sale::shop)
      .windowed_by(weir::SessionWindows::with_gap(std::chrono::minutes(30), weir::kNoGrace))
      .count(weir::SessionStore<Text, std::int64_t>{"visits"})
      .to_stream()
      .to(weir::Topic<weir::SessionWindowed<Text>, std::optional<std::int64_t>>{"out"});
}

void add_copies(const weir::Stream<Text, Sale>& sales) {
  using Pair = std::pair<Text, std::int64_t>;
  sales.to(weir::Topic<Text, Sale>{"copy"});
  sales.select_key([](const Sale& sale) { return Pair(sale.shop, sale.cents); })
      .map_values([](const Sale& sale) { return static_cast<double>(sale.cents) / 4; })
      .to(weir::Topic<Pair, double>{"out"});
}

// For descriptors_test.py, which reads the stores.
void add_ten_stores(const weir::Stream<Text, Sale>& sales) {
  const auto shops = sales.group_by_key();
  for (int i = 0; i < 10; ++i) {
    std::ignore =
        shops.count(weir::KvStore<Text, std::int64_t>::named("counts" + std::to_string(i)));
  }
}

}  // namespace
}  // namespace results_program

int main(int argc, char** argv) {
  namespace jobs = results_program;
  weir::StreamBuilder builder;
  const std::string job = argv[1];
  const weir::Topic<jobs::Text, jobs::Sale> input{"in"};
  const auto sales = job == "untimed" ? builder.from(input) : builder.from(input, &jobs::Sale::at);
  if (job == "trading-days") {
    jobs::add_trading_days(sales);
  } else if (job == "hours" || job == "untimed") {
    jobs::add_hours(sales);
  } else if (job == "busiest") {
    jobs::add_busiest(sales);
  } else if (job == "ranks") {
    jobs::add_ranks(sales);
  } else if (job == "visits") {
    jobs::add_visits(sales);
  } else if (job == "copies") {
    jobs::add_copies(sales);
  } else if (job == "ten-stores") {
    jobs::add_ten_stores(sales);
  } else {
    jobs::add_days(sales, job);  // the name of a time zone
  }
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "job"});
}
