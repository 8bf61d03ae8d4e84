// weir::start() and EmbeddedApp::call(), as docs/reference/embedding.md describes them.
#include "tests/support/succeeds.h"

#include <weir/main/start.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/murmur2.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <future>
#include <latch>
#include <mutex>
#include <numeric>
#include <random>
#include <set>
#include <thread>

namespace weir::start_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;
using Numbers = std::vector<std::int64_t>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, std::int64_t> kOut{"out"};
constexpr KvStore<Text, std::int64_t> kCounts{"counts"};
constexpr Lanes<Text, std::int64_t, std::int64_t> kCounter{"counter"};
constexpr Duration kPatience = std::chrono::minutes(2);
constexpr std::size_t kKeys = 3;
using Lane = decltype(kCounter)::Context;

// Writes the length of each value, and counts the records of each value.
Topology lengths() {
  StreamBuilder builder;
  const auto in = builder.from(kIn);
  in.map_values([](const Text& text) { return std::ssize(text); }).to(kOut);
  in.group_by([](const Text& text) { return text; }).count(kCounts);
  return std::move(builder).build();
}

// Replies with the number of the session's successes. `judge` decides after it has done so.
Topology counter(const std::function<Outcome(const Text&)>& judge) {
  SessionProcessorOptions options;
  options.lanes.workers = 3;
  options.lanes.retry.backoff_base = options.lanes.retry.backoff_max = milliseconds(1);
  options.lanes.retry.attempts_max = 0;
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(kCounter, options,
                [judge](const Record<Text, Text>& request, Lane& lane) {
                  lane.state() = lane.state().value_or(0) + 1;
                  if (request.value != "silent") {
                    lane.forward({request.key, *lane.state()});
                  }
                  return judge(request.value);
                })
      .to(kOut);
  return std::move(builder).build();
}

Outcome fail_at_random(const Text& /*request*/) {
  static std::atomic<unsigned> seed{1};
  thread_local std::mt19937 random(seed++);
  switch (random() % 6) {
    case 0:
      return Outcome::retry({Errc::kUnavailable, "not now"});
    case 1:
      throw std::runtime_error("not now");
    default:
      return Outcome::ok();
  }
}

Outcome obey(const Text& request) {
  if (request == "stuck") {
    return Outcome::retry({Errc::kUnavailable, "not now"}, hours(1));
  }
  return request == "dead" ? Outcome::dead({Errc::kNotFound, "no such trip"}) : Outcome::ok();
}

Result<std::int64_t> count(EmbeddedApp& app, const Text& key, const Text& request = "add",
                           Duration timeout = kPatience) {
  WEIR_TRY_ASSIGN(const auto replies, app.call(kIn, key, request, kOut, timeout));
  return replies.size() == 1 && replies[0].key == key ? replies[0].value : -1;
}

std::int64_t counted(const EmbeddedApp& app, const Text& key) {
  return app.store(kCounter.store<Text>(), kPatience).get(key).value().value_or(0);
}

template <class T>
void expect_error(const T& result, Errc code, const Text& part) {
  ASSERT_FALSE(result.ok()) << part;
  EXPECT_EQ(result.error().code(), code) << result.error().to_string();
  EXPECT_THAT(result.error().message(), HasSubstr(part));
}

template <class F>
void wait_until(const F& condition) {
  const MonotonicTime deadline = system_clock().monotonic() + kPatience;
  while (!condition()) {
    ASSERT_LT(system_clock().monotonic(), deadline) << "the condition was never met";
    internal::pause_for(milliseconds(1));
  }
}

class Place {
 public:
  // `kind`: memory, directory, exactly_once or cluster.
  StartOptions options(const Text& kind, const Text& instance = "a") {
    StartOptions options{.application_id = "app", .partitions = 2};
    if (kind == "cluster") {
      if (server_ == nullptr) {
        log::SharedLogOptions serving;
        serving.server.listen = "127.0.0.1:0";
        server_ = log::SharedLog::open(path + "/server", serving).value();
      }
      const Text address = server_->addresses().front();
      options.bootstrap_servers = address.substr(address.find("127."));
      options.settings.state_dir = path + "/" + instance;
      options.settings.application_server = instance + ":1";
    } else if (kind != "memory") {
      options.data = path + "/data";
    }
    if (kind == "exactly_once") {
      options.settings.processing_guarantee = "exactly_once_v2";
    }
    return options;
  }

