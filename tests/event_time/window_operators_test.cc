#include "tests/event_time/deployment.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/aggregate_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <vector>

// Pre-aggregation, top-N, columns, chained windows and processing time give the results of a serial
// model, with late records, several instances and crashes.
namespace weir::test::event_time::window_operators_test {
namespace {

using std::chrono::milliseconds;
using Id = std::int64_t;

struct Bid {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
};
struct Stats {
  std::int64_t bids = 0;
  std::int64_t high_bids = 0;
  std::int64_t bidders = 0;
  std::int64_t high_bidders = 0;
  std::int64_t prices = 0;
  std::int64_t lowest = 0;
  std::int64_t total = 0;
};

constexpr std::int32_t kPartitions = 3;
constexpr Topic<std::string, Bid> kBids{"bids"};
constexpr Topic<std::string, std::string> kOut{"out"};
constexpr WindowStore<Id, std::int64_t> kSums{"sum"};

// The results by "name key start rank".
using Rows = std::map<std::string, std::string>;

struct Shape {
  std::int64_t size = 0;
  std::int64_t advance = 0;
  std::int64_t grace = 0;

  TimeWindows windows() const {
    return TimeWindows::hopping(milliseconds(size), milliseconds(advance),
                                Grace{milliseconds(grace)});
  }
};

bool is_high(const Bid& bid) {
  return bid.price >= 12;
}
std::string text_of(std::int64_t number) {
  return std::to_string(number);
}
std::string text_of(const Bid& bid) {
  return fmt::format("{}/{}/{}", bid.auction, bid.bidder, bid.price);
}
std::string text_of(const Stats& s) {
  return fmt::format("{} {} {} {} {} {} {}", s.bids, s.high_bids, s.bidders, s.high_bidders,
                     s.prices, s.lowest, s.total);
}
std::string row_name(std::string_view name, Id key, Timestamp start = 0, std::int64_t rank = 0) {
  return fmt::format("{} {} {} {}", name, key, start, rank);
}
template <class V>
std::string timed(const V& value, Timestamp time) {
  return fmt::format("{} at {}", text_of(value), time);
}

// ---- the topology ------------------------------------------------------------------------------

template <class K, class V>
void write_rows(const std::string& name, const Stream<K, V>& results) {
  results
      .map([name](const K& key, const V& value, const RecordContext& record) {
        Windowed<Id> window{};
        if constexpr (std::is_same_v<K, Id>) {
          window.key = key;
        } else {
          window = key;
        }
        if constexpr (requires { value.rank; }) {
          return std::pair(row_name(name, window.key, window.start, value.rank),
                           timed(value.value, record.timestamp));
        } else {
          return std::pair(row_name(name, window.key, window.start),
                           timed(value, record.timestamp));
        }
      })
      .to(kOut);
}

Columns<Bid, Stats> stats_columns() {
  return Columns<Bid, Stats>()
      .count(&Stats::bids)
      .count(&Stats::high_bids, is_high)
      .count_distinct(&Bid::bidder, {{&Stats::bidders}, {&Stats::high_bidders, is_high}})
      .count_distinct(&Stats::prices, &Bid::price)
      .min(&Stats::lowest, &Bid::price)
      .sum(&Stats::total, &Bid::price);
}

void add_chain(const Table<Windowed<Id>, std::int64_t>& counts, const Shape& shape) {
  write_rows("hottest", counts.top_per_window("hottest", Top::highest(2).with_ties(),
                                              [](std::int64_t count) { return count; }));
  const auto sum_up = [](const Table<Windowed<Id>, std::int64_t>& input, Id groups,
                         std::int64_t size, std::string_view name) {
    return input.to_stream()
        .group_by([groups](const Windowed<Id>& key, std::int64_t) { return key.key % groups; })
        .pre_aggregate()
        .windowed_by(TimeWindows::tumbling(milliseconds(size), kNoGrace))
        .emit(Emit::kOnClose, ResultTime::kWindowEnd)
        .reduce({name}, [](std::int64_t a, std::int64_t b) { return a + b; });
  };
  write_rows("third",
             sum_up(sum_up(counts, 4, shape.advance, "second"), 2, 2 * shape.advance, "third")
                 .to_stream());
}

template <class Grouped>
void add_operators(const Grouped& bids, const Shape& shape) {
  const auto windowed = bids.windowed_by(shape.windows()).emit(Emit::kOnClose);
  write_rows("count", windowed.count({"count"}).to_stream());
  write_rows("updates", bids.windowed_by(shape.windows()).count({"updates"}).to_stream());
  write_rows(
      "window-stats",
      windowed.aggregate(WindowStore<Id, Stats>{"window-stats"}, stats_columns()).to_stream());
  const auto zero = [] { return std::int64_t{0}; };
  const auto add_price = [](const Bid& bid, std::int64_t sum) { return sum + bid.price; };
  if constexpr (requires { bids.pre_aggregate(); }) {
    write_rows("sum", windowed.aggregate(kSums, zero, add_price).to_stream());
  } else {
    write_rows("sum", windowed.aggregate(kSums, zero, add_price, std::plus<>()).to_stream());
  }
  write_rows("cheapest", windowed.top("cheapest", Top::lowest(3), &Bid::price));
  write_rows("stats", bids.aggregate(KvStore<Id, Stats>{"stats"}, stats_columns()).to_stream());
  write_rows("top", bids.top("top", Top::highest(4), &Bid::price));
  add_chain(windowed.emit(Emit::kOnClose, ResultTime::kWindowEnd).count({"first"}), shape);
  write_rows(
      "clock",
      bids.windowed_by(TimeWindows::tumbling(milliseconds(300), kNoGrace).in_processing_time())
          .emit(Emit::kOnClose)
          .count({"clock"})
          .to_stream());
}

Topology topology_of(const Shape& shape, bool is_combined) {
  StreamBuilder builder;
  const auto bids = builder.from(kBids).group_by([](const Bid& bid) { return bid.auction; });
  if (is_combined) {
    add_operators(bids.pre_aggregate(), shape);
  } else {
    add_operators(bids, shape);
  }
  return std::move(builder).build();
}

// ---- the model ---------------------------------------------------------------------------------

struct Event {
  Bid bid;
  Timestamp time = 0;
  std::int32_t partition = 0;
  Timestamp partition_time = 0;
  int number = 0;
};
using Groups = std::map<std::pair<Id, Timestamp>, std::vector<Event>>;  // by auction and start

std::vector<Event> random_events(Rng& rng) {
  std::vector<Event> events;
  std::map<std::int32_t, Timestamp> highest;
  Timestamp now = kMidnight;
  for (int i = 0; i < 400; ++i) {
    now += rng.chance(1, 100) ? 150 : rng.between(0, 2);
    Event event{
        .bid = {rng.chance(1, 2) ? 0 : rng.between(1, 6), rng.between(0, 9), rng.between(-3, 15)},
        .time = now - (rng.chance(1, 4) ? rng.between(0, 90) : 0),
        .partition = static_cast<std::int32_t>(rng.below(kPartitions)),
        .number = i};
    event.partition_time = highest[event.partition] =
        std::max(highest[event.partition], event.time);
    events.push_back(event);
  }
  return events;
}

std::string bytes_of(const auto& value) {
  std::string bytes;
  Serde<std::remove_cvref_t<decltype(value)>>::write(value, bytes);
  return bytes;
}

// The time of a window is that of its partition, or of all inputs if it withholds its results.
Groups assign_windows(std::vector<Event> events, const Shape& shape, bool shares_time) {
  std::ranges::sort(events, {}, [](const Event& event) {
    return std::tuple(event.partition_time, event.partition, event.number);
  });
  Groups groups;
  std::map<std::int32_t, Timestamp> times;
  for (const Event& event : events) {
    Timestamp& time =
        times[shares_time ? 0
                          : partition_for_key(bytes_of(event.bid.auction), kPartitions).value()];
    time = std::max(time, event.time);
    for (Timestamp start = event.time / shape.advance * shape.advance;
         start + shape.size > event.time && start + shape.size + shape.grace > time;
         start -= shape.advance) {
      groups[{event.bid.auction, start}].push_back(event);
    }
  }
  return groups;
}

Timestamp latest_of(const std::vector<Event>& events) {
  return std::ranges::max(events, {}, &Event::time).time;
}

std::string stats_of(const std::vector<Event>& events) {
  Stats stats{.lowest = INT64_MAX};
  std::set<Id> bidders;
  std::set<Id> high_bidders;
  std::set<std::int64_t> prices;
  for (const Event& event : events) {
    ++stats.bids;
    stats.bidders += bidders.insert(event.bid.bidder).second ? 1 : 0;
    stats.prices += prices.insert(event.bid.price).second ? 1 : 0;
    if (is_high(event.bid)) {
      ++stats.high_bids;
      stats.high_bidders += high_bidders.insert(event.bid.bidder).second ? 1 : 0;
    }
    stats.lowest = std::min(stats.lowest, event.bid.price);
    stats.total += event.bid.price;
  }
  return timed(stats, latest_of(events));
}

// `sign` is 1 for the lowest prices and -1 for the highest.
std::vector<Event> best_of(std::vector<Event> events, std::int64_t sign, std::size_t count) {
  std::ranges::sort(events, {}, [sign](const Event& event) {
    return std::tuple(sign * event.bid.price, event.time, bytes_of(event.bid));
  });
  events.resize(std::min(events.size(), count));
  return events;
}

void expect_chain(const Groups& groups, const Shape& shape, Rows& rows) {
  std::map<std::pair<Id, Timestamp>, std::int64_t> sums;
  for (const auto& [window, events] : groups) {
    std::int64_t rank = 1;
    for (const auto& [other, others] : groups) {
      rank += other.second == window.second && others.size() > events.size() ? 1 : 0;
    }
    const Timestamp last = window.second + shape.size - 1;
    if (rank <= 2) {
      rows[row_name("hottest", window.first, window.second, rank)] =
          timed(std::ssize(events), last);
    }
    sums[{window.first % 2, last - (last % (2 * shape.advance))}] += std::ssize(events);
  }
  for (const auto& [window, sum] : sums) {
    rows[row_name("third", window.first, window.second)] =
        timed(sum, window.second + (2 * shape.advance) - 1);
  }
}

Rows expected_rows(const std::vector<Event>& all, const Shape& shape) {
  Rows rows;
  for (const auto& [window, events] : assign_windows(all, shape, false)) {
    rows[row_name("updates", window.first, window.second)] =
        timed(std::ssize(events), latest_of(events));
  }
  for (const auto& [window, events] : assign_windows(all, shape, true)) {
    const auto [auction, start] = window;
    rows[row_name("count", auction, start)] = timed(std::ssize(events), latest_of(events));
    rows[row_name("window-stats", auction, start)] = stats_of(events);
    std::int64_t sum = 0;
    for (const Event& event : events) {
      sum += event.bid.price;
    }
    rows[row_name("sum", auction, start)] = timed(sum, latest_of(events));
    std::int64_t rank = 0;
    for (const Event& event : best_of(events, 1, 3)) {
      rows[row_name("cheapest", auction, start, ++rank)] = timed(event.bid, start + shape.size - 1);
    }
  }
  std::map<Id, std::vector<Event>> auctions;
  for (const Event& event : all) {
    auctions[event.bid.auction].push_back(event);
  }
  for (const auto& [auction, events] : auctions) {
    rows[row_name("stats", auction)] = stats_of(events);
    rows[row_name("clock", auction)] = text_of(std::ssize(events));
    std::int64_t rank = 0;
    for (const Event& event : best_of(events, -1, 4)) {
      rows[row_name("top", auction, 0, ++rank)] = timed(event.bid, event.time);
    }
  }
  expect_chain(assign_windows(all, shape, true), shape, rows);
  return rows;
}

// ---- a run -------------------------------------------------------------------------------------

Status store_events(Backend& log, const std::vector<Event>& events) {
  const TopicConfig config{{"retention.ms", "-1"}};
  WEIR_TRY(log.admin().create_topic({"bids", kPartitions, config}).status());
  WEIR_TRY(log.admin().create_topic({"out", 1, config}).status());
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("bids"));
  for (const Event& event : events) {
    const std::string value = bytes_of(event.bid);
    const RecordRef record{{}, ByteView(value), event.time, {}};
    WEIR_TRY(sink->send(topic.handle, PartitionId(event.partition), {&record, 1}));
    WEIR_TRY(sink->flush().status());
  }
  return {};
}

// Final results may repeat only under at_least_once, and then with the same value. The windows in
// processing time are summed up by key.
Result<Rows> read_rows(Backend& log, bool is_exactly_once) {
  const TopicPartition partition{"out", PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, log.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  Rows rows;
  while (source->position(0) < offsets.last_stable) {
    WEIR_TRY_ASSIGN(const auto blocks, source->poll(Duration::zero()));
    for (const RecordBlock& block : blocks) {
      for (const RecordView& record : block.records) {
        const std::string key(record.key.view());
        const bool is_update =
            key.starts_with("top ") || key.starts_with("stats ") || key.starts_with("updates ");
        if (!is_update && rows.contains(key) &&
            (is_exactly_once || rows[key] != record.value.view())) {
          return Error(Errc::kInternal, "a second final result for " + key);
        }
        rows[key] = record.value.view();
      }
    }
  }
  std::map<Id, std::int64_t> totals;
  for (auto row = rows.lower_bound("clock "); row != rows.end() && row->first.starts_with("clock ");
       row = rows.erase(row)) {
    totals[std::stoll(row->first.substr(6))] += std::stoll(row->second);
  }
  for (const auto& [auction, total] : totals) {
    rows[row_name("clock", auction)] = text_of(total);
  }
  return rows;
}

// The rows that need no finish_input(): those of the clock, and the top of each closed window.
bool has_prompt_rows(const Rows& rows, const Rows& expected, Timestamp closed_before) {
  return std::ranges::all_of(expected, [&](const auto& row) {
    const bool is_due = row.first.starts_with("clock ") ||
                        (row.first.starts_with("hottest ") &&
                         std::stoll(row.second.substr(row.second.rfind(' '))) + 1 < closed_before);
    const auto found = rows.find(row.first);
    return !is_due || (found != rows.end() && found->second == row.second);
  });
}

Status disturb(Deployment& deployment, const Settings& settings, Rng& rng) {
  WEIR_TRY(deployment.start("a", settings));
  WEIR_TRY(deployment.start("b", settings));
  for (int crashes = 0; crashes < 2; ++crashes) {
    const double before = deployment.metric("weir_task_processed_records_total");
    const auto records = static_cast<double>(rng.between(50, 400));
    for (int steps = 0; steps < 400; steps += 2) {
      WEIR_TRY(deployment.step(2));
      if (deployment.metric("weir_task_processed_records_total") >= before + records) {
        break;
      }
    }
    deployment.crash(crashes == 0 ? "b" : "a");
  }
  return deployment.start(rng.chance(1, 2) ? "a" : "c", settings);
}

Status check_run(std::uint64_t seed) {
  Rng rng(seed);
  const bool is_exactly_once = seed % 2 == 0;
  const bool is_combined = seed % 3 != 0;
  const std::int64_t advance = rng.between(20, 50);
  const Shape shape{rng.chance(1, 3) ? advance : rng.between(advance, 3 * advance), advance,
                    rng.between(0, 40)};
  const std::vector<Event> events = random_events(rng);
  const Rows expected = expected_rows(events, shape);
  Deployment deployment({.seed = seed, .is_uneven = true},
                        [&] { return topology_of(shape, is_combined); });
  WEIR_TRY(store_events(deployment.log(), events));
  WEIR_TRY(disturb(deployment,
                   {{"application.id", "w"},
                    {"processing.guarantee", is_exactly_once ? "exactly_once_v2" : "at_least_once"},
                    {"commit.interval.ms", std::to_string(rng.between(40, 400))},
                    {"weir.store.mode", "memory"},
                    {"statestore.cache.max.bytes", rng.chance(1, 2) ? "0" : "100000"}},
                   rng));
  WEIR_TRY(deployment.drain());
  const auto have_closed = [&]() -> Result<bool> {
    WEIR_TRY(deployment.step(20));
    WEIR_TRY_ASSIGN(const Rows rows, read_rows(deployment.log(), is_exactly_once));
    return has_prompt_rows(rows, expected, latest_of(events) - shape.grace);
  };
  WEIR_TRY(deployment.step_until("windows to close on a quiet input", have_closed));
  WEIR_TRY(deployment.finish_input());
  WEIR_TRY_ASSIGN(Rows rows, read_rows(deployment.log(), is_exactly_once));
  for (const auto& [name, value] : expected) {
    if (rows[name] != value) {
      return Error(Errc::kInternal, fmt::format("{} is '{}', not '{}'", name, rows[name], value));
    }
  }
  return rows.size() == expected.size() ? Status() : Error(Errc::kInternal, "too many results");
}

TEST(WindowOperators, EqualASerialModelWithLateRecordsAndCrashes) {
  const testing::CapturedLog log;
  const std::uint64_t first = testing::seed_of_run();
  const std::uint64_t end = first + testing::rounds<std::uint64_t>(6, 300);
  for (std::uint64_t seed = first; seed < end; ++seed) {
    const Status checked = check_run(seed);
    EXPECT_TRUE(checked.ok()) << "WEIR_TEST_SEED=" << seed << ": " << checked.error().to_string();
  }
}

// At the end of this run, one task of the second window has results of later windows, and another
// has none.
TEST(WindowOperators, CloseAChainOfThreeInOrder) {
  const testing::CapturedLog log;
  const Status checked = check_run(101);
  EXPECT_TRUE(checked.ok()) << checked.error().to_string();
}

TEST(WindowOperators, SendFewRecordsThroughTheRepartitionWhenCombined) {
  std::vector<Event> events;
  events.reserve(600);
  for (std::int64_t i = 0; i < 600; ++i) {
    events.push_back({.bid = {i % 2, i % 5, (i * 7) % 100},
                      .time = kMidnight + i,
                      .partition = static_cast<std::int32_t>(i % kPartitions)});
  }
  Deployment deployment({}, [] { return topology_of({600, 300, 100}, true); });
  ASSERT_TRUE(store_events(deployment.log(), events).ok());
  ASSERT_TRUE(deployment.start("a", {{"application.id", "w"}, {"weir.store.mode", "memory"}}).ok());
  ASSERT_TRUE(deployment.drain().ok());
  // 3 writers, 2 keys and 4 slices, and the markers of transactions.
  const std::map<std::string, std::int64_t> limits{{"count", 40}, {"window-stats", 40},
                                                   {"stats", 20}, {"clock", 20},
                                                   {"top", 200},  {"cheapest", 400}};
  for (const auto& [name, limit] : limits) {
    std::int64_t offsets = 0;
    for (std::int32_t partition = 0; partition < kPartitions; ++partition) {
      const TopicPartition topic{"w-" + name + "-repartition", PartitionId(partition)};
      offsets += deployment.admin().offsets(topic).value().high_watermark.value();
    }
    EXPECT_LE(offsets, limit) << name;
  }
}

}  // namespace
}  // namespace weir::test::event_time::window_operators_test
