#include "tests/operators/support/app_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/suppressed.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>

// App::snapshot(): the counts of each operator, lag, and operator time.
namespace weir::test::snapshot_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using Ms = std::chrono::milliseconds;
using Text = std::string;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOther{"other"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr WindowStore<Text, std::int64_t> kWindows{"windows"};

struct Sent {
  NullableBytes key;
  NullableBytes value;
  Timestamp timestamp = 1000;
};

Sent at(Timestamp time, const char* key = "k") {
  return {ByteView(key), ByteView("v"), time};
}

class Snapshot : public ::testing::Test {
 protected:
  Snapshot() {
    for (const char* topic : {"other", "out"}) {
      world_.make_topic(topic, 1);
    }
    options_.processing_exception_handler = options_.deserialization_exception_handler = "continue";
  }
  void start(std::int32_t partitions = 1) {
    world_.make_topic("in", partitions);
    topology_ = std::move(builder_).build();
    restart();
  }
  void restart() {
    app_.reset();
    app_ = world_.make_app(*topology_, options_);
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void produce(const std::vector<Sent>& records, const Text& topic = "in", int partition = 0) {
    for (const Sent& one : records) {
      world_.produce(
          topic, partition,
          {{.key = one.key, .value = one.value, .timestamp = one.timestamp, .headers = {}}});
    }
  }
  void send(const std::vector<Sent>& records, const Text& topic = "in") {
    produce(records, topic);
    ASSERT_TRUE(succeeds(drain(world_, *app_)));
  }
  // "KIND IN>OUT reason=N" for each node, in the order in which they were added.
  std::vector<Text> counts() const {
    std::vector<Text> lines;
    for (const OperatorSnapshot& node : app_->snapshot().operators) {
      Text line = node.kind + " " + std::to_string(node.records_in) + ">" +
                  std::to_string(node.records_out);
      for (const auto& [reason, records] : node.dropped) {
        line += " " + reason + "=" + std::to_string(records);
      }
      lines.push_back(line);
    }
    return lines;
  }
  OperatorTimeSnapshot time_of(const Text& kind) const {
    const AppSnapshot snapshot = app_->snapshot();
    for (const OperatorTimeSnapshot& time : snapshot.tasks.at(0).times) {
      if (time.kind == kind) {
        return time;
      }
    }
    return {};
  }
  auto count_in_windows() {
    return builder_.from(kIn)
        .group_by_key()
        .windowed_by(TimeWindows::tumbling(Ms(1000), Grace{Ms(200)}))
        .count(kWindows);
  }

  World world_;
  AppOptions options_ = world_.options("a");
  StreamBuilder builder_;
  std::optional<Topology> topology_;
  std::unique_ptr<App> app_;
};

TEST_F(Snapshot, CountsTheRecordsAndDropsOfStatelessOperators) {
  builder_.from(kIn)
      .filter([](const Text& line) { return line != "skip"; })
      .flat_map_values(&split_words)
      .map_values([](const Text& /*key*/, const Text& word) {
        return word == "bad" ? throw std::runtime_error("bad word") : word;
      })
      .to(kOut);
  start(2);
  produce({{ByteView("k"), ByteView("a bad b")}, {ByteView("k"), {}}}, "in", 1);
  send({{ByteView("k"), ByteView("skip")}, {{}, ByteView("c d")}, {ByteView("k"), ByteView("e")}});

  EXPECT_THAT(counts(), ElementsAre("source 5>4 null_value=1", "processor 4>3", "processor 3>6",
                                    "processor 6>3 null_key=2 processing=1", "sink 3>3"));
  const Text metrics = app_->metrics().prometheus_text();
  const Text labels = "{operator=\"" + app_->snapshot().operators[3].name + R"(",sub_topology="0")";
  EXPECT_THAT(metrics, HasSubstr("weir_operator_records_in_total" + labels + "} 6\n"));
  EXPECT_THAT(metrics, HasSubstr("weir_operator_records_out_total" + labels + "} 3\n"));
  EXPECT_THAT(metrics, HasSubstr("weir_operator_dropped_records_total" + labels +
                                 ",reason=\"null_key\"} 2\n"));
  EXPECT_THAT(metrics, HasSubstr("weir_app_state{application=\"a\",state=\"RUNNING\"} 1\n"));
}

class Router final : public Processor<Text, Text, Text, Text> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    record.value == "all" ? context_->forward(record) : context_->forward(record, record.value);
  }

 private:
  Context* context_ = nullptr;
};

