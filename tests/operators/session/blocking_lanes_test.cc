// in_lanes() with state and handlers that block, on real threads and under both guarantees.
#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/runtime/lane/handler_gate.h"

#include <weir/operators/store_reader.h>
#include <weir/weir.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <thread>
#include <unistd.h>

namespace weir::blocking_lanes_test {
namespace {

using Text = std::string;
using Values = std::vector<Text>;
using Message = Record<Text, Text>;

constexpr Topic<Text, Text> kRequests{"requests"};
constexpr Topic<Text, Text> kAnswers{"answers"};
constexpr Lanes<Text, Text, std::int64_t> kBot{"bot"};
using Lane = decltype(kBot)::Context;

bool eventually(const std::function<bool()>& condition) {
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::seconds(60);
  while (!condition() && system_clock().monotonic() < deadline) {
    testing::block_handler_for(std::chrono::milliseconds(2));
  }
  return condition();
}

Outcome count(const Message& message, Lane& lane) {
  lane.state() = lane.state().value_or(0) + 1;
  lane.forward({.key = message.key, .value = std::to_string(*lane.state())});
  return Outcome::ok();
}

SessionTask count_later(const Message& message, Lane& lane) {
  const bool is_due =
      co_await lane.async().wait_for(std::chrono::hours(message.value == "block" ? 1 : 0));
  co_return is_due ? count(message, lane) : Outcome::retry({Errc::kClosed, "stopped"});
}

class BlockingLanes : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.start());
    ASSERT_TRUE(world_.log->admin().create_topic({"requests.dlq", 2, {}}).ok());
    options_.application_id = "app";
    options_.state_dir = "/state";
    options_.processing_guarantee = GetParam();
    options_.commit_interval_ms = 10;
  }
  void TearDown() override { release(); }

  void create(std::int32_t partitions) {
    partitions_ = partitions;
    ASSERT_TRUE(world_.log->admin().create_topic({"requests", partitions, {}}).ok());
  }
  // One record for each of the sessions "<value>0", "<value>1" and so on.
  void send(const Text& value, int sessions) const {
    for (int i = 0; i < sessions; ++i) {
      testing::send_to(*world_.log, {"requests", PartitionId(i % partitions_)},
                       value + std::to_string(i), value);
    }
  }
  template <class Handler>
  void start(Handler handler) {
    StreamBuilder builder;
    builder.from(kRequests).in_lanes(kBot, lanes_, handler).to(kAnswers);
    app_.emplace(std::move(builder).build(), options_, *world_.log,
                 Environment{system_clock(), world_.files, *executor_, before_commit_});
    const Status started = app_->start();
    ASSERT_TRUE(started.ok()) << started.error().to_string();
  }
  void start() {
    start([this](const Message& message, Lane& lane) {
      ++calls_;
      if (message.value == "block") {
        is_released_.wait(false);
      }
      const std::chrono::hours delay(lane.attempt().attempt == 2 ? 1 : 0);
      return message.value == "fail" ? Outcome::retry({Errc::kIo, "down"}, delay)
                                     : count(message, lane);
    });
  }
  void stop() { ASSERT_TRUE(app_->stop(std::chrono::seconds(60)).ok()); }
  void release() {
    is_released_ = true;
    is_released_.notify_all();
  }
  bool commits_sessions(std::size_t sessions) {
    return eventually(
        [&] { return app_->store(kBot.store<Text>()).all().value().size() == sessions; });
  }
  void expect_that_only_the_blocked_session_waits() {
    send("block", 1);
    send("block", 1);
    send("ok", 99);
    start();
    ASSERT_TRUE(commits_sessions(99));
    EXPECT_EQ(world_.read("answers").size(), 99U);
    release();
    ASSERT_TRUE(
        eventually([&] { return app_->store(kBot.store<Text>()).get("block0").value() == 2; }));
    EXPECT_EQ(world_.read("answers")["block0"], (Values{"1", "2"}));
  }
  void expect_concurrent_handlers(int handlers) {
    send("block", handlers);
    start();
    ASSERT_TRUE(eventually([&] { return calls_ == handlers; }));
    release();
    EXPECT_TRUE(commits_sessions(static_cast<std::size_t>(handlers)));
  }
  // Leaves the list of running records as if the process had died in the handler.
  void crash_in_handler(const Text& path) {
    Text running;
    start([&](const Message&, Lane&) {
      running = read_file(world_.files, path).value();
      return Outcome::stop({Errc::kInternal, "crash"});
    });
    EXPECT_TRUE(eventually([&] { return app_->state() == AppState::kError; }));
    app_.reset();
    ASSERT_TRUE(replace_file(world_.files, path, running).ok());
  }
  void expect_dead_letter_after_crashes(int crashes, const Text& path) {
    create(1);
    send("poison", 1);
    for (int i = 0; i < crashes; ++i) {
      crash_in_handler(path);
    }
    send("ok", 1);
    start();
    ASSERT_TRUE(eventually([&] { return !world_.read("requests.dlq").empty(); }));
    ASSERT_TRUE(commits_sessions(1));
    stop();
    EXPECT_EQ(calls_, 1);
    EXPECT_EQ(world_.read("requests.dlq")["poison0"], Values{"poison"});
  }

  testing::ExactlyOnceWorld world_;
  std::unique_ptr<Executor> executor_ = make_asio_executor(1);
  AppOptions options_;
  SessionProcessorOptions lanes_;
  std::function<Status()> before_commit_;
  std::int32_t partitions_ = 1;
  std::atomic<int> calls_{0};
  std::atomic<bool> is_released_{false};
  std::optional<App> app_;
};