 private:
  internal::TemporaryDirectory folder_;
  std::unique_ptr<log::SharedLog> server_;

 public:
  const Text path = folder_.create("weir-test").value();
};

class Started : public ::testing::TestWithParam<Text>, public Place {};

INSTANTIATE_TEST_SUITE_P(On, Started,
                         ::testing::Values("memory", "directory", "exactly_once", "cluster"),
                         [](const auto& test) { return test.param; });

TEST_P(Started, DeliversEachKeyInOrderBeforeDrainReturns) {
  std::map<Text, Numbers> sent;
  std::map<Text, Numbers> received;
  EmbeddedApp app = start(lengths(), options(GetParam())).value();
  ASSERT_TRUE(
      app.receive(kOut, [&](const auto& out) { received[out.key].push_back(out.value); }).ok());
  for (std::int64_t round = 1; round <= 2; ++round) {
    for (std::size_t i = 0; i < 700; ++i) {
      const Text key = std::to_string(i % 5);
      ASSERT_TRUE(app.send(kIn, key, Text(i % 7, 'x')).ok());
      sent[key].push_back(static_cast<std::int64_t>(i % 7));
    }
    ASSERT_TRUE(succeeds(app.drain(kPatience)));
    EXPECT_EQ(received, sent);
    EXPECT_EQ(app.store(kCounts).get("xx").value(), round * 100);
  }
  EXPECT_TRUE(succeeds(app.close()));
  expect_error(app.send(kIn, "a", "x"), Errc::kClosed, "is closed");
}

// A call that begins after another has returned must get a higher number.
// Without a timestamp function, many records have the same time.
TEST_P(Started, KeepsTheOrderOfSendsAcrossTopicsAndPartitions) {
  static constexpr std::array<Topic<Text, std::int64_t>, 2> kSides{{{"a"}, {"b"}}};
  StreamBuilder builder;
  const auto side = [&builder](std::size_t index) {
    return builder.from(kSides[index]).group_by([](std::int64_t /*number*/) { return Text(); });
  };
  const auto copy = [](const auto& record, auto& key) { key.forward(record.value); };
  side(0).connect(side(1)).process<void, std::int64_t>("copy", copy, copy).to(kOut);
  Numbers sent(400);
  std::iota(sent.begin(), sent.end(), 0);
  Numbers received;
  EmbeddedApp app = start(std::move(builder), options(GetParam())).value();
  ASSERT_TRUE(app.receive(kOut, [&](const auto& out) { received.push_back(out.value); }).ok());
  for (const std::int64_t number : sent) {
    ASSERT_TRUE(app.send(kSides[number % 7 < 3 ? 1 : 0], std::to_string(number % 5), number).ok());
  }
  ASSERT_TRUE(succeeds(app.drain(kPatience)));
  EXPECT_EQ(received, sent);
}

TEST_P(Started, CallsAreLinearizable) {
  constexpr std::size_t kThreads = 9;
  constexpr std::size_t kCalls = 20;
  std::mutex mutex;
  std::map<Text, std::multiset<std::int64_t>> returned;
  EmbeddedApp app = start(counter(fail_at_random), options(GetParam())).value();
  const auto call = [&](const Text& key) {
    std::unique_lock lock(mutex);
    const std::int64_t highest = returned[key].empty() ? 0 : *returned[key].rbegin();
    lock.unlock();
    const Result<std::int64_t> reply = count(app, key);
    ASSERT_TRUE(succeeds(reply.status()));
    EXPECT_GT(*reply, highest);
    EXPECT_GE(counted(app, key), *reply);
    lock.lock();
    returned[key].insert(*reply);
  };
  std::vector<std::jthread> threads;
  threads.reserve(kThreads);
  for (std::size_t thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([&, thread] {
      for (std::size_t i = 0; i < kCalls; ++i) {
        call(std::to_string((thread + i) % kKeys));
      }
    });
  }
  threads.clear();
  Numbers all(kThreads * kCalls / kKeys);
  std::iota(all.begin(), all.end(), 1);
  ASSERT_EQ(returned.size(), kKeys);
  for (const auto& [key, replies] : returned) {
    EXPECT_EQ(Numbers(replies.begin(), replies.end()), all) << key;
  }
}