TEST_F(Snapshot, CountsEachEdgeOfAnOperatorThatChoosesItsChild) {
  const auto routed = builder_.from(kIn).process([] { return std::make_unique<Router>(); });
  routed.to(kOut);
  routed.to(kOther);
  start();
  const std::vector<Text> sinks = app_->snapshot().operators[1].children;
  const ByteView key("k");
  send({{key, ByteView(sinks[0])},
        {key, ByteView(sinks[1])},
        {key, ByteView(sinks[1])},
        {key, ByteView("all")}});

  EXPECT_THAT(counts(), ElementsAre("source 4>4", "processor 4>4", "sink 2>2", "sink 3>3"));
}

TEST_F(Snapshot, FollowsRecordsThroughARepartitionAndACache) {
  world_.make_topic("word-counts", 1);
  builder_.from(kIn)
      .select_key([](const Text& value) { return value; })
      .group_by_key()
      .count(kCounts)
      .to_stream()
      .to(kWordCounts);
  options_.early_commit = "never";
  start();
  send({{{}, ByteView("x")}, {{}, ByteView("y")}, {{}, ByteView("x")}});

  const AppSnapshot snapshot = app_->snapshot();
  std::map<Text, std::vector<std::int64_t>> by_place;
  for (const OperatorSnapshot& node : snapshot.operators) {
    const Text place = node.stores.empty() ? (node.topics.empty() ? "" : node.topics[0]) : "store";
    by_place[node.kind + " " + place] = {node.records_in, node.records_out};
  }
  ASSERT_THAT(snapshot.repartition_topics, ElementsAre("a-counts-repartition"));
  EXPECT_THAT(by_place["sink a-counts-repartition"], ElementsAre(3, 3));
  EXPECT_THAT(by_place["source a-counts-repartition"], ElementsAre(3, 3));
  EXPECT_THAT(by_place["processor store"], ElementsAre(3, 2));
  EXPECT_THAT(by_place["sink word-counts"], ElementsAre(2, 2));
  EXPECT_THAT(snapshot.task_counts, ElementsAre(1, 1));
  EXPECT_EQ(snapshot.stores.at(0).entries, 2);
  EXPECT_EQ(snapshot.stores.at(0).changelog_topic, "a-counts-changelog");
}

