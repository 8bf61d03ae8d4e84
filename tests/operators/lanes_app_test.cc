#include "tests/operators/support/app_world.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/application_state.h>
#include <weir/operators/lanes.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/session_hash.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace weir::test::lanes_app_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

inline constexpr Topic<std::string, std::string> kChat{"chat"};
inline constexpr Topic<std::string, std::string> kReplies{"replies"};
inline constexpr Lanes<std::string, std::string, std::int64_t> kBot{"bot"};

constexpr std::int32_t kPartitions = 3;
constexpr int kSessions = 7;

// Message i of a session says "i"; the reply "i/n" says that n were good so far. A third of the
// attempts is refused, as the seed decides.
Topology bot(std::uint64_t seed, SessionProcessorOptions options = {}) {
  options.lanes.retry.attempts_max = 0;
  options.lanes.retry.elapsed_max = Duration::zero();
  options.lanes.retry.backoff_max = std::chrono::milliseconds(200);
  StreamBuilder b;
  const auto replies = b.from(kChat).in_lanes(
      kBot, options, [seed](const Record<std::string, std::string>& message, auto& lane) {
        const std::int64_t number = lane.state().value_or(0) + 1;
        lane.state() = number;
        lane.forward({.key = message.key, .value = message.value + "/" + std::to_string(number)});
        const std::string attempt = std::to_string(seed) + " " + message.key + " " + message.value +
                                    " " + std::to_string(lane.attempt().attempt);
        return session_hash(attempt) % 3 == 0 ? Outcome::retry({Errc::kTimedOut, "try again"})
                                              : Outcome::ok();
      });
  replies.to(kReplies);
  replies.group_by_key().count(kCounts).to_stream().to(kWordCounts);
  return std::move(b).build();
}

struct ChatWorld : World {
  ChatWorld() {
    make_topic("chat", kPartitions);
    make_topic("replies", 1);
    make_topic("word-counts", 1);
  }
  void say(Rng& rng, int messages) {
    for (int i = 0; i < messages; ++i) {
      const std::string session = "s" + std::to_string(rng.below(kSessions));
      const std::string value = std::to_string(said[session]++);
      produce(
          "chat", partition_for_key(session, kPartitions).value(),
          {{.key = ByteView(session), .value = ByteView(value), .timestamp = 5, .headers = {}}});
    }
  }
  std::map<std::string, std::vector<std::string>> replies() const {
    std::map<std::string, std::vector<std::string>> all;
    for (const auto& record : memory.records({"replies", PartitionId(0)})) {
      all[record.key.value()].push_back(record.value.value());
    }
    return all;
  }
  // As they are without any failure.
  std::map<std::string, std::vector<std::string>> expected() const {
    std::map<std::string, std::vector<std::string>> all;
    for (const auto& [session, count] : said) {
      for (std::int64_t i = 0; i < count; ++i) {
        all[session].push_back(std::to_string(i) + "/" + std::to_string(i + 1));
      }
    }
    return all;
  }
  ApplicationPlan plan() { return read_application_plan(files, {"/state", "wc"}).value(); }

  Counts said;
};

void start(App& app) {
  const Status started = app.start();
  ASSERT_TRUE(started.ok()) << started.error().to_string();
}

TEST(LanesApp, KeepEachSessionsOrderThroughAPipelineThatEndsInACount) {
  const std::uint64_t first = testing::seed_of_run();
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(10, 200); ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    ChatWorld world;
    Rng rng(seed);
    const std::unique_ptr<App> app = world.make_app(bot(seed), world.options());
    start(*app);
    for (int i = 0; i < 5; ++i) {
      world.say(rng, 20);
      ASSERT_TRUE(app->run_once(Duration::zero()).ok());
    }

    const Status drained = drain(world, *app);

    ASSERT_TRUE(drained.ok()) << drained.error().to_string();
    EXPECT_EQ(app->state(), AppState::kRunning);
    EXPECT_EQ(world.replies(), world.expected());
    EXPECT_EQ(world.last_counts("word-counts"), world.said);
    EXPECT_TRUE(app->stop(std::chrono::seconds(10)).ok());
  }
}