// No regular commit falls within this test.
TEST_P(Started, ACallCommitsEarlyAndPassesAStuckSession) {
  StartOptions chosen = options(GetParam());
  chosen.partitions = 1;
  chosen.settings.commit_interval_ms = 3'600'000;
  EmbeddedApp app = start(counter(obey), chosen).value();
  ASSERT_TRUE(app.send(kIn, "bob", "stuck").ok());
  EXPECT_EQ(count(app, "ann").value(), 1);
  expect_error(count(app, "ann", "dead"), Errc::kInvalidRecord, "no such trip");
  EXPECT_TRUE(app.call(kIn, "ann", "silent", kOut, kPatience).value().empty());
  EXPECT_EQ(count(app, "ann").value(), 3);
  expect_error(count(app, "bob", "add", milliseconds(20)), Errc::kTimedOut, "may still be handled");

  auto waiting = std::async(std::launch::async, [&] { return count(app, "bob"); });
  wait_until(
      [&] { return app.backend().admin().offsets({"in", PartitionId(0)})->log_end > Offset(6); });
  EXPECT_EQ(app.close(Duration::zero()).ok(), GetParam() != "memory");
  expect_error(waiting.get(), Errc::kTimedOut, "in-0 offset 6: a rebalance or a stop");
}

TEST(Call, StateCoversEveryReplyAfterAKill) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // The child runs this test again, and is killed, so it must not have a folder of its own.
  constexpr const char* kVariable = "WEIR_TEST_CALL_FOLDER";
  std::optional<Place> place;
  if (std::getenv(kVariable) == nullptr) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads the environment now
    ::setenv(kVariable, place.emplace().path.c_str(), 1);
  }
  const Text path = std::getenv(kVariable);
  const StartOptions options{.application_id = "app", .data = path + "/data", .partitions = 2};
  const auto call_until_killed = [&] {
    EmbeddedApp app = start(counter(fail_at_random), options).value();
    std::atomic<int> calls{0};
    const auto loop = [&](const Text& key) {
      std::ofstream replies(path + "/replies", std::ios::app);
      while (replies << key << ' ' << count(app, key).value() << '\n' << std::flush) {
        if (++calls == 100) {
          std::raise(SIGKILL);
        }
      }
    };
    std::array<std::jthread, 3 * kKeys> threads;
    for (std::size_t i = 0; i < threads.size(); ++i) {
      threads.at(i) = std::jthread(loop, std::to_string(i % kKeys));
    }
  };
  EXPECT_EXIT(call_until_killed(), ::testing::KilledBySignal(SIGKILL), "");
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads the environment now
  ::unsetenv(kVariable);

  // No record can change the state now, so the unfinished calls cannot make up for a lost one.
  EmbeddedApp app = start(counter([](const Text&) { return obey("stuck"); }), options).value();
  std::ifstream replies(path + "/replies");
  std::set<std::pair<Text, std::int64_t>> seen;
  for (std::pair<Text, std::int64_t> reply; replies >> reply.first >> reply.second;) {
    EXPECT_TRUE(seen.insert(reply).second);
    EXPECT_GE(counted(app, reply.first), reply.second);
  }
  EXPECT_GE(seen.size(), 100U);
  EXPECT_TRUE(succeeds(app.close(Duration::zero())));
}

TEST(Call, FailsBeforeWritingIfAnotherInstanceOwnsTheKey) {
  Place place;
  EmbeddedApp a = start(counter(obey), place.options("cluster", "a")).value();
  EmbeddedApp b = start(counter(obey), place.options("cluster", "b")).value();
  const auto owner = [&](const Text& key) {
    const Result<KeyLocation> found = a.app().locate(kCounter.store<Text>(), key);
    return found.ok() ? found->active.server : "";
  };
  // Kafka's partitioner separates these two keys.
  ASSERT_NE(partition_for_key("a", 2), partition_for_key("d", 2));
  wait_until([&] { return std::set{owner("a"), owner("d")} == std::set<Text>{"a:1", "b:1"}; });
  const Text key = owner("a") == "b:1" ? "a" : "d";
  EXPECT_EQ(count(b, key).value(), 1);
  expect_error(count(a, key), Errc::kFenced, "instance b:1 owns");
  EXPECT_EQ(count(b, key).value(), 2);
}

