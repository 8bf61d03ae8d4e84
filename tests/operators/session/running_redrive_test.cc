#include "operators/session/redrive_lock.h"
#include "tests/operators/support/app_world.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/succeeds.h"

#include <weir/operators/dead_letters.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

namespace weir::test::running_redrive_test {
namespace {

using testing::succeeds;
using Text = std::string;
using Texts = std::vector<Text>;

// A pipeline that fails for "bad..." while `is_down`, before or behind a repartition topic.
class RunningRedrive : public ::testing::TestWithParam<bool> {
 public:
  RunningRedrive() {
    for (const char* const topic : {"in", "out", "dead"}) {
      world.make_topic(topic, 1);
    }
    const auto check = [this](const Text& value) -> Result<Text> {
      return is_down && value.starts_with("bad") ? Result<Text>(Error(Errc::kInvalidRecord, "down"))
                                                 : value;
    };
    StreamBuilder builder;
    auto input = builder.from(Topic<Text, Text>{"in"});
    (GetParam() ? input.repartition({.name = "again"}) : input)
        .map_values(check)
        .to(Topic<Text, Text>{"out"});
    AppOptions options = world.options();
    options.processing_exception_handler = "continue";
    options.dead_letter_topic = "dead";
    app = world.make_app(std::move(builder).build(), options);
    EXPECT_TRUE(succeeds(app->start()));
    send({"bad1", "good1", "bad2", "good2"});
    await_output(2);
    is_down = false;
  }

  void send(const Texts& values) {
    for (const Text& value : values) {
      world.produce("in", 0, {{ByteView("k"), ByteView(value), time++, {}}});
    }
  }
  Texts output() const {
    Texts values;
    for (const auto& record : world.memory.records({"out", PartitionId(0)})) {
      values.push_back(*record.value);
    }
    return values;
  }
  void await_output(std::size_t count) {
    EXPECT_TRUE(succeeds(step_until(world, *app, [&] { return output().size() >= count; })));
    EXPECT_TRUE(succeeds(drain(world, *app)));
  }
  Result<RedriveResult> redrive(const OnRedrive& on_redrive = [](const auto&, auto) {}) {
    return redrive_dead_letters(world.memory, {"dead", {}, 3, true, check_source}, on_redrive);
  }

