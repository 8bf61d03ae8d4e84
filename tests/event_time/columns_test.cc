#include "tests/event_time/deployment.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/stream_builder.h>
#include <weir/state/aggregate_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <set>
#include <vector>

// Every column equals a batch computation in every kind of window, on unsorted input with missing
// values, with crashes and with little memory.
namespace weir::test::event_time::columns_test {
namespace {

using std::chrono::milliseconds;
using Id = std::int64_t;
using Maybe = std::optional<double>;

struct Trade {
  Id stock = 0;
  Maybe price;
  std::optional<std::int32_t> size;
  Timestamp time = 0;
};
struct Bar {
  std::int64_t trades = 0;
  std::int64_t volume = 0;
  Maybe low, high, open, close, mean, weighted, deviation, p90;
};
using Bars = std::map<std::string, Bar>;  // by "kind stock start"

constexpr std::int32_t kPartitions = 3;
constexpr Topic<std::string, Trade> kTrades{"trades"};
constexpr Topic<std::string, std::optional<Bar>> kOut{"out"};
constexpr std::int64_t kSize = 60;
constexpr std::int64_t kGap = 14;
constexpr std::int64_t kDisorder = 90;
constexpr Grace kGrace{milliseconds(2 * kDisorder)};

std::string bar_name(std::string_view kind, Id stock, Timestamp start) {
  return fmt::format("{} {} {}", kind, stock, start);
}

template <class K, class V>
void write_bars(const std::string& kind, const Table<K, V>& bars) {
  bars.to_stream()
      .map([kind](const K& key, const V& bar) {
        if constexpr (std::is_same_v<K, Id>) {
          return std::pair(bar_name(kind, key, 0), std::optional<Bar>(bar));
        } else {
          return std::pair(bar_name(kind, key.key, key.start), std::optional<Bar>(bar));
        }
      })
      .to(kOut);
}

Topology topology_of(bool is_combined, Emit emit) {
  const auto columns = Columns<Trade, Bar>()
                           .count(&Bar::trades)
                           .earliest(&Bar::open, &Trade::price)
                           .sum(&Bar::volume, &Trade::size)
                           .min(&Bar::low, &Trade::price)
                           .max(&Bar::high, &Trade::price)
                           .quantile(&Bar::p90, &Trade::price, 0.9)
                           .latest(&Bar::close, &Trade::price)
                           .mean(&Bar::mean, &Trade::price)
                           .mean(&Bar::weighted, &Trade::price, &Trade::size)
                           .stddev(&Bar::deviation, &Trade::price);
  StreamBuilder builder;
  const auto trades = builder.from(kTrades).group_by(&Trade::stock);
  const auto add = [&](const auto& grouped) {
    const milliseconds size(kSize);
    write_bars("all", grouped.aggregate({"all"}, columns));
    for (const auto& [kind, windows] :
         {std::pair("tumbling", TimeWindows::tumbling(size, kGrace)),
          std::pair("hopping", TimeWindows::hopping(size, size / 3, kGrace)),
          std::pair("sliding", TimeWindows::sliding(size, kGrace)),
          std::pair("days", TimeWindows::calendar(CalendarUnit::kDay, "UTC", kGrace))}) {
      write_bars(kind, grouped.windowed_by(windows).emit(emit).aggregate({kind}, columns));
    }
  };
  is_combined ? add(trades.pre_aggregate()) : add(trades);
  write_bars("session", trades.windowed_by(SessionWindows::with_gap(milliseconds(kGap), kGrace))
                            .emit(emit)
                            .aggregate({"session"}, columns));
  return std::move(builder).build();
}

// No two have the same time, and the day changes among them.
std::vector<Trade> random_trades(Rng& rng) {
  std::vector<Trade> trades;
  std::set<Timestamp> times;
  for (Timestamp now = kMidnight - 200; trades.size() < 150; now += rng.between(1, 5)) {
    Trade trade{.stock = rng.chance(1, 2) ? 0 : rng.between(1, 5),
                .time = now - (rng.chance(1, 3) ? rng.between(0, kDisorder) : 0)};
    if (rng.chance(trade.stock == 5 ? 1 : 4, 5)) {
      trade.price = static_cast<double>(rng.between(-5'000, 100'000)) / 100;
    }
    if (rng.chance(9, 10)) {
      trade.size = static_cast<std::int32_t>(rng.between(0, 9));
    }
    if (times.insert(trade.time).second) {
      trades.push_back(trade);
    }
  }
  return trades;
}

// `trades` are sorted by time.
Bar bar_of(const std::vector<Trade>& trades, Timestamp first, Timestamp last) {
  Bar bar;
  std::vector<double> prices;
  double turnover = 0;
  double weights = 0;
  for (const Trade& trade : trades) {
    if (trade.time < first || trade.time > last) {
      continue;
    }
    ++bar.trades;
    bar.volume += trade.size.value_or(0);
    if (trade.price.has_value()) {
      prices.push_back(*trade.price);
      turnover += prices.back() * trade.size.value_or(0);
      weights += trade.size.value_or(0);
    }
  }
  if (prices.empty()) {
    return bar;
  }
  bar.open = prices.front();
  bar.close = prices.back();
  std::ranges::sort(prices);
  bar.low = prices.front();
  bar.high = prices.back();
  bar.p90 = prices[((9 * prices.size() + 9) / 10) - 1];
  const auto count = static_cast<double>(prices.size());
  const double mean = std::accumulate(prices.begin(), prices.end(), 0.0) / count;
  double squares = 0;
  for (const double price : prices) {
    squares += (price - mean) * (price - mean);
  }
  bar.mean = mean;
  bar.weighted = weights > 0 ? Maybe(turnover / weights) : std::nullopt;
  bar.deviation = count > 1 ? Maybe(std::sqrt(squares / (count - 1))) : std::nullopt;
  return bar;
}

void add_expected(const std::vector<Trade>& trades, Bars& bars) {
  constexpr std::int64_t kDay = 86'400'000;
  const auto add = [&](std::string_view kind, Timestamp first, Timestamp last) {
    if (const Bar bar = bar_of(trades, first, last); bar.trades > 0) {
      bars[bar_name(kind, trades.front().stock, first)] = bar;
    }
  };
  add("all", 0, INT64_MAX);
  Timestamp session = 0;
  for (std::size_t i = 0; i < trades.size(); ++i) {
    const Timestamp time = trades[i].time;
    add("tumbling", time / kSize * kSize, (time / kSize * kSize) + kSize - 1);
    add("days", time / kDay * kDay, (time / kDay * kDay) + kDay - 1);
    for (Timestamp start = time - (time % (kSize / 3)); start + kSize > time; start -= kSize / 3) {
      add("hopping", start, start + kSize - 1);
    }
    add("sliding", time - kSize, time);
    add("sliding", time + 1, time + 1 + kSize);
    session = i == 0 || time - trades[i - 1].time > kGap ? time : session;
    add("session", session, time);
  }
}

Bars expected_bars(std::vector<Trade> trades) {
  std::ranges::sort(trades, {}, &Trade::time);
  std::map<Id, std::vector<Trade>> stocks;
  for (const Trade& trade : trades) {
    stocks[trade.stock].push_back(trade);
  }
  Bars bars;
  for (const auto& [stock, of_stock] : stocks) {
    add_expected(of_stock, bars);
  }
  return bars;
}

Status store_trades(Backend& log, const std::vector<Trade>& trades, Rng& rng) {
  const TopicConfig config{{"retention.ms", "-1"}};
  WEIR_TRY(log.admin().create_topic({"trades", kPartitions, config}).status());
  WEIR_TRY(log.admin().create_topic({"out", 1, config}).status());
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("trades"));
  std::string scratch;
  for (const Trade& trade : trades) {
    const RecordRef record{{}, write_nullable(trade, scratch), trade.time, {}};
    const PartitionId partition(static_cast<std::int32_t>(rng.below(kPartitions)));
    WEIR_TRY(sink->send(topic.handle, partition, {&record, 1}));
    WEIR_TRY(sink->flush().status());
  }
  return {};
}

Result<Bars> read_bars(Backend& log) {
  const TopicPartition partition{"out", PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, log.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  Bars bars;
  while (source->position(0) < offsets.last_stable) {
    WEIR_TRY_ASSIGN(const auto blocks, source->poll(Duration::zero()));
    for (const RecordBlock& block : blocks) {
      for (const RecordView& record : block.records) {
        const std::string name(record.key.view());
        if (record.value.is_null()) {
          bars.erase(name);
        } else {
          bars[name] = Serde<Bar>::read(record.value.view()).value();
        }
      }
    }
  }
  return bars;
}

Result<Bars> run_with_crashes(std::uint64_t seed, const std::vector<Trade>& trades, Rng& rng) {
  Deployment deployment({.seed = seed, .is_uneven = true}, [seed] {
    return topology_of(seed % 2 == 0, seed % 4 < 2 ? Emit::kOnClose : Emit::kOnUpdate);
  });
  WEIR_TRY(store_trades(deployment.log(), trades, rng));
  Settings settings{{"application.id", "c"},
                    {"commit.interval.ms", std::to_string(rng.between(40, 400))},
                    {"statestore.cache.max.bytes", rng.chance(1, 2) ? "0" : "100000"}};
  if (seed % 3 == 0) {
    settings["weir.memory.max.bytes"] = "65536";
  }
  for (int crashes = 0; crashes < 2; ++crashes) {
    WEIR_TRY(deployment.start("a", settings));
    const auto records = static_cast<double>(rng.between(50, 400));
    for (int step = 0;
         step < 200 && deployment.metric("weir_task_processed_records_total") < records; ++step) {
      WEIR_TRY(deployment.step(2));
    }
    deployment.crash("a");
  }
  WEIR_TRY(deployment.start(rng.chance(1, 2) ? "a" : "b", settings));
  WEIR_TRY(deployment.finish_input());
  return read_bars(deployment.log());
}

bool is_near(const Maybe& found, const Maybe& expected, double share) {
  return found.has_value() && expected.has_value()
             ? std::abs(*found - *expected) <= (share * std::abs(*expected)) + 1e-9
             : found == expected;
}

bool agrees(const Bar& found, const Bar& bar) {
  return std::tie(found.trades, found.volume, found.low, found.high, found.open, found.close) ==
             std::tie(bar.trades, bar.volume, bar.low, bar.high, bar.open, bar.close) &&
         is_near(found.mean, bar.mean, 0) && is_near(found.weighted, bar.weighted, 0) &&
         is_near(found.deviation, bar.deviation, 0) && found.p90 == bar.p90;
}

void check_seed(std::uint64_t seed) {
  Rng rng(seed);
  const std::vector<Trade> trades = random_trades(rng);
  const Bars expected = expected_bars(trades);
  Result<Bars> found = run_with_crashes(seed, trades, rng);
  ASSERT_TRUE(found.ok()) << found.error().to_string();
  for (const auto& [name, bar] : expected) {
    ASSERT_TRUE(agrees((*found)[name], bar))
        << name << " has " << (*found)[name].trades << " of " << bar.trades << " trades";
  }
  EXPECT_EQ(found->size(), expected.size());
}

TEST(ColumnsInWindows, EqualABatchComputation) {
  const testing::CapturedLog log;
  const std::uint64_t first = testing::seed_of_run();
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(4, 300); ++seed) {
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", seed));
    check_seed(seed);
  }
}

}  // namespace
}  // namespace weir::test::event_time::columns_test
