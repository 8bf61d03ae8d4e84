#include "tests/operators/support/app_world.h"
#include "tests/operators/support/model_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/murmur2.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

// Each join through App on the embedded log, against nested loops over its input.
namespace weir::test::join_model_test {
namespace {

using std::chrono::milliseconds;
using testing::succeeds;
using MaybeText = std::optional<Text>;
using TextTopic = Topic<Text, Text>;
using TextStore = KvStore<Text, Text>;
using Rows = std::map<Text, Text>;
using Lines = std::vector<Text>;

constexpr TextTopic kLeft{"left"};
constexpr TextTopic kRight{"right"};
constexpr std::int32_t kPartitions = 2;
constexpr std::uint64_t kKeys = 160;
constexpr Timestamp kDisorder = 60;
constexpr std::int64_t kCacheBytes = 1024;  // a table partition holds more than ten times as much

struct Event {
  bool is_left = true;
  std::int32_t partition = 0;
  MaybeText key;
  MaybeText value;
  Timestamp time = 0;

  bool is_complete() const { return key.has_value() && value.has_value(); }
};

// Values are "<foreign key>|<unique number>#<padding>".
Text label(const Text& value) {
  return value.substr(0, value.find('#'));
}
Text label(const Text* value) {
  return value == nullptr ? "none" : label(*value);
}
MaybeText foreign_key(const Text& value) {
  return value.front() == '|' ? std::nullopt : MaybeText(value.substr(0, value.find('|')));
}
constexpr auto kJoiner = [](const auto& left, const auto& right) {
  return label(left) + "+" + label(right);
};

const Text* find(const Rows& rows, const MaybeText& key) {
  return key.has_value() && rows.contains(*key) ? &rows.at(*key) : nullptr;
}
void update(Rows& rows, const Event& event) {
  if (event.is_complete()) {
    rows[*event.key] = *event.value;
  } else if (event.key.has_value()) {
    rows.erase(*event.key);
  }
}
Text line(const MaybeText& key, const Text& value, Timestamp time) {
  return key.value_or("null") + "=" + value + "@" + std::to_string(time);
}

class JoinModel : public ::testing::TestWithParam<Text> {
 protected:
  JoinModel() {
    log::EmbeddedLogOptions log;
    log.files = &world_.files;
    log.clock = &world_.clock;
    log.executor = &world_.executor;
    log.wal_file_bytes_min = log.wal_file_bytes_max = 256U << 10U;
    log.disk_reserve_bytes = 64U << 10U;
    log.offsets_partitions = log.transaction_partitions = 1;
    log_ = log::EmbeddedLog::open("data", log).value();
    options_.processing_guarantee = GetParam();
    options_.statestore_cache_max_bytes = options_.store_hot_max_bytes = kCacheBytes;
    options_.commit_interval_ms = 20;
    for (const char* topic : {"left", "right", "out-inner", "out-left", "out-outer"}) {
      // The timestamps are in 1970, and a long run lasts until the first retention check.
      EXPECT_TRUE(log_->admin().create_topic({topic, kPartitions, {{"retention.ms", "-1"}}}).ok());
    }
  }

  static int rounds() { return testing::is_full_run() ? 40 : 3; }
  Text random_key() { return "k" + std::to_string(rng_.below(rng_.chance(1, 3) ? 6 : kKeys)); }

  // Left times are even and right times odd, so that the order of processing is unambiguous.
  Event random_event(bool is_left) {
    Event event{
        is_left, 0, {}, {}, 2 * (++sent_ + rng_.between(0, kDisorder / 2 - 1)) + (is_left ? 0 : 1)};
    if (!rng_.chance(1, 30)) {
      event.key = random_key();
      event.partition = partition_for_key(*event.key, kPartitions).value();
    }
    if (!rng_.chance(1, 6)) {
      event.value =
          (rng_.chance(1, 8) ? "" : random_key()) + "|" + std::to_string(sent_) + Text(250, '#');
    }
    return event;
  }