TEST(Call, TheCallsOfABatchShareItsOutputs) {
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(Lanes<Text, std::int64_t>{"batches"},
                {.lanes = {.batch_records_max = 3, .batch_wait = hours(1)}},
                [](std::span<const Record<Text, Text>> batch, auto& lane) {
                  lane.forward({batch[0].key, std::ssize(batch)});
                  return Outcome::ok();
                })
      .to(kOut);
  EmbeddedApp app = start(std::move(builder), {.application_id = "app"}).value();
  std::array<std::future<Result<std::int64_t>>, 3> calls;
  for (auto& call : calls) {
    call = std::async(std::launch::async, [&] { return count(app, "ann"); });
  }
  for (auto& call : calls) {
    EXPECT_EQ(call.get().value(), 3);
  }
}

TEST(Call, RefusesWhatCannotBeAnswered) {
  EmbeddedApp* self = nullptr;
  const auto calls_itself = [&self](const Text& request) {
    return request == "stop" ? Outcome::stop({Errc::kIo, "broken"})
                             : Outcome::dead(count(*self, "bob").error());
  };
  EmbeddedApp app = start(counter(calls_itself), {.application_id = "app"}).value();
  self = &app;
  expect_error(count(app, "ann"), Errc::kInvalidRecord, "cannot call topic in");
  expect_error(app.call(kIn, "ann", "", kIn, kPatience), Errc::kInvalidArgument, "writes topic in");
  expect_error(app.call(Topic<std::optional<Text>, Text>{"in"}, std::nullopt, "", kOut, kPatience),
               Errc::kInvalidArgument, "has no key");
  expect_error(count(app, "ann", "stop"), Errc::kTimedOut, "broken");
  expect_error(app.close(), Errc::kHandlerThrew, "broken");

  EmbeddedApp without_lanes = start(lengths(), {.application_id = "app"}).value();
  expect_error(count(without_lanes, "ann"), Errc::kInvalidArgument, "in_lanes()");
}

TEST(Call, RefusesCallsBeyondItsBoundWithoutWriting) {
  EmbeddedApp app = start(counter(obey), {.application_id = "app"}).value();
  std::vector<std::shared_ptr<internal::SessionCall>> waiting(4096);
  for (auto& call : waiting) {
    call = internal::SessionCall::begin(app.app(), {"in", "bob", "out", kPatience}).value();
  }
  expect_error(count(app, "ann"), Errc::kUnavailable, "4096 calls");
  waiting.pop_back();
  EXPECT_EQ(count(app, "ann").value(), 1);
}

TEST(Receive, ContinuesAfterARestartAndAtARecordForWhichItThrew) {
  Place place;
  StartOptions options = place.options("directory");
  options.partitions = 1;
  Numbers received;
  std::int64_t refused = 0;
  const auto run = [&](const std::vector<Text>& values) {
    EmbeddedApp app = start(lengths(), options).value();
    for (const Text& value : values) {
      EXPECT_TRUE(app.send(kIn, "a", value).ok());
    }
    const auto take = [&](const log::TypedRecord<Text, std::int64_t>& out) {
      if (out.value == refused) {
        throw std::runtime_error("the screen is off");
      }
      received.push_back(out.value);
    };
    EXPECT_TRUE(app.receive(kOut, take).ok());
    return refused == 0 ? Status() : app.drain(kPatience);  // otherwise the destructor drains
  };
  EXPECT_TRUE(run({"x", "xx"}).ok());
  EXPECT_THAT(received, ElementsAre(1, 2));
  refused = 4;
  expect_error(run({"xxx", "xxxx", "xxxxx"}), Errc::kHandlerThrew, "the screen is off");
  EXPECT_THAT(received, ElementsAre(1, 2, 3));
  refused = 0;
  EXPECT_TRUE(run({}).ok());
  EXPECT_THAT(received, ElementsAre(1, 2, 3, 4, 5));
}

