#include "tests/operators/session/session_world.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/succeeds.h"

#include <gtest/gtest.h>

// Two instances on the embedded log, stepped by one thread. An instance is paused inside a handler
// by running the other one from there.
namespace weir::test::ownership_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::succeeds;
using Strings = std::vector<std::string>;

class Ownership : public ::testing::Test {
 protected:
  Ownership() {
    world_.create("chat", 2);
    world_.create("replies", 1);
    sessions_.group = "bots";
    sessions_.topics = {"chat"};
    sessions_.outputs = {"replies"};
    sessions_.lanes.has_threads = false;
    sessions_.lanes.commit_interval = milliseconds(20);
    sessions_.member.emplace().max_poll_interval = seconds(2);
  }

  // The key is the number of the partition.
  void send(std::int32_t partition, const Strings& values) {
    const auto sink = world_.make_sink({}).value();
    const SinkTopic topic = sink->open_topic("chat").value().handle;
    const std::string key = std::to_string(partition);
    for (const std::string& value : values) {
      const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
      EXPECT_TRUE(sink->send(topic, PartitionId(partition), {&record, 1}).ok());
    }
    EXPECT_TRUE(sink->flush().ok());
  }
  Strings replies() const { return world_.visible("replies"); }
  template <class Instance>
  void run(std::initializer_list<Instance*> instances, Duration time) {
    for (; time > Duration::zero(); time -= milliseconds(50)) {
      for (Instance* instance : instances) {
        ASSERT_TRUE(succeeds(instance->run_once(Duration::zero())));
      }
      world_.executor.run_ready();
      world_.clock.advance(milliseconds(50));
    }
  }
  std::unique_ptr<SessionProcessor> open(SessionHandler handler = testing::append) {
    return SessionProcessor::open(world_, world_.clock, sessions_, std::move(handler)).value();
  }
  std::unique_ptr<RecordSink> hold_offset(const std::string& id, std::int32_t partition) {
    auto sink = world_
                    .make_sink({.client_id = {},
                                .transactional_id = id,
                                .transaction_timeout = std::chrono::minutes(10)})
                    .value();
    const PartitionOffset offset{{"chat", PartitionId(partition)}, {Offset(0), kNoLeaderEpoch, ""}};
    EXPECT_TRUE(succeeds(sink->begin()));
    EXPECT_TRUE(succeeds(sink->send_offsets({&offset, 1}, {.group_id = "bots", .member_id = {}})));
    return sink;
  }

  SharedLogWorld world_;
  SessionProcessorOptions sessions_;
};

TEST_F(Ownership, AResumedProcessorStartsAndWritesNothingOld) {
  for (const auto guarantee :
       {ProcessingGuarantee::kAtLeastOnce, ProcessingGuarantee::kExactlyOnceV2}) {
    const bool is_first = guarantee == ProcessingGuarantee::kAtLeastOnce;
    sessions_.processing_guarantee = guarantee;
    std::unique_ptr<SessionProcessor> successor;
    int attempts = 0;
    const auto paused = open([&](const SessionRecord& record, SessionContext& context) {
      if (++attempts == 1) {
        successor = open();
        run({successor.get()}, seconds(10));
      }
      return testing::append(record, context);
    });
    send(0, is_first ? Strings{"a", "b", "c"} : Strings{"d", "e"});
    run({paused.get()}, seconds(1));
    ASSERT_NE(successor, nullptr);
    run({paused.get(), successor.get()}, seconds(1));
    EXPECT_EQ(attempts, 1);
  }
  EXPECT_EQ(replies(), (Strings{"a", "ab", "abc", "abcd", "abcde"}));
}

