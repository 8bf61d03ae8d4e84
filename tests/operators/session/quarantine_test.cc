#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/async_session.h>
#include <weir/operators/dead_letters.h>
#include <weir/runtime/murmur2.h>
#include <weir/weir.h>

#include <gmock/gmock.h>

#include <atomic>
#include <numeric>
#include <set>

namespace weir::quarantine_test {
namespace {

using Numbers = std::vector<int>;
using Texts = std::vector<std::string>;
using testing::ExactlyOnceWorld;

Numbers up_to(int end) {
  Numbers numbers(static_cast<std::size_t>(end));
  std::iota(numbers.begin(), numbers.end(), 0);
  return numbers;
}

struct Mode {
  const char* name = "";
  bool is_exactly_once = false;
  SessionTransaction transaction = SessionTransaction::kPrefix;
  bool has_state = true;
};

// Each session's records are numbered from 0. The answer to one is its number and, with state, how
// many records came before it.
class QuarantineWorld : public ::testing::TestWithParam<Mode> {
 public:
  void SetUp() override {
    world.options.processing_guarantee = GetParam().is_exactly_once
                                             ? ProcessingGuarantee::kExactlyOnceV2
                                             : ProcessingGuarantee::kAtLeastOnce;
    world.options.transaction = GetParam().transaction;
    world.options.has_state = GetParam().has_state;
    world.options.lanes.retry.on_exhausted = OnExhausted::kQuarantine;
    world.options.lanes.retry.attempts_max = 2;
    ASSERT_TRUE(world.start());
  }
  void TearDown() override { world.processor.reset(); }

  Outcome handle(const SessionRecord& record, SessionContext& session) {
    const std::string name(record.session.view());
    const int number = std::stoi(std::string(record.record.value.view().substr(0, 9)));
    if (failing.contains({name, number})) {
      return Outcome::retry({Errc::kIo, "down"}, retry_delay);
    }
    std::int64_t before = number;
    if (world.options.has_state) {
      before = session.get_as<std::int64_t>("count").value().value_or(0);
      EXPECT_TRUE(session.put_as("count", before + 1).ok());
    }
    handled[name].push_back(number);
    last_size = record.record.value.size();
    ids.push_back(std::string(record.event_id) + "@" +
                  std::to_string(record.record.offset.value()));
    return to_outcome(
        session.emit_as(0, name, std::to_string(number) + ":" + std::to_string(before)));
  }
  SessionTask handle_later(const SessionRecord& record, AsyncSessionContext& session) {
    co_await session.wait_for(std::chrono::milliseconds(7));
    co_return handle(record, session);
  }
  void open() {
    world.processor =
        SessionProcessor::open(*world.stepped, world.clock, world.options,
                               [this](const SessionRecord& record, SessionContext& session) {
                                 return handle(record, session);
                               })
            .value();
  }
  void send(const std::string& session, int count = 1, std::size_t padding = 0) {
    for (int i = 0; i < count; ++i) {
      testing::send_to(*world.log, {"chat", partition_for_key(session, partitions)}, session,
                       std::to_string(sent[session]++) + std::string(padding, ' '));
    }
  }
  void run(int rounds) {
    const Status ran = world.run(rounds);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  // Record 0 of session "a" is handled, 1 fails, and the others are held behind it.
  void quarantine_a(int records = 4) {
    failing = {{"a", 1}};
    open();
    send("a", records);
    world.run_to_end();
    failing.clear();
    ASSERT_EQ(handled["a"], Numbers{0});
  }
  RedriveResult redrive(
      const OnRedrive& on_each = [](const auto&, std::string_view) {},
      std::uint32_t redrives_max = 3) const {
    return redrive_dead_letters(
               *world.log,
               {.topic = "chat.dlq", .filter = {}, .redrives_max = redrives_max, .executes = true},
               on_each)
        .value();
  }
  void kill() {
    world.crash(ExactlyOnceWorld::Crash::kKill);
    ASSERT_TRUE(world.start());
    open();
  }
  SessionReport report() const {
    return world.processor->status({.wait = Duration::zero()}).report;
  }
  // Every record is applied once and in order. At least once, answers may repeat after a kill.
  void expect_complete(const std::string& session) {
    int next = 0;
    const Texts answers = world.read("answers")[session];
    for (const std::string& answer : answers) {
      const int number = std::stoi(answer);
      ASSERT_EQ(answer, std::to_string(number) + ":" + std::to_string(number)) << session;
      ASSERT_TRUE(GetParam().is_exactly_once ? number == next : number <= next)
          << session << ": " << number << " instead of " << next;
      next = number + 1;
    }
    EXPECT_EQ(next, sent[session]) << session;
  }

  testing::LogCapture log;
  ExactlyOnceWorld world;
  std::int32_t partitions = ExactlyOnceWorld::kPartitions;
  std::set<std::pair<std::string, int>> failing;
  Duration retry_delay{};
  std::map<std::string, int> sent;
  std::map<std::string, Numbers> handled;
  Texts ids;
  std::size_t last_size = 0;
};

INSTANTIATE_TEST_SUITE_P(
    Modes, QuarantineWorld,
    ::testing::Values(Mode{"AtLeastOnce"}, Mode{"Prefix", true},
                      Mode{"Bulk", true, SessionTransaction::kBulk},
                      Mode{"StatelessAtLeastOnce", false, SessionTransaction::kPrefix, false},
                      Mode{"StatelessBulk", true, SessionTransaction::kBulk, false}),
    [](const auto& mode) { return mode.param.name; });

TEST_P(QuarantineWorld, SurvivesARestartAndAKill) {
  quarantine_a();
  world.close();
  open();
  send("a");
  world.run_to_end();
  kill();
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], Numbers{0});
  const SessionReport held = report();
  EXPECT_EQ(held.sessions_quarantined, 1U);
  ASSERT_EQ(held.quarantined.size(), 1U);
  EXPECT_EQ(held.quarantined[0].session, "a");
  EXPECT_EQ(held.quarantined[0].records, 5U);