TEST(Receive, GetsNothingTwiceAfterItsOffsetsHaveExpired) {
  Place place;
  StartOptions options = place.options("directory");
  options.partitions = 1;
  Numbers received;
  const auto run = [&](const Text& value, bool receives) -> Status {
    EmbeddedApp app = start(lengths(), options).value();
    WEIR_TRY(app.send(kIn, "a", value));
    const auto take = [&](const log::TypedRecord<Text, std::int64_t>& out) {
      received.push_back(out.value);
    };
    return receives ? app.receive(kOut, take) : Status();  // the destructor drains
  };
  const auto open_log = [&] { return log::SharedLog::open(options.data, {}).value(); };
  ASSERT_TRUE(succeeds(run("x", true)));
  ASSERT_TRUE(succeeds(open_log()->admin().delete_group("app-receive-out")));
  ASSERT_TRUE(succeeds(run("xx", true)));
  EXPECT_THAT(received, ElementsAre(1, 2));

  ASSERT_TRUE(succeeds(run("xxx", false)));
  ASSERT_TRUE(succeeds(open_log()->admin().delete_records({"out", PartitionId(0)}, kNoOffset)));
  expect_error(run("xxxx", true), Errc::kOffsetOutOfRange, "before the callback got them");
  options.settings.accepted_changes = "loss:out";
  ASSERT_TRUE(succeeds(run("xxxxx", true)));
  options.settings.accepted_changes.clear();
  ASSERT_TRUE(succeeds(run("xxxxxx", true)));
  EXPECT_THAT(received, ElementsAre(1, 2, 4, 5, 6));
}

TEST(Receive, ASlowCallbackDelaysOnlyTheDrain) {
  std::latch may_return(1);
  Numbers received;
  EmbeddedApp app = start(lengths(), {.application_id = "app"}).value();
  const auto take = [&](const auto& out) {
    may_return.wait();
    expect_error(app.drain(), Errc::kInvalidArgument, "a callback cannot drain");
    expect_error(app.close(), Errc::kInvalidArgument, "a callback cannot close");
    received.push_back(out.value);
  };
  ASSERT_TRUE(app.receive(kOut, take).ok());
  for (std::int64_t sent = 1; sent <= 3; ++sent) {
    EXPECT_TRUE(app.send(kIn, "a", "x").ok());
    wait_until([&] { return app.store(kCounts).get("x").value() == sent; });
  }
  expect_error(app.drain(milliseconds(10)), Errc::kTimedOut, "had records left");
  may_return.count_down();
  EXPECT_TRUE(succeeds(app.close(kPatience)));
  EXPECT_THAT(received, ElementsAre(1, 1, 1));
}

// Each result makes the callback send the next record, so the last ones are sent during close().
TEST(Close, InMemoryDeliversWhatCallbacksSendMeanwhile) {
  Numbers received;
  EmbeddedApp app = start(lengths(), {.application_id = "app"}).value();
  const auto take = [&](const auto& out) {
    received.push_back(out.value);
    EXPECT_TRUE(out.value == 6 || app.send(kIn, "a", Text(received.size() + 1, 'x')).ok());
  };
  ASSERT_TRUE(app.receive(kOut, take).ok());
  ASSERT_TRUE(app.send(kIn, "a", "x").ok());
  EXPECT_TRUE(succeeds(app.close(kPatience)));
  EXPECT_THAT(received, ElementsAre(1, 2, 3, 4, 5, 6));
}

// One record is always on its way, until send() refuses the next.
TEST(Close, InMemoryDeliversWhatOtherThreadsSendUntilItRefuses) {
  int accepted = 0;
  int received = 0;
  EmbeddedApp app = start(lengths(), {.application_id = "app"}).value();
  const auto take = [&](const auto& /*out*/) {
    ++received;
    const Status sent =
        std::async(std::launch::async, [&] { return app.send(kIn, "a", "x"); }).get();
    if (sent.ok()) {
      ++accepted;
    } else {
      expect_error(sent, Errc::kClosed, "is closing");
    }
  };
  ASSERT_TRUE(app.receive(kOut, take).ok());
  ASSERT_TRUE(app.send(kIn, "a", "x").ok());
  EXPECT_TRUE(succeeds(app.close(kPatience)));
  EXPECT_EQ(received, 1 + accepted);
}

TEST(Close, InMemoryTimesOutIfACallbackNeverStopsSending) {
  EmbeddedApp app = start(lengths(), {.application_id = "app"}).value();
  const auto take = [&](const auto& /*out*/) { EXPECT_TRUE(app.send(kIn, "a", "x").ok()); };
  ASSERT_TRUE(app.receive(kOut, take).ok());
  ASSERT_TRUE(app.send(kIn, "a", "x").ok());
  expect_error(app.close(milliseconds(500)), Errc::kTimedOut, "had records left");
}