// With those of its tasks, by the names that a session processor of one's own has.
TEST(LanesApp, HaveTheirMetricsAmongTheApplications) {
  ChatWorld world;
  Rng rng(1);
  const std::unique_ptr<App> app = world.make_app(bot(1), world.options());
  start(*app);
  world.say(rng, 20);
  ASSERT_TRUE(drain(world, *app).ok());

  const std::string text = app->metrics().prometheus_text();
  EXPECT_THAT(text, HasSubstr("weir_outputs_total{group=\"wc-bot\"} 20\n"));
  EXPECT_THAT(text, HasSubstr("weir_task_processed_records_total{task="));
  EXPECT_TRUE(app->stop(std::chrono::seconds(10)).ok());
}

// The log dies under the application at any call; another one goes on.
TEST(LanesApp, LoseNothingAndCountNothingTwiceInTheirStateWhenKilled) {
  const std::uint64_t first = testing::seed_of_run();
  int cut_short = 0;
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(30, 1000);
       ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    ChatWorld world;
    Rng rng(seed);
    SessionProcessorOptions options;
    options.skips_applied = true;
    world.say(rng, 60);
    for (int life = 0; life < 3; ++life) {
      DyingBackend dying(world.memory);
      dying.die_at(rng.below(300));
      world.backend = &dying;
      const std::unique_ptr<App> app = world.make_app(bot(seed, options), world.options());
      const bool has_started = app->start().ok();
      for (int i = 0; has_started && i < 200 && !dying.is_dead(); ++i) {
        app->run_once(Duration::zero()).ignore("it dies");
        world.clock.advance(std::chrono::milliseconds(10));
      }
      const std::size_t answers = world.memory.records({"replies", PartitionId(0)}).size();
      cut_short += answers > 0 && answers < 60 ? 1 : 0;
    }
    world.backend = &world.memory;
    world.say(rng, 20);
    const std::unique_ptr<App> app = world.make_app(bot(seed, options), world.options());
    start(*app);

    const Status drained = drain(world, *app);

    ASSERT_TRUE(drained.ok()) << drained.error().to_string();
    std::map<std::string, std::vector<std::string>> replies = world.replies();
    for (auto& [session, values] : replies) {
      // Repeats are in order, too: without them what is left is what was said.
      std::set<std::string> seen;
      std::erase_if(values, [&](const std::string& value) { return !seen.insert(value).second; });
    }
    EXPECT_EQ(replies, world.expected());
    for (const auto& [session, count] : world.said) {
      EXPECT_GE(world.last_counts("word-counts")[session], count) << session;
    }
  }
  EXPECT_GT(cut_short, 0);
}

TEST(LanesApp, GoOnWhereTheyStopped) {
  ChatWorld world;
  Rng rng(1);
  for (int life = 0; life < 3; ++life) {
    world.say(rng, 10);
    const std::unique_ptr<App> app = world.make_app(bot(1), world.options());
    start(*app);
    ASSERT_TRUE(drain(world, *app).ok());
    ASSERT_TRUE(app->stop(std::chrono::seconds(10)).ok());
  }

  EXPECT_EQ(world.replies(), world.expected());
  EXPECT_EQ(world.last_counts("word-counts"), world.said);
}