  EXPECT_EQ(redrive().redriven, 5U);
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(7));
  const std::string source = "chat/" + std::to_string(partition_for_key("a", 2).value());
  EXPECT_EQ(ids[1], source + "/1@1");
  EXPECT_EQ(ids[5], source + "/5@5");
  EXPECT_EQ(world.read("chat.dlq")["a"], (Texts{"1", "2", "3", "4", "5"}));
  EXPECT_EQ(report().sessions_quarantined, 0U);
  expect_complete("a");
}

TEST_P(QuarantineWorld, ARecordThatArrivesBeforeTheCopiesRunsAfterThem) {
  quarantine_a();
  world.close();
  send("a");
  EXPECT_EQ(redrive().redriven, 3U);
  send("a");
  open();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(6));

  // Record 4 has run without a copy.
  const DiscardOptions discard{.topic = "chat.dlq", .session = "a", .executes = true};
  EXPECT_EQ(discard_quarantined(*world.log, discard).value().records, 0U);
  EXPECT_EQ(redrive().already, 4U);
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(6));
}

TEST_P(QuarantineWorld, ARedriveThatIsSentTwiceAppliesNothingTwice) {
  quarantine_a();
  redrive([&](const StoredDeadLetter&, std::string_view) { send("a"); });
  ASSERT_TRUE(world.log->admin().delete_topic("chat.dlq.redriven").ok());
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(7));
}

TEST_P(QuarantineWorld, ARecordThatFailsAgainKeepsTheRestBehindIt) {
  quarantine_a();
  failing = {{"a", 2}};
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(redrive().held, 0U);
    send("a");
    world.run_to_end();
    EXPECT_EQ(handled["a"], up_to(2));
  }
  EXPECT_EQ(world.read("chat.dlq")["a"], (Texts{"1", "2", "3", "2", "4", "2", "5", "2", "6"}));
  failing.clear();
  EXPECT_EQ(redrive().held, 2U);
  redrive([](const auto&, std::string_view) {}, 4);
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(7));
  expect_complete("a");
}