// The results of one record overflow the exchange, and the rest follows through the topic.
TEST(Start, KeepsTheOrderOfResultsThatOverflowAnExchange) {
  constexpr KvStore<Text, std::int64_t> kInOrder{"in-order"};
  Numbers results(30'000);
  std::iota(results.begin(), results.end(), 0);
  StreamBuilder builder;
  builder.from(kIn)
      .flat_map_values([&results](const Text& /*value*/) { return results; })
      .group_by([](std::int64_t /*number*/) { return Text("all"); })
      .aggregate(
          kInOrder, [] { return std::int64_t{0}; },
          [](std::int64_t number, std::int64_t next) { return number == next ? next + 1 : next; });
  Place place;
  StartOptions options = place.options("directory");
  options.partitions = 1;
  options.settings.repartition_ahead_max_bytes = 1 << 20;
  EmbeddedApp app = start(std::move(builder), options).value();
  ASSERT_TRUE(app.send(kIn, "a", "x").ok());
  ASSERT_TRUE(succeeds(app.drain(kPatience)));
  EXPECT_EQ(app.store(kInOrder).get("all").value(), std::ssize(results));
}

// Only the append can tell that a compressed record is too large.
TEST(Start, ContinuesAfterARejectedCallButNotAfterARejectedSend) {
  Place place;
  StartOptions options = place.options("directory");
  options.partitions = 1;
  EmbeddedApp app = start(counter(obey), options).value();
  Admin& admin = app.backend().admin();
  ASSERT_TRUE(succeeds(
      admin.alter_topic("in", {{"compression.type", "gzip"}, {"max.message.bytes", "1000"}}, {})));
  Text noise(4000, ' ');
  std::ranges::generate(noise, [random = std::mt19937(1)]() mutable {
    return static_cast<char>('a' + (random() % 26));
  });
  const Result<std::int64_t> rejected = count(app, "ann", noise);
  ASSERT_FALSE(rejected.ok());
  EXPECT_EQ(rejected.error().code(), Errc::kRecordTooLarge);
  wait_until([&] { return count(app, "ann").ok(); });

  ASSERT_TRUE(app.send(kIn, "ann", noise).ok());
  app.send(kIn, "ann", "add").ignore("it is refused, or fails later");
  expect_error(app.drain(kPatience), Errc::kRecordTooLarge, "may not be stored");
  EXPECT_EQ(admin.offsets({"in", PartitionId(0)})->log_end, Offset(1));
}

TEST(Start, FreesRecordsInMemoryOnceTheyAreRead) {
  for (const bool receives : {true, false}) {
    EmbeddedApp app = start(lengths(), {.application_id = "app"}).value();
    ASSERT_TRUE(!receives || app.receive(kOut, [](const auto&) {}).ok());
    for (int i = 0; i < 20'000; ++i) {
      ASSERT_TRUE(app.send(kIn, "0123456789", "x").ok());
    }
    ASSERT_TRUE(succeeds(app.drain(kPatience)));
    for (const char* topic : {"in", "out"}) {
      // Only the last 64 KiB can stay.
      wait_until([&] {
        return app.backend().admin().offsets({topic, PartitionId(0)})->log_start > Offset(15'000);
      });
    }
    expect_error(app.receive(kOut, [](const auto&) {}), Errc::kInvalidArgument,
                 receives ? "has a callback already" : "before the first send()");
  }
}

TEST(Start, NamesMistakes) {
  expect_error(start(lengths(), {}), Errc::kInvalidConfig, "application_id");
  expect_error(start(lengths(), {.application_id = "app", .data = "a", .bootstrap_servers = "b"}),
               Errc::kInvalidConfig, "both data and bootstrap_servers");
  Place place;
  EmbeddedApp app = start(lengths(), place.options("directory")).value();
  constexpr Topic<Text, Text> kOther{"other"};
  expect_error(app.send(kOther, "a", "x"), Errc::kUnknownTopic, "other");
  expect_error(app.receive(kOther, [](const auto&) {}), Errc::kUnknownTopic, "other");
  expect_error(app.send(kIn, "a", Text(2 << 20, 'x')), Errc::kRecordTooLarge, "max.request.size");
  ASSERT_TRUE(app.receive(Topic<Text, std::int64_t>{"in"}, [](const auto&) {}).ok());
  ASSERT_TRUE(app.send(kIn, "a", "x").ok());
  expect_error(app.close(kPatience), Errc::kCorrupt, "offset 0: cannot decode the value");
}

}  // namespace
}  // namespace weir::start_test