TEST(LanesApp, WaitForTheirTopicAndReadItAnewWhenItWasMadeAnew) {
  World world;
  world.make_topic("replies", 1);
  world.make_topic("word-counts", 1);
  const std::unique_ptr<App> app = world.make_app(bot(1), world.options());
  start(*app);
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(app->run_once(Duration::zero()).ok());
    world.clock.advance(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(app->state(), AppState::kRebalancing);

  const auto say = [&](const std::string& value) {
    world.produce(
        "chat", 0,
        {{.key = ByteView("s"), .value = ByteView(value), .timestamp = 5, .headers = {}}});
  };
  const auto replies = [&] { return world.memory.records({"replies", PartitionId(0)}); };
  world.make_topic("chat", 1);
  say("0");
  ASSERT_TRUE(step_until(world, *app, [&] { return replies().size() == 1; }).ok());
  EXPECT_EQ(app->state(), AppState::kRunning);

  ASSERT_TRUE(world.memory.admin().delete_topic("chat").ok());
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(app->run_once(Duration::zero()).ok());
    world.clock.advance(std::chrono::milliseconds(10));
  }
  world.make_topic("chat", 1);
  say("1");
  ASSERT_TRUE(step_until(world, *app, [&] { return replies().size() == 2; }).ok());
  EXPECT_EQ(replies().back().value, "1/2");  // what was known of the session stays
}

TEST(LanesApp, AreRecordedWithTheirGroupAndTopics) {
  ChatWorld world;
  Rng rng(1);
  world.say(rng, 5);
  const std::unique_ptr<App> app = world.make_app(bot(1), world.options());
  start(*app);
  ASSERT_TRUE(drain(world, *app).ok());

  const ApplicationPlan plan = world.plan();

  ASSERT_EQ(plan.lanes.size(), 1U);
  EXPECT_EQ(plan.lanes[0].group, "wc-bot");
  EXPECT_EQ(plan.lanes[0].state_serde, "long");
  EXPECT_EQ(plan.lanes[0].dead_letter_topic, "chat.dlq");
  EXPECT_THAT(plan.inputs_of(plan.lanes.data()), ElementsAre("chat"));
  EXPECT_THAT(plan.inputs_of(nullptr), ElementsAre());
  EXPECT_THAT(plan.internal_topics(), ElementsAre("wc-bot-chat-session-changelog",
                                                  "wc-bot-repartition", "wc-counts-changelog"));
  for (const std::string& topic : plan.internal_topics()) {
    EXPECT_TRUE(world.memory.admin().describe_topic(topic).ok()) << topic;
  }
  EXPECT_EQ(world.memory.admin().group_offsets("wc-bot")->size(), std::size_t{kPartitions});
}

TEST(LanesApp, CountWhatTheyLeaveOut) {
  ChatWorld world;
  const std::unique_ptr<App> app = world.make_app(bot(1), world.options());
  start(*app);
  EXPECT_THAT(
      app->metrics().prometheus_text(),
      HasSubstr("# HELP weir_lanes_dropped_records_total Records that lanes have left out.\n"
                "# TYPE weir_lanes_dropped_records_total counter\n"
                "weir_lanes_dropped_records_total{lanes=\"bot\"} 0\n"));
}

// Otherwise they would keep everything for ever.
TEST(LanesApp, EmptyTheRepartitionTopicsThatTheyHaveRead) {
  ChatWorld world;
  Rng rng(1);
  StreamBuilder b;
  b.from(kChat)
      .select_key([](const std::string& key, const std::string&) { return key; })
      .in_lanes(Lanes<std::string, std::string>{"echo"},
                [](const Record<std::string, std::string>& record, auto& lane) {
                  lane.forward(record);
                  return Outcome::ok();
                })
      .to(kReplies);
  AppOptions options = world.options();
  options.repartition_purge_interval_ms = 50;
  const std::unique_ptr<App> app = world.make_app(std::move(b).build(), options);
  world.say(rng, 30);
  start(*app);
  ASSERT_TRUE(drain(world, *app).ok());

  const auto is_empty = [&](const std::string& topic) {
    for (std::int32_t p = 0; p < kPartitions; ++p) {
      if (!world.memory.records({topic, PartitionId(p)}).empty()) {
        return false;
      }
    }
    return true;
  };
  EXPECT_TRUE(step_until(world, *app, [&] {
                return is_empty("wc-echo-sessions-repartition") && is_empty("wc-echo-repartition");
              }).ok());
  EXPECT_EQ(world.memory.records({"replies", PartitionId(0)}).size(), 30U);
}