TEST_P(QuarantineWorld, AReleaseCommitsItsProgress) {
  quarantine_a(10);
  failing = {{"a", 6}};
  retry_delay = std::chrono::hours(1);
  redrive();
  run(60);
  EXPECT_EQ(world.read("answers")["a"].size(), 6U);
  failing.clear();
  kill();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(10));
  expect_complete("a");
}

TEST_P(QuarantineWorld, DiscardingGivesUpOnlyTheRecordsThatTheToolSaw) {
  quarantine_a(300);
  EXPECT_EQ(discard_quarantined(*world.log, {.topic = "chat.dlq"}).value().records, 299U);
  world.run_to_end();
  EXPECT_EQ(report().sessions_quarantined, 1U);
  send("a");
  const DiscardOptions options{.topic = "chat.dlq", .executes = true};
  EXPECT_EQ(discard_quarantined(*world.log, options).value().sessions, 1U);
  EXPECT_EQ(discard_quarantined(*world.log, options).value().sessions, 0U);
  EXPECT_EQ(redrive().redriven, 0U);
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], (Numbers{0, 300, 301}));
}

TEST_P(QuarantineWorld, DiscardingTheFirstRecordRunsTheOthers) {
  quarantine_a();
  const DiscardOptions options{
      .topic = "chat.dlq", .session = "a", .is_first_only = true, .executes = true};
  EXPECT_EQ(discard_quarantined(*world.log, options).value().records, 1U);
  world.run_to_end();
  EXPECT_EQ(handled["a"], (Numbers{0, 2, 3}));
}

TEST_P(QuarantineWorld, HoldsARecordThatIsTooLargeForTheDeadLetterTopic) {
  ASSERT_TRUE(
      world.log->admin().create_topic({"chat.dlq", 2, {{"max.message.bytes", "10000"}}}).ok());
  quarantine_a(2);
  send("a", 1, 600'000);
  world.run_to_end();
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(3));
  EXPECT_EQ(last_size, 600'001U);
}

TEST_P(QuarantineWorld, RunsAFirstRecordThatIsTooLargeForTheDeadLetterTopic) {
  ASSERT_TRUE(
      world.log->admin().create_topic({"chat.dlq", 2, {{"max.message.bytes", "10000"}}}).ok());
  failing = {{"a", 0}};
  open();
  send("a", 1, 20'000);
  world.run_to_end();
  failing.clear();
  EXPECT_EQ(redrive().redriven, 1U);
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(1));
  EXPECT_EQ(last_size, 20'001U);
}

TEST_P(QuarantineWorld, KeepsTheOrderWhenTheStoreIsFull) {
  world.options.state_bytes_max = 100'000;
  quarantine_a();
  send("a", 3, 60'000);  // these are not stored
  world.run_to_end();
  EXPECT_THAT(log.lines(), ::testing::Contains(::testing::Pair(
                               LogLevel::kWarn, ::testing::HasSubstr("several redrives"))));
  failing = {{"a", 5}};
  redrive();
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(5));
  failing.clear();
  send("a", 1, 60'000);
  for (int i = 0; i < 2; ++i) {
    redrive();
    world.run_to_end();
  }
  EXPECT_EQ(handled["a"], up_to(9));
  EXPECT_EQ(report().sessions_quarantined, 0U);
}

TEST_P(QuarantineWorld, OutlastsTheStateTtl) {
  world.options.lanes.state_ttl = std::chrono::milliseconds(400);
  quarantine_a();
  send("c");  // idle, so its state expires
  run(300);
  if (world.options.has_state) {
    EXPECT_FALSE(world.processor->query_value("c", "count").value().has_value());
  }
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(4));
  expect_complete("a");
}

TEST_P(QuarantineWorld, AtItsLimitASessionContinuesWithAWarning) {
  world.options.lanes.quarantine_sessions_max = 1;
  quarantine_a();
  failing = {{"b", 0}};
  send("b", 2);
  world.run_to_end();
  EXPECT_EQ(handled["b"], Numbers{1});
  EXPECT_THAT(log.lines(), ::testing::Contains(::testing::Pair(
                               LogLevel::kWarn, ::testing::HasSubstr("quarantine.max.sessions"))));
}

TEST_P(QuarantineWorld, MovesWithItsSessionAfterAGrowthToNoMultiple) {
  std::string session = "a";
  while (partition_for_key(session, 3).value() < 2) {
    ++session[0];
  }
  failing = {{session, 1}};
  open();
  send(session, 3);
  world.run_to_end();
  world.close();
  failing.clear();
  partitions = 3;
  ASSERT_TRUE(world.log->admin().grow_topic("chat", partitions).ok());
  open();
  send(session);
  run(60);
  EXPECT_EQ(handled[session], Numbers{0});
  redrive();
  run(60);
  EXPECT_EQ(handled[session], up_to(4));
}

TEST_P(QuarantineWorld, OutlastsAChangeOfThePolicy) {
  world.options.state_dir = "/state";
  world.options.files = &world.files;
  quarantine_a();
  world.close();
  world.options.lanes.retry.on_exhausted = OnExhausted::kDeadLetter;
  if (!world.options.has_state) {
    EXPECT_THAT(world.open_processor().error().message(),
                ::testing::HasSubstr("has quarantined sessions"));
    world.options.lanes.retry.on_exhausted = OnExhausted::kQuarantine;
  }
  open();
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], Numbers{0});
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(5));
  world.close();
  world.options.lanes.retry.on_exhausted = OnExhausted::kDeadLetter;
  EXPECT_TRUE(world.open_processor().ok());
}

