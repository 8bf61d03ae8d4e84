// Jobs for the tests of --read and --load. The first argument names the job. Each writes text to "out".
#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <fmt/core.h>

#include <chrono>
#include <functional>
#include <iostream>
#include <map>

namespace files_program {

using std::chrono::hours, std::chrono::minutes;
using Text = std::string;

struct Sale {
  Text shop;
  double amount = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Sale, shop, amount, at)

struct Shop {
  std::int32_t id = 0;
  Text name;
};
WEIR_JSON(Shop, id, name)

struct Limit {
  double most = 0;
};
WEIR_JSON(Limit, most)

struct Tick {
  std::int64_t at = 0;
};
WEIR_JSON(Tick, at)

struct Forms {
  std::optional<Text> text;
  std::optional<double> co_gt;
  std::optional<std::int64_t> namespace_;  // NOLINT(readability-identifier-naming): a keyword
  std::optional<std::chrono::sys_seconds> s;
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> ms;
  std::optional<std::chrono::sys_time<std::chrono::nanoseconds>> ns;
  std::optional<std::chrono::sys_days> day;
  std::optional<std::vector<Sale>> sales;
};
WEIR_JSON(Forms, text, co_gt, namespace_, s, ms, ns, day, sales)

namespace {

constexpr weir::Topic<Text, Text> kOut{"out"};

weir::Stream<Text, Sale> sales(weir::StreamBuilder& builder, std::string_view topic = "in") {
  return builder.from(weir::Topic<Text, Sale>::named(topic), &Sale::at);
}

void totals(weir::StreamBuilder& builder, const weir::TimeWindows& windows) {
  sales(builder)
      .group_by(&Sale::shop)
      .windowed_by(windows)
      .emit(weir::Emit::kOnClose)
      .aggregate(
          weir::WindowStore<Text, double>{"totals"}, [] { return 0.0; },
          [](const Sale& sale, double total) { return total + sale.amount; })
      .to_stream()
      .map([](const weir::Windowed<Text>& window, double total) {
        return std::pair(window.key,
                         fmt::format("{} {}", weir::event_time_text(window.start), total));
      })
      .to(kOut);
}

void hourly(weir::StreamBuilder& builder) {
  totals(builder, weir::TimeWindows::tumbling(hours(1), weir::Grace{minutes(5)}));
}

void daily(weir::StreamBuilder& builder) {
  totals(builder,
         weir::TimeWindows::calendar(weir::CalendarUnit::kDay, "Europe/Berlin", weir::kNoGrace));
}

void changes(weir::StreamBuilder& builder) {
  sales(builder)
      .group_by(&Sale::shop)
      .process(weir::Keyed<Text, Text, double>{"previous"},
               [](const weir::Record<Text, Sale>& sale, auto& shop) {
                 if (const auto previous = std::exchange(shop.state(), sale.value.amount)) {
                   shop.forward({sale.key, fmt::format("{}", sale.value.amount - *previous)});
                 }
               })
      .to(kOut);
}

void closing(weir::StreamBuilder& builder) {
  sales(builder)
      .group_by(&Sale::shop)
      .reduce({"last"}, [](const Sale& /*stored*/, const Sale& sale) { return sale; })
      .to_stream()
      .map_values([](const Sale& sale) { return fmt::format("{}", sale.amount); })
      .to(kOut);
}

void pairs(weir::StreamBuilder& builder) {
  sales(builder)
      .select_key(&Sale::shop)
      .join(sales(builder, "others").select_key(&Sale::shop),
            weir::JoinWindows(minutes(1), minutes(1), minutes(0)),
            [](const Sale& a, const Sale& b) { return fmt::format("{} {}", a.amount, b.amount); },
            {.name = "pairs"})
      .to(kOut);
}

void cities(weir::StreamBuilder& builder) {
  const auto shops =
      builder.table_from(weir::Topic<std::int32_t, Shop>{"shops"},
                         weir::KvStore<std::int32_t, Shop>{"shops"}, weir::kLoadFirst);
  sales(builder)
      .select_key([](const Sale& sale) { return std::stoi(sale.shop); })
      .left_join(shops,
                 [](const Sale& /*sale*/, const Shop* shop) {
                   return shop == nullptr ? Text("unknown") : shop->name;
                 },
                 {.name = "cities"})
      .select_key([](std::int32_t id, const Text& /*name*/) { return std::to_string(id); })
      .to(kOut);
}

void alarms(weir::StreamBuilder& builder, bool loads_first) {
  constexpr weir::Topic<Text, Limit> kLimits{"limits"};
  (loads_first ? builder.from(kLimits, weir::kLoadFirst) : builder.from(kLimits))
      .group_by_key()
      .connect(sales(builder).group_by(&Sale::shop))
      .process(
          weir::Keyed<Text, Text, double>{"limits"},
          [](const auto& limit, auto& shop) { shop.state() = limit.value.most; },
          [](const auto& sale, auto& shop) {
            if (sale.value.amount > shop.state().value_or(8)) {
              shop.forward({sale.key, fmt::format("{}", sale.value.amount)});
            }
          })
      .to(kOut);
}

// Sums three sales, or what has arrived within an hour.
void batches(weir::StreamBuilder& builder) {
  using Batch = std::pair<std::int64_t, double>;
  const auto emit = [](const Text& name, weir::Timestamp /*time*/, auto& shop) {
    shop.forward({name, fmt::format("{}", shop.state()->second)});
    shop.state().reset();
    shop.cancel_timers();
  };
  sales(builder)
      .group_by(&Sale::shop)
      .process(
          weir::Keyed<Text, Text, Batch>{"batch", weir::TimerClock::kWallClock},
          [emit](const weir::Record<Text, Sale>& sale, auto& shop) {
            const auto [count, sum] = shop.state().value_or(Batch());
            shop.state() = Batch(count + 1, sum + sale.value.amount);
            if (count == 0) {
              shop.set_timer(shop.wall_clock_time() + 3'600'000);
            } else if (count == 2) {
              emit(sale.key, sale.timestamp, shop);
            }
          },
          emit)
      .to(kOut);
}

void forms(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Forms>{"in"}).to(weir::Topic<Text, Forms>{"out"});
}

void ticks(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Tick>{"in"}, &Tick::at)
      .map_values([](const Tick& tick) { return std::to_string(tick.at); })
      .to(kOut);
}

void lines(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Text>{"in"}).to(kOut);
}

void prints(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Text>{"in"}).for_each([](const Text& line) {
    std::cout << line << '\n';
  });
}

}  // namespace
}  // namespace files_program

int main(int argc, char** argv) {
  namespace jobs = files_program;
  const std::map<std::string, std::function<void(weir::StreamBuilder&)>> all{
      {"hourly", jobs::hourly},
      {"daily", jobs::daily},
      {"changes", jobs::changes},
      {"closing", jobs::closing},
      {"pairs", jobs::pairs},
      {"cities", jobs::cities},
      {"alarms", [](weir::StreamBuilder& builder) { jobs::alarms(builder, true); }},
      {"naive-alarms", [](weir::StreamBuilder& builder) { jobs::alarms(builder, false); }},
      {"batches", jobs::batches},
      {"forms", jobs::forms},
      {"ticks", jobs::ticks},
      {"lines", jobs::lines},
      {"prints", jobs::prints}};
  weir::StreamBuilder builder;
  all.at(argv[1])(builder);
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "job"});
}
