#include "tests/operators/session/exactly_once_fixture.h"

#include <weir/operators/dead_letters.h>

#include <gmock/gmock.h>

#include <set>

namespace weir::group_redrive_test {
namespace {

using ::testing::ElementsAre;
using testing::ExactlyOnceWorld;
using ::testing::HasSubstr;
using Texts = std::vector<std::string>;

struct Mode {
  const char* name = "";
  ProcessingGuarantee guarantee = ProcessingGuarantee::kExactlyOnceV2;
  SessionTransaction transaction = SessionTransaction::kBulk;
};

// The handler appends each value to its session's text.
class GroupRedrive : public ::testing::TestWithParam<Mode> {
 public:
  void SetUp() override {
    world.options.processing_guarantee = GetParam().guarantee;
    world.options.transaction = GetParam().transaction;
    world.options.lanes.retry.attempts_max = 10'000;
    world.options.lanes.retry.backoff_max = std::chrono::milliseconds(100);
    ASSERT_TRUE(world.start());
  }
  void TearDown() override { world.processor.reset(); }

  Outcome handle(const SessionRecord& record, SessionContext& session) {
    std::string value(record.record.value.view());
    if (refused.contains(value)) {
      return Outcome::dead({Errc::kIo, "refused"});
    }
    if (stuck.contains(value)) {
      return Outcome::retry({Errc::kIo, "down"});
    }
    session.take_waiting(session.waiting().size());
    for (const RecordView* next : session.waiting()) {
      value += next->value.view();
    }
    handled.push_back(value);
    place = record.partition.to_string() + "@" + std::to_string(record.record.offset.value());
    return to_outcome(
        session.put_as("text", session.get_as<std::string>("text").value().value_or("") + value));
  }
  void open(const std::string& group = "bots") {
    if (world.processor != nullptr) {
      world.close();
    }
    world.options.group = group;
    world.processor =
        SessionProcessor::open(*world.stepped, world.clock, world.options,
                               [this](const SessionRecord& record, SessionContext& session) {
                                 return handle(record, session);
                               })
            .value();
  }
  void send(const std::string& session, const Texts& values) const {
    for (const std::string& value : values) {
      testing::send_to(*world.log, {"chat", PartitionId(0)}, session, value);
    }
  }
  void run(int rounds = 100) {
    const Status ran = world.run(rounds);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  void lose_b() {
    refused = {"b"};
    open();
    send("ann", {"a", "b", "c"});
    run();
    refused.clear();
    handled.clear();
  }
  RedriveResult redrive(RedriveOptions options = {}) {
    options.topic = "chat.dlq";
    options.executes = true;
    options.on_warning = [this](const std::string& warning) { notes.push_back(warning); };
    return redrive_dead_letters(*world.log, options,
                                [this](const auto&, std::string_view held) {
                                  if (!held.empty()) {
                                    notes.emplace_back(held);
                                  }
                                })
        .value();
  }
  std::string text(const std::string& session = "ann") const {
    return world.processor->query_value(session, "text").value().value_or("");
  }
  void write_letter_of_0_5(const std::string& group) const {
    Headers headers;
    headers.add("__session.dlq.topic", ByteView("chat"));
    headers.add("__session.dlq.partition", ByteView("0"));
    headers.add("__session.dlq.group", ByteView(group));
    const RecordRef record{
        .key = ByteView("ann"), .value = ByteView("x"), .headers = headers.view()};
    const auto sink = world.log->make_sink({}).value();
    ASSERT_TRUE(
        sink->send(sink->open_topic("chat.dlq")->handle, PartitionId(0), {&record, 1}).ok());
    ASSERT_TRUE(sink->flush().ok());
  }

  testing::LogCapture log;
  ExactlyOnceWorld world;
  std::set<std::string> refused;
  std::set<std::string> stuck;
  Texts handled;
  Texts notes;
  std::string place;
};

INSTANTIATE_TEST_SUITE_P(Modes, GroupRedrive,
                         ::testing::Values(Mode{"AtLeastOnce", ProcessingGuarantee::kAtLeastOnce},
                                           Mode{"Bulk"},
                                           Mode{"Prefix", ProcessingGuarantee::kExactlyOnceV2,
                                                SessionTransaction::kPrefix}),
                         [](const auto& mode) { return mode.param.name; });

TEST_P(GroupRedrive, LeavesTheInputAsItWasForOtherGroups) {
  lose_b();
  EXPECT_EQ(redrive().destinations.at(0).topic, "bots-chat-redrive");
  run();
  EXPECT_EQ(text(), "acb");
  EXPECT_EQ(place, "chat-0@1");
  EXPECT_EQ(notes, Texts());
  EXPECT_EQ(world.read("chat")["ann"], (Texts{"a", "b", "c"}));
  open("replay");
  run();
  EXPECT_EQ(text(), "abc");
}

TEST_P(GroupRedrive, ABatchDoesNotOvertakeIt) {
  lose_b();
  world.options.lanes.batch_records_max = 8;
  stuck = {"d"};
  open();
  send("ann", {"d"});
  redrive();
  run();
  send("ann", {"e", "f"});
  run();
  stuck.clear();
  run(200);
  EXPECT_THAT(handled, ElementsAre("d", "b", "ef"));
  EXPECT_EQ(text(), "acdbef");
}

TEST_P(GroupRedrive, IsRefusedIfAnotherGroupWouldReadItsTopic) {
  ASSERT_TRUE(world.log->admin().create_topic({"eu-chat", 1, {}}).ok());
  const PartitionOffset commit{{"eu-chat", PartitionId(0)}, {Offset(0), kNoLeaderEpoch, ""}};
  ASSERT_TRUE(world.log->make_group("bots").value()->commit({&commit, 1}).ok());
  refused = {"b"};
  open("bots-eu");
  send("ann", {"b"});
  run();
  RedriveOptions options;
  options.topic = "chat.dlq";
  options.executes = true;
  const auto sent = redrive_dead_letters(*world.log, options, [](const auto&, std::string_view) {});
  ASSERT_FALSE(sent.ok());
  EXPECT_THAT(sent.error().message(), HasSubstr("of group bots for its input eu-chat"));
}

TEST_P(GroupRedrive, IsNotRepeatedWhenTheGroupStartsOver) {
  lose_b();
  redrive();
  run();
  world.close();
  ASSERT_TRUE(world.log->admin().delete_group("bots").ok());
  ASSERT_TRUE(world.log->admin().delete_topic("bots-chat-session-changelog").ok());
  open();
  run();
  EXPECT_EQ(text(), "abc");
}

TEST_P(GroupRedrive, CopiesToTheSourceOnRequest) {
  lose_b();
  redrive({.topic = {}, .filter = {}, .target = RedriveTarget::kSource});
  run();
  EXPECT_EQ(text(), "acb");
  EXPECT_EQ(world.read("chat")["ann"], (Texts{"a", "b", "c", "b"}));
}

TEST_P(GroupRedrive, SeparatesGroupsThatShareADeadLetterTopic) {
  lose_b();
  refused = {"a"};
  open("audit");
  run();
  refused.clear();
  EXPECT_EQ(redrive({.topic = {}, .filter = {{}, {}, "bots"}}).redriven, 1U);
  run();
  EXPECT_EQ(text(), "bc");
  EXPECT_EQ(redrive().redriven, 1U);
  run();
  EXPECT_EQ(text(), "bca");
  open("bots");
  run();
  EXPECT_EQ(text(), "acb");
}

TEST_P(GroupRedrive, TakesItsTurnAndDelaysNoOtherSession) {
  lose_b();
  stuck = {"d"};
  send("ann", {"d"});
  run();
  redrive();
  send("ann", {"e"});
  send("bob", {"1"});
  run();
  EXPECT_EQ(handled, Texts{"1"});
  stuck = {"b"};
  run();
  send("bob", {"2"});
  run();
  EXPECT_EQ(handled, (Texts{"1", "d", "2"}));
  stuck.clear();
  run();
  EXPECT_EQ(text(), "acdbe");
}

TEST_P(GroupRedrive, WaitsForAnotherSessionOnlyWithPrefixTransactions) {
  lose_b();
  stuck = {"1"};
  send("bob", {"1"});
  send("ann", {"d"});
  run();
  redrive();
  run();
  EXPECT_EQ(handled.back(), GetParam().transaction == SessionTransaction::kPrefix ? "d" : "b");
  stuck.clear();
  run();
  EXPECT_EQ(text(), "acdb");
}

TEST_P(GroupRedrive, KeepsItsPlaceAmongSpilledRecords) {
  SessionOptions& lanes = world.options.lanes;
  lanes.hot = HotSession::kSpill;
  lanes.lane_records_max = lanes.backoff_records_max = 4;
  lanes.stash_records_high = 8;
  lanes.stash_records_low = 2;
  refused = {"b"};
  stuck = {"c"};
  open();
  send("ann", Texts(50, "b"));
  run(300);
  send("ann", Texts(50, "c"));
  run();
  refused.clear();
  EXPECT_EQ(redrive().redriven, 50U);
  send("ann", Texts(50, "d"));
  send("bob", {"1"});
  run();
  EXPECT_EQ(handled, Texts{"1"});
  stuck.clear();
  run(600);
  EXPECT_EQ(text(), std::string(50, 'c') + std::string(50, 'b') + std::string(50, 'd'));
}

TEST_P(GroupRedrive, IsAppliedOnceWhereverThePowerFails) {
  open();
  for (int step = 0; step < 24 && !HasFailure(); ++step) {
    const std::string session = std::to_string(step);
    refused = {"b"};
    send(session, {"a", "b"});
    world.run_to_end();
    refused.clear();
    send(session, {"c"});
    redrive();
    send(session, {"d"});
    run(step);
    world.crash(ExactlyOnceWorld::Crash::kPowerCut);
    ASSERT_TRUE(world.start());
    open();
    world.run_to_end();
    EXPECT_THAT(text(session), ::testing::AnyOf("acbd", "acdb")) << step;
  }
}

TEST_P(GroupRedrive, DoesNotRepeatARecordThatSucceededAfterACrash) {
  open();
  for (int step = 0; step < 12 && !HasFailure(); ++step) {
    const std::string session = std::to_string(step);
    refused = {"a"};
    send(session, {"a"});
    run(step);
    world.crash(ExactlyOnceWorld::Crash::kPowerCut);
    ASSERT_TRUE(world.start());
    refused.clear();
    open();
    world.run_to_end();
    redrive();
    run();
    EXPECT_EQ(text(session), "a") << step;
  }
}

TEST_P(GroupRedrive, SendsARecordWithoutAVersionToItsGroup) {
  lose_b();
  write_letter_of_0_5("bots");
  EXPECT_EQ(redrive().redriven, 2U);
  EXPECT_THAT(notes, ::testing::IsEmpty());
  run();
  EXPECT_THAT(handled, ::testing::UnorderedElementsAre("b", "x"));
}

TEST_P(GroupRedrive, HoldsBackWhatNobodyWouldRead) {
  lose_b();
  write_letter_of_0_5("gone");
  write_letter_of_0_5("a b");
  EXPECT_EQ(redrive().redriven, 1U);
  EXPECT_THAT(notes, ElementsAre(HasSubstr("nobody would read it"), HasSubstr("not valid")));
}

TEST_P(GroupRedrive, WarnsBeforeItCopiesARecordOfNoGroup) {
  open();
  write_letter_of_0_5("");
  EXPECT_EQ(redrive().destinations.at(0).topic, "chat");
  EXPECT_THAT(notes, ElementsAre(HasSubstr("other consumers")));
}

}  // namespace
}  // namespace weir::group_redrive_test
