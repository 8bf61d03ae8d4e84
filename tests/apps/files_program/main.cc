// Jobs for the tests of --read and --load. The first argument names the job. Each writes to "out".
#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <chrono>
#include <cmath>
#include <cstdlib>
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

struct Fill {
  weir::Decimal<2> price;
  std::optional<weir::Decimal<4>> fee;
  weir::Epoch<std::ratio<1>> at;
};
WEIR_JSON(Fill, price, fee, at)
WEIR_JSON_NAME(Fill, fee, "Fee, <%20>")
WEIR_JSON_NAME(Fill, at, "2nd time")

struct Cells {
  std::optional<char> side;
  std::optional<std::int8_t> level;
  std::optional<weir::Decimal<6>> rate;
  std::optional<Limit> limit;
};
WEIR_JSON(Cells, side, level, rate, limit)

struct Hit {
  Text path;
  std::chrono::sys_seconds at;
};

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

weir::Stream<Text, Text> differences(weir::StreamBuilder& builder) {
  return sales(builder)
      .group_by(&Sale::shop)
      .process(weir::Keyed<Text, Text, double>{"previous"},
               [](const weir::Record<Text, Sale>& sale, auto& shop) {
                 if (const auto previous = std::exchange(shop.state(), sale.value.amount)) {
                   shop.forward({sale.key, fmt::format("{}", sale.value.amount - *previous)});
                 }
               });
}

void changes(weir::StreamBuilder& builder) {
  differences(builder).to(kOut);
}

Text last_digit(const Text& number) {
  return number.substr(number.size() - 1);
}

// Depends on the order of the records after each of two repartitions.
void relay(weir::StreamBuilder& builder) {
  differences(builder)
      .group_by([](const Text& difference) { return last_digit(difference); })
      .process(weir::Keyed<Text, Text, Text>{"relay"},
               [](const weir::Record<Text, Text>& change, auto& digit) {
                 const auto previous = std::exchange(digit.state(), change.value);
                 digit.forward({change.key, previous.value_or("none") + " " + change.value});
               })
      .to(kOut);
}

// Reads a topic that it writes.
void through(weir::StreamBuilder& builder) {
  constexpr weir::Topic<Text, Text> kMiddle{"middle"};
  differences(builder).to(kMiddle);
  builder.from(kMiddle)
      .group_by_key()
      .count({"changes"})
      .map_values([](std::int64_t count) { return std::to_string(count); })
      .to_stream()
      .to(kOut);
}

// A shop is deleted whenever its sum becomes a multiple of three.
auto sums(weir::StreamBuilder& builder) {
  return sales(builder)
      .group_by(&Sale::shop)
      .reduce({"sums"},
              [](Sale sum, const Sale& sale) {
                sum.amount += sale.amount;
                return std::fmod(sum.amount, 3) == 0 ? std::nullopt : std::optional(sum);
              })
      .map_values([](const Sale& sum) { return fmt::format("{}", sum.amount); });
}

void balances(weir::StreamBuilder& builder) {
  sums(builder).to_stream().to(weir::Topic<Text, std::optional<Text>>{"out"});
}

void digits(weir::StreamBuilder& builder) {
  sums(builder)
      .group_by([](const Text& shop, const Text& sum) { return std::pair(last_digit(sum), shop); })
      .count({"digits"})
      .map_values([](std::int64_t count) { return std::to_string(count); })
      .to_stream()
      .to(weir::Topic<Text, std::optional<Text>>{"out"});
}

// The filter hides rows that remain in the store.
void odd_counts(weir::StreamBuilder& builder) {
  sales(builder)
      .group_by(&Sale::shop)
      .count({"counts"})
      .filter([](std::int64_t count) { return count % 2 == 1; })
      .map_values([](std::int64_t count) { return std::to_string(count); })
      .to_stream()
      .to(weir::Topic<Text, std::optional<Text>>{"out"});
}

// Every update of a window is emitted, and merged sessions are deleted.
void visits(weir::StreamBuilder& builder) {
  sales(builder)
      .group_by(&Sale::shop)
      .windowed_by(weir::SessionWindows::with_gap(minutes(2), weir::kNoGrace))
      .count(weir::SessionStore<Text, std::int64_t>{"visits"})
      .to_stream()
      .to(weir::Topic<weir::SessionWindowed<Text>, std::optional<std::int64_t>>{"out"});
}