  // Appends to `history_` in the order in which an idle application processes the events.
  void produce(const std::vector<Event>& events) {
    const auto sink = log_->make_sink({}).value();
    std::map<std::int32_t, std::pair<std::deque<Event>, std::deque<Event>>> queues;
    for (const Event& event : events) {
      const RecordRef record{event.key ? NullableBytes(*event.key) : NullableBytes(),
                             event.value ? NullableBytes(*event.value) : NullableBytes(),
                             event.time,
                             {}};
      const SinkTopic topic = sink->open_topic(event.is_left ? "left" : "right").value().handle;
      ASSERT_TRUE(succeeds(sink->send(topic, PartitionId(event.partition), {&record, 1})));
      auto& [left, right] = queues[event.partition];
      (event.is_left ? left : right).push_back(event);
    }
    ASSERT_TRUE(sink->flush().ok());
    for (auto& [partition, sides] : queues) {
      merge_by_time(sides.first, sides.second);
    }
  }
  void merge_by_time(std::deque<Event>& left, std::deque<Event>& right) {
    while (!left.empty() || !right.empty()) {
      auto& next = right.empty() || (!left.empty() && left[0].time < right[0].time) ? left : right;
      history_.push_back(next.front());
      next.pop_front();
    }
  }
  void produce_random(std::size_t count, std::optional<bool> is_left = {}) {
    std::vector<Event> events(count);
    std::ranges::generate(events,
                          [&] { return random_event(is_left.value_or(rng_.chance(1, 2))); });
    produce(events);
  }
  // Moves the time of both sides past every window, with one pair that matches.
  void produce_end() {
    for (std::int32_t partition = 0; partition < kPartitions; ++partition) {
      const Text key = "end" + std::to_string(partition);
      produce({{true, partition, key, "|l", 4 * sent_ + 10'000},
               {false, partition, key, "|r", 4 * sent_ + 10'001}});
    }
  }

  void start(StreamBuilder builder) {
    topology_ = std::move(builder).build();
    restart();
  }
  void restart() {
    app_.reset();
    world_.backend = &backend_.emplace(*log_);
    options_.num_stream_threads = rng_.between(1, 2);
    app_ = world_.make_app(*topology_, options_);
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void step(int steps) {
    step_until(world_, *app_, [] { return false; }, steps).ignore("only time passes");
  }
  void crash() {
    backend_->die_at(backend_->calls() + rng_.below(30));
    step_until(world_, *app_, [&] { return backend_->is_dead(); }).ignore("it is killed anyway");
    restart();
  }
  void finish() { ASSERT_TRUE(succeeds(drain(world_, *app_))); }
  void run_rounds() {
    for (int round = 0; round < rounds(); ++round) {
      produce_random(200);
      crash();
      finish();
    }
  }
  // Changes also arrive while earlier ones are in flight.
  void run_overlapping_round() {
    for (int batch = 0; batch < 5; ++batch) {
      step(static_cast<int>(rng_.below(4)));
      produce_random(40);
    }
    crash();
    finish();
  }

  std::vector<Event> read(const Text& topic) {
    std::vector<Event> events;
    for (std::int32_t p = 0; p < kPartitions; ++p) {
      const auto source = log_->make_source({.read_committed = true}).value();
      EXPECT_TRUE(source->assign({{topic, PartitionId(p)}}).ok());
      EXPECT_TRUE(source->seek(0, Offset(0)).ok());
      while (!source->at_end(0)) {
        const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
        for (const RecordBlock& block : blocks) {
          for (const RecordView& record : block.records) {
            events.push_back(
                {true, p, record.key.to_owned(), record.value.to_owned(), record.timestamp});
          }
        }
      }
    }
    return events;
  }
  void expect_stream(const Text& topic, Lines expected) {
    Lines actual;
    for (const Event& event : read(topic)) {
      actual.push_back(line(event.key, event.value.value(), event.time));
    }
    std::ranges::sort(actual);
    std::ranges::sort(expected);
    if (GetParam() == "at_least_once") {
      actual.erase(std::unique(actual.begin(), actual.end()), actual.end());
    }
    Lines different;
    std::ranges::set_symmetric_difference(actual, expected, std::back_inserter(different));
    EXPECT_EQ(different, Lines()) << topic << " has " << actual.size() << " of " << expected.size();
    EXPECT_GT(expected.size(), 20U);
  }
  void expect_table(const Text& topic, const Rows& expected) {
    Rows actual;
    for (const Event& event : read(topic)) {
      update(actual, event);
    }
    EXPECT_EQ(actual, expected) << topic;
  }
  Rows table(bool is_left) const {
    Rows rows;
    for (const Event& event : history_) {
      if (event.is_left == is_left) {
        update(rows, event);
      }
    }
    return rows;
  }
  void add_lookup(const Event& event, const Text* row) {
    left_results_.push_back(line(event.key, kJoiner(*event.value, row), event.time));
    if (row != nullptr) {
      inner_results_.push_back(left_results_.back());
    }
  }
  void expect_results() {
    expect_stream("out-inner", inner_results_);
    expect_stream("out-left", left_results_);
  }

  Rng rng_{model_seed(GetParam().size())};
  World world_;
  AppOptions options_ = world_.options("join");
  std::unique_ptr<log::EmbeddedLog> log_;
  std::optional<DyingBackend> backend_;
  std::optional<Topology> topology_;
  std::unique_ptr<App> app_;
  std::vector<Event> history_;
  Timestamp sent_ = 0;
  Lines inner_results_;
  Lines left_results_;
};

constexpr Timestamp kBefore = 300;
constexpr Timestamp kAfter = 20;  // some records arrive after the end of their window

bool are_partners(const Event& a, const Event& b) {
  const Timestamp distance = a.is_left ? b.time - a.time : a.time - b.time;
  return a.is_left != b.is_left && distance >= -kBefore && distance <= kAfter && a.is_complete() &&
         b.is_complete() && a.key == b.key;
}

TEST_P(JoinModel, StreamStream) {
  StreamBuilder builder;
  const auto left = builder.from(kLeft);
  const auto right = builder.from(kRight);
  const JoinWindows windows{milliseconds(kBefore), milliseconds(kAfter), milliseconds(kDisorder)};
  left.join(right, windows, kJoiner, {"inner"}).to(TextTopic{"out-inner"});
  left.left_join(right, windows, kJoiner, {"left"}).to(TextTopic{"out-left"});
  left.outer_join(right, windows, kJoiner, {"outer"}).to(TextTopic{"out-outer"});
  start(std::move(builder));
  run_rounds();
  produce_end();
  finish();

  Lines outer;
  for (const Event& event : history_) {
    bool is_alone = event.value.has_value();
    for (const Event& other : history_) {
      is_alone = is_alone && !are_partners(event, other);
      if (event.is_left && are_partners(event, other)) {
        add_lookup({true, 0, event.key, event.value, std::max(event.time, other.time)},
                   &*other.value);
      }
    }
    if (is_alone && event.is_left) {
      add_lookup(event, nullptr);
    } else if (is_alone) {
      outer.push_back(line(event.key, "none+" + label(*event.value), event.time));
    }
  }
  expect_results();
  outer.insert(outer.end(), left_results_.begin(), left_results_.end());
  expect_stream("out-outer", outer);
}

TEST_P(JoinModel, StreamTable) {
  StreamBuilder builder;
  const auto stream = builder.from(kLeft);
  const auto right = builder.table_from(kRight, TextStore{"right"});
  stream.join(right, kJoiner).to(TextTopic{"out-inner"});
  stream.left_join(right, kJoiner).to(TextTopic{"out-left"});
  start(std::move(builder));
  run_rounds();

  Rows rows;
  for (const Event& event : history_) {
    if (!event.is_left) {
      update(rows, event);
    } else if (event.value.has_value()) {
      add_lookup(event, find(rows, event.key));
    }
  }
  expect_results();
}

TEST_P(JoinModel, VersionedTableWithGrace) {
  StreamBuilder builder;
  const auto stream = builder.from(kLeft);
  const auto right =
      builder.table_from(kRight, VersionedStore<Text, Text>{"right", milliseconds(500)});
  stream.join(right, kJoiner, {"inner", milliseconds(3 * kDisorder)}).to(TextTopic{"out-inner"});
  stream.left_join(right, kJoiner, {"left", milliseconds(3 * kDisorder)}).to(TextTopic{"out-left"});
  start(std::move(builder));
  run_rounds();
  std::multimap<Timestamp, Event> by_time;
  for (const Event& event : history_) {
    by_time.emplace(event.time, event);
  }
  produce_end();
  finish();

  Rows rows;
  for (const auto& [time, event] : by_time) {
    if (!event.is_left) {
      update(rows, event);
    } else if (event.value.has_value()) {
      add_lookup(event, find(rows, event.key));
    }
  }
  expect_results();
}

TEST_P(JoinModel, GlobalTable) {
  StreamBuilder builder;
  const auto stream = builder.from(kLeft);
  const auto right = builder.global_table_from(kRight, TextStore{"right"});
  stream.join(right, foreign_key, kJoiner).to(TextTopic{"out-inner"});
  stream.left_join(right, foreign_key, kJoiner).to(TextTopic{"out-left"});
  options_.checkpoint_interval_ms = 100;
  start(std::move(builder));
  for (int round = 0; round < rounds(); ++round) {
    produce_random(100, false);
    round % 2 == 0 ? step(12) : restart();
    const Rows rows = table(false);
    const std::size_t first = history_.size();
    produce_random(100, true);
    crash();
    finish();
    for (const Event& event : std::span(history_).subspan(first)) {
      if (event.value.has_value()) {
        add_lookup(event, find(rows, foreign_key(*event.value)));
      }
    }
    EXPECT_EQ(app_->store(TextStore{"right"}).all().value().size(), rows.size());
  }
  expect_results();
}

TEST_P(JoinModel, TableTable) {
  constexpr KvStore<Text, std::int64_t> kLength{"length"};
  StreamBuilder builder;
  const auto left = builder.table_from(kLeft, TextStore{"left"});
  const auto right = builder.table_from(kRight, TextStore{"right"});
  left.join(right, kJoiner).to_stream().to(TextTopic{"out-inner"});
  left.left_join(right, kJoiner, TextStore{"result"}).to_stream().to(TextTopic{"out-left"});
  const auto outer = left.outer_join(right, kJoiner);
  outer.to_stream().to(TextTopic{"out-outer"});
  outer
      .group_by(
          [](const Text& value) { return std::pair<Text, std::int64_t>("all", std::ssize(value)); })
      .reduce(kLength, std::plus<>(), std::minus<>());
  start(std::move(builder));
  for (int round = 0; round < rounds(); ++round) {
    run_overlapping_round();
    const Rows lefts = table(true);
    const Rows rights = table(false);
    Rows expected = lefts;
    expected.insert(rights.begin(), rights.end());
    std::int64_t length = 0;
    for (auto& [key, value] : expected) {
      value = kJoiner(find(lefts, key), find(rights, key));
      length += std::ssize(value);
    }
    expect_table("out-outer", expected);
    EXPECT_EQ(app_->store(kLength).get("all").value(), length);
    std::erase_if(expected, [&](const auto& row) { return !lefts.contains(row.first); });
    expect_table("out-left", expected);
    std::erase_if(expected, [&](const auto& row) { return !rights.contains(row.first); });
    expect_table("out-inner", expected);
  }
}

TEST_P(JoinModel, ForeignKey) {
  StreamBuilder builder;
  const auto left = builder.table_from(kLeft, TextStore{"left"});
  const auto right = builder.from(Topic<Text, MaybeText>{"right"})
                         .repartition({"wider", kPartitions + 1})
                         .to_table(TextStore{"right"});
  left.join_on(right, foreign_key, kJoiner, "inner").to_stream().to(TextTopic{"out-inner"});
  left.left_join_on(right, foreign_key, kJoiner, "left", TextStore{"result"})
      .to_stream()
      .to(TextTopic{"out-left"});
  start(std::move(builder));
  for (int round = 0; round < rounds(); ++round) {
    run_overlapping_round();
    const Rows rights = table(false);
    Rows expected = table(true);
    for (auto& [key, value] : expected) {
      value = kJoiner(value, find(rights, foreign_key(value)));
    }
    expect_table("out-left", expected);
    std::erase_if(expected, [](const auto& row) { return row.second.ends_with("+none"); });
    expect_table("out-inner", expected);
  }
}

INSTANTIATE_TEST_SUITE_P(Guarantee, JoinModel,
                         ::testing::Values("at_least_once", "exactly_once_v2"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace weir::test::join_model_test