TEST_P(QuarantineWorld, MovesToAnotherMember) {
  failing = {{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1}};
  const Texts sessions{"a", "b", "c", "d"};
  std::unique_ptr<SessionProcessor> other;
  const auto send_and_run = [&] {
    for (const std::string& session : sessions) {
      send(session, 2);
    }
    for (int i = 0; i < 80; ++i) {
      run(1);
      ASSERT_TRUE(other == nullptr || other->run_once(Duration::zero()).ok());
    }
  };
  open();
  send_and_run();
  failing.clear();
  other = std::move(world.processor);
  open();
  send_and_run();
  ASSERT_EQ(other->positions().size(), 1U);
  EXPECT_GT(report().sessions_quarantined, 0U);
  redrive();
  send_and_run();
  for (const std::string& session : sessions) {
    EXPECT_EQ(handled[session], up_to(6));
  }
}

TEST_P(QuarantineWorld, ReleasesThroughACoroutine) {
  quarantine_a();
  world.close();
  const auto later = [this](const SessionRecord& record, AsyncSessionContext& session) {
    return handle_later(record, session);
  };
  world.processor = open_async_sessions(*world.log, world.clock, world.options, later).value();
  redrive();
  send("a");
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(5));
  expect_complete("a");
}

TEST_P(QuarantineWorld, AGapTimeoutQuarantinesTheHeldRecordThatIsStuck) {
  world.options.lanes.gap_timeout = std::chrono::milliseconds(200);
  world.options.lanes.has_gap_guard = false;
  quarantine_a();
  failing = {{"a", 2}};
  retry_delay = std::chrono::hours(1);
  redrive();
  world.run_to_end();
  EXPECT_EQ(world.read("chat.dlq")["a"], (Texts{"1", "2", "3", "2"}));
  failing.clear();
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(4));
}