INSTANTIATE_TEST_SUITE_P(Guarantees, BlockingLanes,
                         ::testing::Values("at_least_once", "exactly_once_v2"));

TEST_P(BlockingLanes, OtherSessionsOfThePartitionCommit) {
  create(1);
  lanes_.lanes.workers = 8;
  expect_that_only_the_blocked_session_waits();
}

TEST_P(BlockingLanes, AFailedFlushKeepsTheRecordForTheNextRun) {
  create(1);
  send("ok", 1);
  before_commit_ = [this] { return calls_ == 1 ? Error(Errc::kClosed, "no output") : Status(); };
  start();
  ASSERT_TRUE(eventually([&] { return app_->state() == AppState::kError; }));
  app_.reset();
  before_commit_ = {};
  start();
  ASSERT_TRUE(commits_sessions(1));
  EXPECT_EQ(calls_, 2);
}

TEST_P(BlockingLanes, OtherPartitionsCommit) {
  create(4);
  lanes_.lanes.workers = 4;
  expect_that_only_the_blocked_session_waits();
}

TEST_P(BlockingLanes, AllWorkersRunOnOnePartition) {
  create(1);
  lanes_.lanes.workers = 64;
  expect_concurrent_handlers(64);
}

TEST_P(BlockingLanes, ThePoolGrowsBeyondThePartitions) {
  create(8);
  lanes_.lanes.workers_max = 100;
  expect_concurrent_handlers(100);
}

TEST_P(BlockingLanes, OnlyExactlyOnceOutputsWaitForTheCommit) {
  create(1);
  options_.commit_interval_ms = 30'000;
  // Only the first commit is due immediately, and it has begun when the handler is released.
  send("block", 1);
  start();
  ASSERT_TRUE(eventually([&] { return calls_ == 1; }));
  release();
  send("ok", 1);
  if (options_.processing_guarantee == "at_least_once") {
    ASSERT_TRUE(eventually([&] { return world_.read("answers").contains("ok0"); }));
  } else {
    ASSERT_TRUE(eventually([&] { return calls_ == 2; }));
    EXPECT_FALSE(world_.read("answers").contains("ok0"));
  }
  EXPECT_FALSE(app_->store(kBot.store<Text>()).get("ok0").value().has_value());
  stop();
  EXPECT_EQ(world_.read("answers")["ok0"], Values{"1"});
}