TEST_F(Ownership, AResumedPipelineWritesNothingOld) {
  std::function<void()> pause;
  const auto start = [&](const std::string& name) {
    StreamBuilder builder;
    builder.from(Topic<std::string, std::string>{"chat"})
        .map_values([&pause](const std::string& value) {
          if (pause) {
            std::exchange(pause, nullptr)();
          }
          return value;
        })
        .to(Topic<std::string, std::string>{"replies"});
    AppOptions options = world_.options();
    options.state_dir = "/" + name;
    options.max_poll_interval_ms = 2'000;
    auto app = world_.make_app(std::move(builder).build(), options);
    EXPECT_TRUE(succeeds(app->start()));
    return app;
  };
  const auto paused = start("paused");
  std::unique_ptr<App> successor;
  pause = [&] {
    send(0, {"b"});
    successor = start("successor");
    run({successor.get()}, seconds(10));
  };
  send(0, {"a"});
  run({paused.get()}, seconds(2));
  ASSERT_NE(successor, nullptr);
  run({paused.get(), successor.get()}, seconds(1));
  EXPECT_EQ(replies(), (Strings{"a", "b"}));
}

TEST_F(Ownership, AForeignTransactionHoldsOnePartition) {
  const auto foreign = hold_offset("other", 0);
  const auto processor = open();
  send(0, {"held"});
  send(1, {"free"});
  run({processor.get()}, seconds(1));
  EXPECT_EQ(replies(), Strings{"free"});
  ASSERT_TRUE(foreign->end(false).ok());
  run({processor.get()}, seconds(2));
  EXPECT_EQ(replies(), (Strings{"free", "held"}));
}

TEST_F(Ownership, TheNewOwnerAbortsTheTransactionOfADeadOne) {
  sessions_.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
  sessions_.has_state = false;
  sessions_.state_dir = "/state";
  sessions_.files = &world_.files;
  const SessionHandler echo = [](const SessionRecord& record, SessionContext& context) {
    const Status sent = context.emit(0, {.key = {}, .value = record.record.value, .headers = {}});
    return sent.ok() ? Outcome::ok() : Outcome::stop(sent.error());
  };
  const auto dead = open(echo);
  run({dead.get()}, seconds(1));
  const std::string id = world_.admin().list_transactions().value().at(0).transactional_id;
  ASSERT_TRUE(id.starts_with("bots/process/"));
  const auto left_open = hold_offset(id, 0);
  const auto successor = open(echo);
  send(0, {"a"});
  run({successor.get()}, seconds(10));
  EXPECT_EQ(replies(), Strings{"a"});
}

class SharedMemoryBackend final : public testing::MemoryBackend {
 public:
  using MemoryBackend::MemoryBackend;
  bool is_shared() const override { return true; }
};

TEST(OwnershipOutputs, AreWrittenAgainAfterADeliveryTimeoutWithoutAnotherAttempt) {
  testing::ManualClock clock;
  SharedMemoryBackend backend(clock);
  ASSERT_TRUE(backend.admin().create_topic({"chat", 1, {}}).ok());
  ASSERT_TRUE(backend.admin().create_topic({"replies", 1, {}}).ok());
  const auto sink = backend.make_sink({}).value();
  const RecordRef input{.key = ByteView("k"), .value = ByteView("a"), .headers = {}};
  ASSERT_TRUE(sink->send(sink->open_topic("chat")->handle, PartitionId(0), {&input, 1}).ok());
  ASSERT_TRUE(sink->flush().ok());
  SessionProcessorOptions options;
  options.group = "bots";
  options.topics = {"chat"};
  options.outputs = {"replies"};
  options.has_state = false;
  options.lanes.has_threads = false;
  const SessionHandler handler = [&](const SessionRecord& /*record*/, SessionContext& context) {
    backend.fail_next(testing::MemoryBackend::FaultPoint::kFlush, {Errc::kTimedOut, "expired"});
    const Status sent = context.emit(0, input);
    return sent.ok() ? Outcome::ok() : Outcome::stop(sent.error());
  };
  const auto processor = SessionProcessor::open(backend, clock, options, handler).value();
  for (int round = 0; round < 50; ++round) {
    ASSERT_TRUE(succeeds(processor->run_once(Duration::zero())));
    clock.advance(milliseconds(100));
  }
  EXPECT_EQ(processor->counts().attempts, 1U);
  EXPECT_FALSE(backend.records({"replies", PartitionId(0)}).empty());
  EXPECT_EQ(backend.admin().group_offsets("bots").value().at(0).second.offset, Offset(1));
}

}  // namespace
}  // namespace weir::test::ownership_test