TEST_P(QuarantineWorld, KeepsTheOrderThroughRandomFailuresRedrivesAndKills) {
  Rng rng(testing::seed_of_run());
  const Texts sessions{"a", "b", "c", "d"};
  const auto ignore = [](const auto&, std::string_view) {};
  world.options.pending_bytes_max = rng.chance(1, 2) ? 2'000 : world.options.pending_bytes_max;
  open();
  for (int step = 0; step < 300 && !HasFailure(); ++step) {
    const std::string& session = sessions[rng.below(sessions.size())];
    const std::uint64_t action = rng.below(40);
    if (action < 5) {
      failing.insert({session, sent[session] + static_cast<int>(rng.below(3))});
    } else if (action < 9 && !failing.empty()) {
      failing.erase(std::next(failing.begin(), static_cast<int>(rng.below(failing.size()))));
    } else if (action < 13) {
      redrive(ignore, 1'000);
    } else if (action == 13) {
      kill();
    } else if (action == 14) {
      world.close();
      open();
    }
    send(session, static_cast<int>(rng.below(3)));
    run(static_cast<int>(rng.below(8)));
  }
  failing.clear();
  world.run_to_end();
  redrive(ignore, 1'000);
  world.run_to_end();
  EXPECT_FALSE(world.read("chat.dlq").empty());
  for (const std::string& session : sessions) {
    expect_complete(session);
  }
}

using QuarantineWithState = QuarantineWorld;
INSTANTIATE_TEST_SUITE_P(Modes, QuarantineWithState,
                         ::testing::Values(Mode{"AtLeastOnce"}, Mode{"Prefix", true}),
                         [](const auto& mode) { return mode.param.name; });

TEST_P(QuarantineWithState, AHeldRecordIsNotDroppedAfterAChangeOfThePolicy) {
  quarantine_a();
  world.close();
  world.options.lanes.retry.on_exhausted = OnExhausted::kDrop;
  open();
  failing = {{"a", 2}};
  redrive();
  world.run_to_end();
  failing.clear();
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(4));
}

TEST_P(QuarantineWithState, WarnsIfItCannotMoveToAnAddedPartition) {
  world.options.lanes.extractor_id = 1;
  world.options.extractor = [](const RecordBlock& block) {
    return std::vector<NullableBytes>(block.records.size(), ByteView("a"));
  };
  quarantine_a();
  world.close();
  ASSERT_TRUE(world.log->admin().grow_topic("chat", 3).ok());
  world.options.accepted_changes = "keep:chat";
  open();
  EXPECT_THAT(log.lines(), ::testing::Contains(::testing::Pair(
                               LogLevel::kWarn, ::testing::HasSubstr("leaves each quarantine"))));
}

TEST_P(QuarantineWithState, ARewindWithSkipsAppliedHoldsNothingTwice) {
  world.options.skips_applied = true;
  quarantine_a();
  world.close();
  const PartitionOffset start{{"chat", partition_for_key("a", 2)}, {Offset(0), kNoLeaderEpoch, ""}};
  ASSERT_TRUE(world.log->make_group("bots").value()->commit({&start, 1}).ok());
  open();
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(4));
}

// Version 0.2 wrote no ticket, so its records run as they did then.
TEST_P(QuarantineWithState, RedrivesTheDeadLettersOfAnEarlierVersion) {
  open();
  const std::unique_ptr<RecordSink> sink = world.log->make_sink({}).value();
  for (const std::string value : {"0", "1"}) {
    Headers headers;
    headers.add("__session.dlq.topic", ByteView("chat"));
    headers.add("__session.dlq.partition",
                ByteView(std::to_string(partition_for_key("a", 2).value())));
    headers.add("__session.dlq.reason", ByteView(value == "0" ? "exhausted" : "quarantined"));
    headers.add("__session.dlq.quarantine.head", ByteView("chat/0/0"));
    const RecordRef record{
        .key = ByteView("a"), .value = ByteView(value), .headers = headers.view()};
    ASSERT_TRUE(
        sink->send(sink->open_topic("chat.dlq").value().handle, PartitionId(0), {&record, 1}).ok());
  }
  ASSERT_TRUE(sink->flush().ok());
  redrive();
  world.run_to_end();
  EXPECT_EQ(handled["a"], up_to(2));
}