TEST_P(BlockingLanes, AttemptsCountAcrossACleanRestart) {
  create(1);
  lanes_.lanes.retry.attempts_max = 3;
  lanes_.lanes.retry.wait_max = Duration::zero();
  lanes_.lanes.retry.elapsed_max = Duration::zero();
  send("fail", 1);
  start();
  ASSERT_TRUE(
      eventually([&] { return app_->session_status({}).at(0).report.signals.retries == 2; }));
  stop();
  start();
  ASSERT_TRUE(eventually([&] { return !world_.read("requests.dlq").empty(); }));
  stop();
  EXPECT_EQ(calls_, 3);
  EXPECT_EQ(world_.read("requests.dlq")["fail0"], Values{"fail"});
}

TEST_P(BlockingLanes, AHandlerThatTakesASpanGetsAHundredRecords) {
  create(1);
  lanes_.lanes.batch_wait = std::chrono::hours(1);
  for (int i = 0; i < 100; ++i) {
    send("ok", 1);
  }
  start([](std::span<const Message> batch, Lane& lane) {
    lane.state() = std::ssize(batch);
    return Outcome::ok();
  });
  ASSERT_TRUE(commits_sessions(1));
  EXPECT_EQ(app_->store(kBot.store<Text>()).get("ok0").value(), 100);
}

TEST_P(BlockingLanes, ABlockedHandlerSeesANewerRecord) {
  create(1);
  send("ok", 1);
  start([this](const Message& message, Lane& lane) {
    EXPECT_FALSE(lane.has_newer_record());
    const bool is_overtaken = ++calls_ == 1 && eventually([&] { return lane.has_newer_record(); });
    return is_overtaken ? Outcome::ok() : count(message, lane);
  });
  ASSERT_TRUE(eventually([&] { return calls_ == 1; }));
  send("ok", 1);
  ASSERT_TRUE(commits_sessions(1));
  stop();
  EXPECT_EQ(calls_, 2);
  EXPECT_EQ(world_.read("answers")["ok0"], Values{"1"});
}

TEST_P(BlockingLanes, ATombstoneThatTheyDropIsNoNewerRecord) {
  create(1);
  const std::vector<RecordRef> records{
      {.key = ByteView("ann"), .value = ByteView("London"), .headers = {}},
      {.key = ByteView("ann"), .value = {}, .headers = {}}};
  const auto sink = world_.log->make_sink({}).value();
  ASSERT_TRUE(sink->send(sink->open_topic("requests")->handle, PartitionId(0), records).ok());
  ASSERT_TRUE(sink->flush().ok());
  start([](const Message& message, Lane& lane) {
    EXPECT_FALSE(lane.has_newer_record());
    return count(message, lane);
  });
  EXPECT_TRUE(commits_sessions(1));
}

TEST_P(BlockingLanes, TheTasksAroundThemRunWhileAStopWaitsForACall) {
  create(1);
  std::atomic<bool> is_stopping{false};
  StreamBuilder builder;
  builder.from(kRequests)
      .map_values([](const Text& value) { return value; })
      .in_lanes(kBot, {.lanes = {.workers = 2}},
                [&](const Message& message, Lane& lane) {
                  if (message.value == "block") {
                    ++calls_;
                    is_stopping = eventually([&] { return lane.is_stop_requested(); });
                    is_released_.wait(false);
                  }
                  return count(message, lane);
                })
      .map_values([](const Text& value) { return value + "!"; })
      .to(kAnswers);
  app_.emplace(std::move(builder).build(), options_, *world_.log,
               Environment{system_clock(), world_.files, *executor_});
  ASSERT_TRUE(app_->start().ok());
  send("block", 1);
  ASSERT_TRUE(eventually([&] { return calls_ == 1; }));
  std::thread stopper([this] { EXPECT_TRUE(app_->stop(std::chrono::minutes(10)).ok()); });
  EXPECT_TRUE(eventually([&] { return is_stopping.load(); }));
  send("ok", 1);
  EXPECT_TRUE(eventually([&] { return world_.read("answers")["ok0"] == Values{"1!"}; }));
  release();
  stopper.join();
  EXPECT_EQ(calls_, 1);
}