// Joins each sale with the latest of the others at its time.
void latest(weir::StreamBuilder& builder) {
  const auto others = sales(builder, "others")
                          .select_key(&Sale::shop)
                          .to_table(weir::KvStore<Text, Sale>{"others"});
  sales(builder)
      .select_key(&Sale::shop)
      .left_join(others,
                 [](const Sale& sale, const Sale* other) {
                   return fmt::format("{} {}", sale.amount, other == nullptr ? -1 : other->amount);
                 },
                 {.name = "latest"})
      .to(kOut);
}

// Reports a shop's number of sales when it has had none for two minutes.
void pauses(weir::StreamBuilder& builder) {
  sales(builder)
      .group_by(&Sale::shop)
      .process(
          weir::Keyed<Text, Text, std::int64_t>{"pauses"},
          [](const weir::Record<Text, Sale>& sale, auto& shop) {
            shop.state() = shop.state().value_or(0) + 1;
            shop.cancel_timers();
            shop.set_timer(sale.timestamp + 120'000);
          },
          [](const Text& name, weir::Timestamp /*time*/, auto& shop) {
            shop.forward({name, std::to_string(shop.state().value_or(0))});
            shop.state().reset();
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

void cells(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Cells>{"in"}).to(weir::Topic<Text, Cells>{"out"});
}

void exits(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Text>{"in"}).for_each([](const Text& /*line*/) {
    std::exit(7);  // NOLINT(concurrency-mt-unsafe): the subject of the test
  });
}

void ticks(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Tick>{"in"}, &Tick::at)
      .map_values([](const Tick& tick) { return std::to_string(tick.at); })
      .to(kOut);
}

void fills(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Fill>{"in"}, &Fill::at).to(weir::Topic<Text, Fill>{"out"});
}

void prices(weir::StreamBuilder& builder) {
  using Price = weir::Decimal<2>;
  builder.from(weir::Topic<Price, Fill>{"in"}, &Fill::at)
      .map_values([](const Fill& fill) { return std::pair(fill.price * 2, fill.at); })
      .to(weir::Topic<Price, std::pair<Price, weir::Epoch<std::ratio<1>>>>{"out"});
}

// "[15/Mar/2026:16:00:00 +0100] /cart"
weir::Result<Hit> parse_hit(std::string_view line) {
  if (line.starts_with("***")) {
    return weir::kSkip;
  }
  const std::size_t end = line.find("] ");
  if (!line.starts_with('[') || end == std::string_view::npos) {
    return weir::Error(weir::Errc::kInvalidArgument, "it has no time");
  }
  WEIR_TRY_ASSIGN(const auto at, weir::parse_time<std::chrono::seconds>(line.substr(1, end - 1),
                                                                        "%d/%b/%Y:%H:%M:%S %z"));
  return Hit{Text(line.substr(end + 2)), at};
}

void hits(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Text>{"in"}, parse_hit, &Hit::at)
      .group_by(&Hit::path)
      .windowed_by(weir::TimeWindows::tumbling(hours(1), weir::kNoGrace))
      .emit(weir::Emit::kOnClose)
      .count(weir::WindowStore<Text, std::int64_t>{"hits"})
      .to_stream()
      .map([](const weir::Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key,
                         fmt::format("{} {}", weir::event_time_text(window.start), count));
      })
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
      {"relay", jobs::relay},
      {"through", jobs::through},
      {"balances", jobs::balances},
      {"digits", jobs::digits},
      {"odd-counts", jobs::odd_counts},
      {"visits", jobs::visits},
      {"latest", jobs::latest},
      {"pauses", jobs::pauses},
      {"closing", jobs::closing},
      {"pairs", jobs::pairs},
      {"cities", jobs::cities},
      {"alarms", [](weir::StreamBuilder& builder) { jobs::alarms(builder, true); }},
      {"naive-alarms", [](weir::StreamBuilder& builder) { jobs::alarms(builder, false); }},
      {"batches", jobs::batches},
      {"forms", jobs::forms},
      {"cells", jobs::cells},
      {"exits", jobs::exits},
      {"ticks", jobs::ticks},
      {"fills", jobs::fills},
      {"prices", jobs::prices},
      {"hits", jobs::hits},
      {"lines", jobs::lines},
      {"prints", jobs::prints}};
  weir::StreamBuilder builder;
  all.at(argv[1])(builder);
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "job"});
}