// On real threads: a handler hangs past the gap timeout, and a producer runs during the redrive.
TEST_P(QuarantineWithState, ReleasesASkippedRecordWhileItsProducerRuns) {
  world.options.lanes.has_threads = true;
  world.options.lanes.workers = 2;
  world.options.lanes.gap_timeout = std::chrono::milliseconds(100);
  world.options.lanes.has_gap_guard = false;
  std::atomic<bool> is_hanging{true};
  const auto handler = [&](const SessionRecord& record, SessionContext& session) {
    if (record.record.value.view() == "1") {
      is_hanging.wait(true);
    }
    return handle(record, session);
  };
  const auto run_until = [&](const std::function<bool()>& is_done) {
    const MonotonicTime deadline = system_clock().monotonic() + std::chrono::seconds(60);
    while (!is_done() && system_clock().monotonic() < deadline) {
      EXPECT_TRUE(world.processor->run_once(std::chrono::milliseconds(5)).ok());
    }
    return system_clock().monotonic() < deadline;
  };
  world.processor =
      SessionProcessor::open(*world.log, system_clock(), world.options, handler).value();
  send("a", 5);
  EXPECT_TRUE(run_until([&] { return world.committed(partition_for_key("a", 2).value()) == 5; }));
  is_hanging = false;
  is_hanging.notify_all();
  // On a loaded machine, any record may time out and need another redrive.
  EXPECT_TRUE(run_until([&] {
    redrive([](const auto&, std::string_view) {}, 1'000);
    send("a", sent["a"] < 30 ? 1 : 0);
    const Texts answers = world.read("answers")["a"];
    return !answers.empty() && answers.back() == "29:29";
  }));
  world.close();
  expect_complete("a");
}

// --- Lanes

using Message = Record<std::string, std::string>;
constexpr Topic<std::string, std::string> kChat{"chat"};
constexpr Topic<std::string, std::string> kAnswers{"answers"};

template <class LanesType>
void expect_durable_quarantine(const LanesType& lanes, const char* guarantee) {
  const testing::LogCapture quiet;
  ExactlyOnceWorld world;
  ASSERT_TRUE(world.start());
  bool is_down = true;
  const auto run_application = [&] {
    SessionProcessorOptions sessions;
    sessions.lanes.retry.on_exhausted = OnExhausted::kQuarantine;
    StreamBuilder builder;
    builder.from(kChat)
        .in_lanes(lanes, sessions,
                  [&](const Message& message, typename LanesType::Context& lane) {
                    lane.forward({.key = message.key, .value = message.value});
                    return is_down && message.value == "1" ? Outcome::dead({Errc::kIo, "down"})
                                                           : Outcome::ok();
                  })
        .to(kAnswers);
    AppOptions options;
    options.application_id = "app";
    options.state_dir = "/state";
    options.processing_guarantee = guarantee;
    options.commit_interval_ms = 10;
    options.manual_stepping = true;
    App app(std::move(builder).build(), options, *world.log,
            Environment{world.clock, world.files, world.executor});
    ASSERT_TRUE(app.start().ok());
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(app.run_once(Duration::zero()).ok());
      world.executor.run_ready();
      world.clock.advance(std::chrono::milliseconds(5));
    }
    ASSERT_TRUE(app.stop(std::chrono::seconds(60)).ok());
  };
  const auto send = [&](const char* value) {
    testing::send_to(*world.log, {"chat", partition_for_key("a", 2)}, "a", value);
  };
  for (const char* value : {"0", "1", "2"}) {
    send(value);
  }
  run_application();
  is_down = false;
  send("3");
  run_application();
  EXPECT_EQ(world.read("answers")["a"], Texts{"0"});
  send("4");
  ASSERT_TRUE(redrive_dead_letters(*world.log,
                                   {.topic = "chat.dlq", .filter = {}, .executes = true},
                                   [](const auto&, std::string_view) {})
                  .ok());
  send("5");
  run_application();
  EXPECT_EQ(world.read("answers")["a"], (Texts{"0", "1", "2", "3", "4", "5"}));
}

TEST(QuarantineInLanes, SurvivesARestartWithAndWithoutState) {
  for (const char* guarantee : {"at_least_once", "exactly_once_v2"}) {
    SCOPED_TRACE(guarantee);
    expect_durable_quarantine(Lanes<std::string, std::string>{"bot"}, guarantee);
    expect_durable_quarantine(Lanes<std::string, std::string, std::int64_t>{"bot"}, guarantee);
  }
}

}  // namespace
}  // namespace weir::quarantine_test