TEST_P(BlockingLanes, CoroutinesShareOneWorkerAndTheirStateIsReadable) {
  create(1);
  send("block", 5);
  send("ok", 20);
  start(count_later);
  ASSERT_TRUE(commits_sessions(20));
  const auto rows = app_->store(kBot.store<Text>()).range("ok18", "ok2").value();
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[1].key, "ok19");
  stop();
  const auto reader =
      StoreReader::open(*world_.log, world_.files, {"/state", "app", "bot"}).value();
  EXPECT_EQ(reader->get("ok7").value().value().value, Text("\0\0\0\0\0\0\0\1", 8));
}

TEST_P(BlockingLanes, ACrashLimitEndsACrashLoop) {
  lanes_.lanes = parse_session_options({{"session.crashes.max", "2"}}).value();
  expect_dead_letter_after_crashes(2, "/state/app/app-bot/running");
}

TEST_P(BlockingLanes, TheirOwnStateDirectoryEndsACrashLoop) {
  lanes_.state_dir = "/lanes";
  lanes_.files = &world_.files;
  expect_dead_letter_after_crashes(3, "/lanes/app-bot/running");
}

TEST_P(BlockingLanes, CrashesAreNotCountedByDefault) {
  create(1);
  send("ok", 1);
  start();
  ASSERT_TRUE(commits_sessions(1));
  EXPECT_FALSE(path_exists(world_.files, "/state/app/app-bot/running"));
}

class BlockedAtSignal : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.start());
    ASSERT_TRUE(world_.log->admin().create_topic({"requests", 1, {}}).ok());
    testing::send_to(*world_.log, {"requests", PartitionId(0)}, "ann", "block");
  }
  bool has_error(std::string_view text) {
    return std::ranges::any_of(log_.lines(), [&](const testing::LogCapture::Line& line) {
      return line.first == LogLevel::kError && line.second.find(text) != Text::npos;
    });
  }
  Outcome signal_and_block() {
    EXPECT_EQ(std::raise(SIGTERM), 0);
    EXPECT_TRUE(eventually([&] { return has_error("a second signal exits at once"); }));
    EXPECT_TRUE(has_error("in sessions \"ann\" (requests-0 offset 0)"));
    return Outcome::ok();
  }

  testing::LogCapture log_;
  testing::ExactlyOnceWorld world_;
};

TEST_F(BlockedAtSignal, AProcessorNamesTheSessionAndTheWayOut) {
  SessionProcessorOptions options;
  options.group = "bots";
  options.topics = {"requests"};
  options.lanes.drain_max = std::chrono::seconds(1);
  const auto handler = [this](const SessionRecord&, SessionContext&) { return signal_and_block(); };
  const auto processor =
      SessionProcessor::open(*world_.log, system_clock(), options, handler).value();
  EXPECT_TRUE(run_until_signal(*processor).ok());
}

TEST_F(BlockedAtSignal, AnApplicationNamesTheSessionAndTheWayOut) {
  StreamBuilder builder;
  builder.from(kRequests)
      .in_lanes(kBot, [this](const Message&, Lane&) { return signal_and_block(); })
      .to(kAnswers);
  AppOptions options;
  options.application_id = "app";
  options.session_settings = {{"session.rebalance.drain.max.ms", "1000"}};
  options.state_dir = ::testing::TempDir() + "weir-blocked-" + std::to_string(getpid());
  const Status ran = run_until_signal(std::move(builder).build(), options, *world_.log);
  std::filesystem::remove_all(options.state_dir);
  ASSERT_FALSE(ran.ok());
  EXPECT_EQ(ran.error().code(), Errc::kTimedOut) << ran.error().to_string();
}

}  // namespace
}  // namespace weir::blocking_lanes_test