TEST(LanesApp, PutTheApplicationIntoErrorWhenAHandlerStopsIt) {
  ChatWorld world;
  StreamBuilder b;
  b.from(kChat)
      .in_lanes(Lanes<std::string, std::string>{"echo"},
                [](const Record<std::string, std::string>&, auto&) {
                  return Outcome::stop({Errc::kTimedOut, "out of money"});
                })
      .to(kReplies);
  const std::unique_ptr<App> app = world.make_app(std::move(b).build(), world.options());
  Rng rng(1);
  world.say(rng, 1);
  start(*app);

  ASSERT_FALSE(step_until(world, *app, [] { return false; }, 100).ok());

  EXPECT_EQ(app->state(), AppState::kError);
  EXPECT_THAT(app->error().error().message(), HasSubstr("lanes echo"));
  EXPECT_THAT(app->error().error().message(), HasSubstr("out of money"));
}

// Without records no commit tells that the log is well again.
TEST(LanesApp, OutliveErrorsThatPassHoweverFarApartWhileTheyAreIdle) {
  ChatWorld world;
  AppOptions options = world.options();
  options.task_timeout_ms = 1'000;
  StreamBuilder b;
  b.from(kChat)
      .in_lanes(Lanes<std::string, std::string>{"echo"},
                [](const Record<std::string, std::string>& record, auto& lane) {
                  lane.forward(record);
                  return Outcome::ok();
                })
      .to(kReplies);
  const std::unique_ptr<App> app = world.make_app(std::move(b).build(), options);
  start(*app);
  for (int error = 0; error < 3; ++error) {
    int steps = 0;
    ASSERT_TRUE(step_until(world, *app, [&] { return ++steps > 200; }).ok());  // 2 s
    ASSERT_EQ(app->state(), AppState::kRunning);
    world.memory.fail_next(testing::MemoryBackend::FaultPoint::kPoll, {Errc::kIo, "passes"});
  }
}

TEST(LanesApp, RunOnThreadsBesideTheTasks) {
  testing::MemoryBackend memory(system_clock());
  testing::MemoryFileSystem files;
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  for (const char* topic : {"replies", "word-counts"}) {
    ASSERT_TRUE(memory.admin().create_topic({topic, 1, {}}).ok());
  }
  ASSERT_TRUE(memory.admin().create_topic({"chat", kPartitions, {}}).ok());
  AppOptions options = World().options();
  options.manual_stepping = false;
  options.commit_interval_ms = 5;
  SessionProcessorOptions sessions;
  sessions.lanes.workers = 2;
  sessions.lanes.retry.backoff_base = std::chrono::microseconds(100);
  App app(bot(1, sessions), options, memory, {system_clock(), files, *executor});
  ASSERT_TRUE(app.start().ok());
  const std::unique_ptr<RecordSink> sink = memory.make_sink({}).value();
  const SinkTopicInfo chat = sink->open_topic("chat").value();
  constexpr int kMessages = 2000;
  for (int i = 0; i < kMessages; ++i) {
    const std::string session = "s" + std::to_string(i % kSessions);
    const std::string value = std::to_string(i / kSessions);
    const RecordRef record{
        .key = ByteView(session), .value = ByteView(value), .timestamp = 1, .headers = {}};
    ASSERT_TRUE(
        sink->send(chat.handle, partition_for_key(session, kPartitions), {&record, 1}).ok());
  }
  ASSERT_TRUE(sink->flush().ok());

  const std::unique_ptr<DrainWatch> watch = app.watch_drain().value();
  while (!watch->done().value()) {
    std::this_thread::yield();
  }

  EXPECT_TRUE(app.stop(std::chrono::seconds(60)).ok());
  std::map<std::string, int> replies;
  for (const auto& record : memory.records({"replies", PartitionId(0)})) {
    const int i = replies[record.key.value()]++;
    ASSERT_EQ(record.value, std::to_string(i) + "/" + std::to_string(i + 1));
  }
  int all = 0;
  for (const auto& [session, count] : replies) {
    all += count;
  }
  EXPECT_EQ(all, kMessages);
}

}  // namespace
}  // namespace weir::test::lanes_app_test