TEST_F(Snapshot, TellsWhenTheOldestWindowClosesAndWhichRecordAdvancedTime) {
  count_in_windows();
  start();
  send({at(5100), at(6100), at(5900), at(3000), {{}, ByteView("v"), 5000}});

  EXPECT_THAT(counts(), ElementsAre("source 5>5", "processor 5>0 late=1 null_key=1"));
  OperatorTimeSnapshot window = time_of("window");
  EXPECT_EQ(std::tuple(window.time, window.window_start, window.window_end, window.closes_at),
            std::tuple(6100, 5000, 6000, 6200));
  EXPECT_EQ(std::tuple(window.late_records, window.lateness_max_ms), std::tuple(1, 3100));
  EXPECT_EQ(app_->snapshot().tasks[0].advanced_by->offset, Offset(1));

  send({at(6200)});
  EXPECT_EQ(time_of("window").closes_at, 7200);
  world_.clock.advance(std::chrono::minutes(9));
  ASSERT_TRUE(succeeds(app_->run_once(Duration::zero())));
  EXPECT_EQ(app_->snapshot().tasks[0].idle_ms / 60'000, 9);

  restart();
  send({});
  ASSERT_TRUE(succeeds(step_until(world_, *app_, [&] { return !app_->snapshot().tasks.empty(); })));
  window = time_of("window");
  EXPECT_EQ(std::tuple(window.time, window.closes_at), std::tuple(6200, 7200));
}

TEST_F(Snapshot, NeverReportsAnEmptyWindowAsTheOldest) {
  builder_.from(kIn)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(Ms(1000), Grace{Ms(5000)}))
      .count(kWindows);
  start();
  send({at(1100), at(20'100)});

  const OperatorTimeSnapshot window = time_of("window");
  EXPECT_EQ(window.window_start, 20'000);
  EXPECT_TRUE(window.is_newest);
}

TEST_F(Snapshot, TellsWhenASuppressedResultIsDue) {
  count_in_windows().suppress(Suppressed::until_window_closes().named("final"));
  start();
  send({at(5100), at(5300, "j"), at(6100)});

  const OperatorTimeSnapshot suppress = time_of("suppress");
  EXPECT_EQ(
      std::tuple(suppress.name, suppress.time, suppress.closes_at, suppress.withholds_results),
      std::tuple("final", 6100, 6200, true));
  EXPECT_EQ(counts().back(), "processor 3>0");
  send({at(6200)});
  EXPECT_EQ(counts().back(), "processor 4>2");
}

TEST_F(Snapshot, TellsWhenAnUnmatchedRecordOfAJoinIsDue) {
  builder_.from(kIn)
      .left_join(builder_.from(kOther), JoinWindows(Ms(100), Ms(100), Ms(50)),
                 [](const Text& left, const Text* /*right*/) { return left; }, {.name = "pairs"})
      .to(kOut);
  start();
  send({at(1000), at(1010, "j")});
  send({at(1020, "j")}, "other");

  const OperatorTimeSnapshot join = time_of("join");
  EXPECT_EQ(std::tuple(join.name, join.time, join.closes_at),
            std::tuple("pairs-merge", 1020, 1000 + 100 + 50 + 1));
  const std::vector<Text> all = counts();
  EXPECT_THAT(std::span(all).last(2), ElementsAre("processor 3>1", "sink 1>1"));
  EXPECT_EQ(std::ranges::count(all, "processor -1>-1"), 4);  // the two steps of each side
}

TEST_F(Snapshot, KeepsItsCountsAfterAFailure) {
  options_.processing_exception_handler = "fail";
  builder_.from(kIn).for_each([](const Text& value) {
    if (value == "bad") {
      throw std::runtime_error("bad value");
    }
  });
  start();
  produce({at(1), {ByteView("k"), ByteView("bad")}, at(3)});
  ASSERT_FALSE(drain(world_, *app_).ok());

  EXPECT_THAT(counts(), ElementsAre("source 2>2", "processor 2>0"));
  EXPECT_EQ(app_->snapshot().state, "ERROR");
  EXPECT_THAT(app_->snapshot().error, HasSubstr("bad value"));
}

TEST_F(Snapshot, CountsARebalanceWhenAnInputGrowsByNoMultiple) {
  builder_.from(kIn).to(kOut);
  start(2);
  send({at(1)});
  EXPECT_EQ(app_->snapshot().rebalances, 0);
  ASSERT_TRUE(succeeds(world_.memory.admin().grow_topic("in", 3)));
  ASSERT_TRUE(
      succeeds(step_until(world_, *app_, [&] { return app_->snapshot().tasks.size() == 3; })));
  send({at(2)});

  EXPECT_EQ(app_->snapshot().rebalances, 1);
  EXPECT_THAT(counts(), ElementsAre("source 2>2", "sink 2>2"));
}

TEST_F(Snapshot, CountsACommitThatTheLogRefuses) {
  DyingBackend dying(world_.memory);
  world_.backend = &dying;
  builder_.from(kIn).peek([&](const Text& /*value*/) { dying.die_at(dying.calls()); }).to(kOut);
  start();
  produce({at(1)});
  step_until(world_, *app_, [&] { return dying.is_dead(); }).ignore("only the count matters");

  EXPECT_EQ(app_->snapshot().producer_errors, 1);
  app_.reset();
}

TEST_F(Snapshot, MeasuresTheBusyTimeOfEachTask) {
  builder_.from(kIn).for_each([&](const Text& /*value*/) { world_.clock.advance(Ms(300)); });
  start(2);
  send({at(1), at(2)});

  const AppSnapshot snapshot = app_->snapshot();
  EXPECT_EQ(snapshot.tasks.at(0).busy_us, 600'000);
  EXPECT_GT(snapshot.tasks.at(0).busy_share, 0.5);
  EXPECT_EQ(snapshot.tasks.at(1).busy_share, 0);
}

TEST_F(Snapshot, ShowsTheGrowingLagOfAThreadThatHangs) {
  std::promise<void> release;
  const std::shared_future<void> pause = release.get_future().share();
  std::atomic<bool> is_hanging = false;
  const auto hang = [&is_hanging, released = pause](const Text& /*value*/, std::int64_t count) {
    is_hanging = true;
    released.wait();
    return count;
  };
  builder_.from(kIn).group_by_key().aggregate(kCounts, [] { return std::int64_t{0}; }, hang);
  options_.manual_stepping = false;
  options_.poll_ms = 1;
  start();
  const auto wait_for = [&](const auto& is_met, Ms step) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!is_met() && std::chrono::steady_clock::now() < deadline) {
      world_.clock.advance(step);
      pause.wait_for(Ms(1));
    }
    return is_met();
  };
  EXPECT_TRUE(wait_for([&] { return !app_->snapshot().tasks.empty(); }, Ms(10)));
  produce({at(1)});
  EXPECT_TRUE(wait_for([&] { return is_hanging.load(); }, Ms(1)));
  produce({at(2), at(3)});

  EXPECT_TRUE(wait_for(
      [&] {
        const AppSnapshot now = app_->snapshot();
        return now.threads[0].is_blocked && now.tasks.at(0).inputs.at(0).lag_records == 3;
      },
      Ms(500)));
  EXPECT_EQ(app_->snapshot().threads[0].task, "0_0");
  EXPECT_GT(app_->snapshot().tasks[0].inputs[0].lag_ms, 10'000);
  EXPECT_THAT(
      app_->metrics().prometheus_text(),
      HasSubstr("weir_task_input_lag_records{task=\"0_0\",topic=\"in\",partition=\"0\"} 3\n"));
  EXPECT_TRUE(succeeds(app_->store(kCounts).all().status()));
  release.set_value();
  app_.reset();
}

TEST_F(Snapshot, SurvivesItsJsonForm) {
  count_in_windows();
  start();
  send({at((Timestamp{1} << 53) + 1), at(0)});
  const AppSnapshot before = app_->snapshot();

  const Result<AppSnapshot> after = parse_app_snapshot(app_snapshot_json(before));
  ASSERT_TRUE(succeeds(after.status()));
  EXPECT_EQ(after->tasks.at(0).advanced_by->timestamp, (Timestamp{1} << 53) + 1);
  EXPECT_EQ(after->operators.at(1).dropped, before.operators[1].dropped);
  EXPECT_EQ(app_snapshot_json(*after), app_snapshot_json(before));
  for (const char* text : {"", "[]", "{}", R"({"application":"a","state":"RUNNING","tasks":7})"}) {
    EXPECT_FALSE(parse_app_snapshot(text).ok()) << text;
  }
}

}  // namespace
}  // namespace weir::test::snapshot_test