  World world;
  bool is_down = true;
  Timestamp time = 1000;
  std::function<Status(const Text&)> check_source;
  std::unique_ptr<App> app;
};

TEST_P(RunningRedrive, APipelineProcessesTheRecordsOnce) {
  EXPECT_EQ(redrive()->redriven, 2U);
  await_output(4);
  EXPECT_EQ(redrive()->already, 2U);
  send({"good3"});
  await_output(5);
  EXPECT_EQ(output(), (Texts{"good1", "good2", "bad1", "bad2", "good3"}));
  EXPECT_EQ(world.memory.records({"in", PartitionId(0)}).size(), 5U);
}

TEST_P(RunningRedrive, ARefusedSourceHoldsItsRecords) {
  check_source = [](const Text& topic) { return Error(Errc::kUnauthorized, "not " + topic); };
  Texts reasons;
  EXPECT_EQ(redrive([&](const auto&, std::string_view held) { reasons.emplace_back(held); })->held,
            2U);
  EXPECT_EQ(reasons, Texts(2, GetParam() ? "not wc-again-repartition" : "not in"));
}

// The second starts when the first has sent a record but has not stored its progress.
TEST_P(RunningRedrive, ASecondRedriveWaitsAndSendsNothingAgain) {
  std::thread other;
  std::optional<Result<RedriveResult>> second;
  const auto start_second = [&](const StoredDeadLetter&, std::string_view) {
    if (!other.joinable()) {
      other = std::thread([&] { second = redrive(); });
    }
  };
  EXPECT_EQ(redrive(start_second)->redriven, 2U);
  other.join();
  EXPECT_TRUE(second->ok() ? (*second)->already == 2 : second->error().code() == Errc::kLocked);
  await_output(4);
  EXPECT_EQ(output(), (Texts{"good1", "good2", "bad1", "bad2"}));
}

// Progress is stored after 1,000 records, and again when the redrive ends.
TEST_P(RunningRedrive, AFailedFlushMarksNothingAsSent) {
  is_down = true;
  send(Texts(1000, "bad"));
  send({"good3"});
  await_output(3);
  bool has_failed = false;
  const auto fail_once = [&](const StoredDeadLetter&, std::string_view) {
    if (!std::exchange(has_failed, true)) {
      world.memory.fail_next(testing::MemoryBackend::FaultPoint::kFlush, Error(Errc::kIo, "lost"));
    }
  };
  EXPECT_FALSE(redrive(fail_once).ok());
  EXPECT_EQ(redrive()->redriven, 1002U);
  is_down = false;
  await_output(1005);
  EXPECT_TRUE(GetParam() || output().size() == 1005U);  // a redrive topic gets each record once
}

INSTANTIATE_TEST_SUITE_P(Repartitioned, RunningRedrive, ::testing::Bool());

// The failing function precedes a repartition topic and a store.
TEST(PipelineRedrive, IsCountedOnceWhereverTheApplicationDies) {
  bool has_died = true;
  for (std::uint64_t call = 0; has_died && !HasFailure(); ++call) {
    const testing::LogCapture quiet;
    World world;
    for (const char* const topic : {"lines", "word-counts", "dead"}) {
      world.make_topic(topic, 2);
    }
    bool is_down = true;
    const auto check = [&](const Text& line) -> Result<Text> {
      return is_down && line == "b" ? Result<Text>(Error(Errc::kInvalidRecord, "down")) : line;
    };
    const auto run = [&](const Text& application) -> Status {
      StreamBuilder builder;
      builder.from(kLines)
          .map_values(check)
          .group_by([](const Text& line) { return line; })
          .count(kCounts)
          .to_stream()
          .to(kWordCounts);
      AppOptions options = world.options(application);
      options.processing_exception_handler = "continue";
      options.dead_letter_topic = "dead";
      options.task_timeout_ms = 0;
      const auto app = world.make_app(std::move(builder).build(), options);
      WEIR_TRY(app->start());
      return drain(world, *app);
    };
    world.produce_lines({"a", "b", "b", "b", "c"});
    ASSERT_TRUE(succeeds(run("wc")));
    is_down = false;
    EXPECT_EQ(redrive_dead_letters(world.memory, {"dead", {}, 3, true}, [](const auto&, auto) {})
                  ->redriven,
              3U);
    DyingBackend dying(world.memory);
    dying.die_at(call);
    world.backend = &dying;
    has_died = !run("wc").ok();
    world.backend = &world.memory;
    for (const char* const application : {"wc", "replay"}) {
      ASSERT_TRUE(succeeds(run(application)));
      EXPECT_EQ(world.last_counts("word-counts"), (Counts{{"a", 1}, {"b", 3}, {"c", 1}})) << call;
    }
  }
}

TEST(PipelineRedrive, HoldsBackARecordThatStoppedTheApplication) {
  const testing::LogCapture quiet;
  World world;
  for (const char* const topic : {"lines", "word-counts", "dead"}) {
    world.make_topic(topic, 1);
  }
  Texts broken;
  const auto check = [&](const Text& line) -> Result<Text> {
    return std::ranges::count(broken, line) > 0 ? Result<Text>(Error(Errc::kInvalidRecord, "down"))
                                                : line;
  };
  const auto run = [&](const Text& handler) -> Status {
    StreamBuilder builder;
    builder.from(kLines)
        .map_values(check)
        .group_by([](const Text& line) { return line; })
        .count(kCounts)
        .to_stream()
        .to(kWordCounts);
    AppOptions options = world.options();
    options.processing_exception_handler = handler;
    options.dead_letter_topic = "dead";
    const auto app = world.make_app(std::move(builder).build(), options);
    WEIR_TRY(app->start());
    return drain(world, *app);
  };
  world.produce_lines({"a", "b"});
  broken = {"a", "b"};
  ASSERT_FALSE(run("fail").ok());
  broken = {"b"};
  ASSERT_TRUE(succeeds(run("continue")));
  broken.clear();

  const RedriveResult result =
      redrive_dead_letters(world.memory, {"dead", {}, 3, true}, [](const auto&, auto) {}).value();

  EXPECT_EQ(result.held, 1U);
  EXPECT_EQ(result.redriven, 1U);
  ASSERT_TRUE(succeeds(run("fail")));
  EXPECT_EQ(world.last_counts("word-counts"), (Counts{{"a", 1}, {"b", 1}}));
}

TEST(LanesRedrive, ReachesTheOperatorsBehindTheLanesBeforeADrainEnds) {
  World world;
  world.make_topic("lines", 1);
  world.make_topic("word-counts", 1);
  bool is_down = true;
  using Bot = Lanes<Text, Text>;
  StreamBuilder builder;
  builder.from(kLines)
      .in_lanes(Bot{"bot"}, SessionProcessorOptions(),
                [&](const Record<Text, Text>& line, Bot::Context& lane) {
                  lane.forward({.key = line.key, .value = line.value});
                  return is_down && line.value == "b" ? Outcome::dead({Errc::kIo, "down"})
                                                      : Outcome::ok();
                })
      .group_by([](const Text& line) { return line; })
      .count(kCounts)
      .to_stream()
      .to(kWordCounts);
  const auto app = world.make_app(std::move(builder).build(), world.options());
  ASSERT_TRUE(succeeds(app->start()));
  Timestamp time = 1000;
  for (const char* const value : {"a", "b", "c"}) {
    world.produce("lines", 0, {{ByteView("ann"), ByteView(value), time++, {}}});
  }
  ASSERT_TRUE(succeeds(drain(world, *app)));
  is_down = false;
  EXPECT_EQ(redrive_dead_letters(world.memory, {"lines.dlq", {{}, {}, "wc"}, 3, true},
                                 [](const auto&, auto) {})
                ->redriven,
            1U);
  ASSERT_TRUE(succeeds(drain(world, *app)));
  EXPECT_EQ(world.last_counts("word-counts"), (Counts{{"a", 1}, {"b", 1}, {"c", 1}}));
  EXPECT_EQ(world.memory.records({"lines", PartitionId(0)}).size(), 3U);
}

TEST(LanesRedrive, ARedrivenRecordThatFailsInLaterLanesReturnsToThose) {
  const testing::LogCapture quiet;
  World world;
  world.make_topic("lines", 1);
  world.make_topic("out", 1);
  world.make_topic("dead", 1);
  using Bot = Lanes<Text, Text>;
  int redrives = 0;
  const auto fails_until = [&redrives](int repair) {
    return [&redrives, repair](const Record<Text, Text>& line, Bot::Context& lane) {
      lane.forward({.key = line.key, .value = line.value + "+", .headers = line.headers});
      return redrives < repair ? Outcome::dead({Errc::kIo, "down"}) : Outcome::ok();
    };
  };
  StreamBuilder builder;
  builder.from(kLines)
      .in_lanes(Bot{"first"}, SessionProcessorOptions(), fails_until(1))
      .in_lanes(Bot{"second"}, SessionProcessorOptions(), fails_until(2))
      .to(Topic<Text, Text>{"out"});
  AppOptions options = world.options();
  options.dead_letter_topic = "dead";
  const auto app = world.make_app(std::move(builder).build(), options);
  ASSERT_TRUE(succeeds(app->start()));
  world.produce("lines", 0, {{ByteView("ann"), ByteView("a"), 1000, {}}});
  ASSERT_TRUE(succeeds(drain(world, *app)));
  while (redrives++ < 2) {
    EXPECT_EQ(redrive_dead_letters(world.memory, {"dead", {}, 3, true}, [](const auto&, auto) {})
                  ->redriven,
              1U);
    ASSERT_TRUE(succeeds(drain(world, *app)));
  }
  const auto out = world.memory.records({"out", PartitionId(0)});
  ASSERT_EQ(out.size(), 1U);
  EXPECT_EQ(out[0].value, "a++");
}

TEST(PipelineRedrive, ReturnsToTheTopicOfAForeignKeyJoin) {
  const testing::LogCapture quiet;
  World world;
  for (const char* const topic : {"orders", "users", "out", "dead"}) {
    world.make_topic(topic, 1);
  }
  bool is_down = true;
  StreamBuilder builder;
  builder.table_from(Topic<Text, Text>{"orders"}, KvStore<Text, Text>{"order-rows"})
      .join_on(
          builder.table_from(Topic<Text, Text>{"users"}, KvStore<Text, Text>{"user-rows"}),
          [](const Text& user) { return user; },
          [&](const Text& /*user*/, const Text& name) {
            return is_down ? throw std::runtime_error("down") : name;
          },
          "names")
      .to_stream()
      .to(Topic<Text, Text>{"out"});
  AppOptions options = world.options();
  options.processing_exception_handler = "continue";
  options.dead_letter_topic = "dead";
  const auto app = world.make_app(std::move(builder).build(), options);
  ASSERT_TRUE(succeeds(app->start()));
  world.produce("users", 0, {{ByteView("u"), ByteView("Ann"), 1000, {}}});
  ASSERT_TRUE(succeeds(drain(world, *app)));
  world.produce("orders", 0, {{ByteView("o"), ByteView("u"), 2000, {}}});
  ASSERT_TRUE(succeeds(drain(world, *app)));
  is_down = false;
  EXPECT_EQ(
      redrive_dead_letters(world.memory, {"dead", {}, 3, true}, [](const auto&, auto) {})->redriven,
      1U);
  ASSERT_TRUE(succeeds(drain(world, *app)));
  const auto out = world.memory.records({"out", PartitionId(0)});
  ASSERT_EQ(out.size(), 1U);
  EXPECT_EQ(out[0].value, "Ann");
}

TEST(RedriveLock, AdmitsOneHolderAtATimeAndIgnoresAnExpiredLease) {
  World world;
  world.make_topic("dead.redriven", 1);
  world.produce("dead.redriven", 0, {{ByteView("lock/crashed"), ByteView("1000"), 1000, {}}});
  std::atomic<int> holders = 0;
  std::atomic<int> turns = 0;
  const auto hold = [&] {
    const auto lock = internal::RedriveLock::acquire(world.memory, "dead");
    if (lock.ok()) {
      EXPECT_EQ(++holders, 1);
      for (int i = 0; i < 20; ++i) {
        EXPECT_TRUE(succeeds((*lock)->renew()));
        std::this_thread::yield();
      }
      --holders;
      ++turns;
    }
  };
  std::vector<std::thread> threads(4);
  std::ranges::generate(threads, [&] { return std::thread(hold); });
  std::ranges::for_each(threads, &std::thread::join);
  EXPECT_GE(turns, 1);
}

}  // namespace
}  // namespace weir::test::running_redrive_test
