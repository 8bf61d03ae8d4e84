#include "operators/session/value_types.h"
#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/operators/session/session_world.h"

#include <weir/operators/lanes.h>
#include <weir/state/decimal.h>
#include <weir/state/json_serde.h>

#include <gmock/gmock.h>

namespace weir::session_types_test {

struct Narrow {
  std::int32_t count = 0;
};
WEIR_JSON(Narrow, count)
struct Wide {
  std::int64_t count = 0;
};
WEIR_JSON(Wide, count)

namespace {

using ::testing::HasSubstr;
using Text = std::string;

template <int Scale>
SessionHandler sum() {
  return typed_session_handler<Text, Text, Text, Text, Decimal<Scale>>(
      [](const Record<Text, Text>& cost, auto& lane) {
        lane.state() =
            lane.state().value_or(Decimal<Scale>()) + Decimal<Scale>::parse(cost.value).value();
        return to_outcome(lane.session().put_as("last", cost.value));
      });
}

// The record names the value. The handler ignores errors.
template <class... T>
Outcome put(const SessionRecord& record, SessionContext& session) {
  (session.put_as(record.record.value.view(), T{}).ignore("the processor must notice"), ...);
  return Outcome::ok();
}

Decimal<4> widen(const Decimal<2>& old) {
  return Decimal<4>::parse(old.to_string()).value();
}

class SessionValueTypes : public testing::ExactlyOnceTest {
 protected:
  void SetUp() override {
    world.options.state_dir = "/state";
    world.options.files = &world.files;
    ASSERT_TRUE(world.start());
  }
  void send(const Text& session, const Text& value) {
    testing::send_to(*world.stepped, {"chat", PartitionId(0)}, session, value);
  }
  // Replaces the processor, and returns the error of the new one.
  Text run(SessionHandler handler) {
    if (world.processor != nullptr) {
      world.processor->close(SessionEngine::Close::kDrainRunning, std::chrono::seconds(30))
          .ignore("it may have failed");
      world.processor.reset();
    }
    auto opened =
        SessionProcessor::open(*world.stepped, world.clock, world.options, std::move(handler));
    if (!opened.ok()) {
      return opened.error().message();
    }
    world.processor = std::move(opened).value();
    const Status ran = world.run(60);
    return ran.ok() ? "" : ran.error().message();
  }
  template <int Scale>
  Text total(const Text& session) {
    const auto found = world.processor->query_value_as<Decimal<Scale>>(session, "state");
    return found.ok() ? found->value().to_string() : found.error().message();
  }
  void store_cents() {
    send("ann", "19.99");
    send("bob", "1");
    ASSERT_EQ(run(sum<2>()), "");
  }
};

TEST_F(SessionValueTypes, RefuseAnotherScaleEvenForANewSession) {
  store_cents();
  EXPECT_THAT(total<4>("ann"), HasSubstr("changed from"));
  send("eve", "2");
  send("ann", "0.01");
  EXPECT_THAT(run(sum<4>()), HasSubstr(R"(value "state" in bots-chat-session-changelog changed)"));
  ASSERT_EQ(run(sum<2>()), "");
  EXPECT_EQ(total<2>("ann"), "20.00");
  EXPECT_EQ(total<2>("eve"), "2.00");
}

TEST_F(SessionValueTypes, ConvertOnlyTheNamedValueAndOnlyOnce) {
  store_cents();
  world.options.upgrades = {session_upgrade<Decimal<2>, Decimal<4>>("state", widen)};
  for (const char* expected : {"19.9901", "19.9902"}) {
    send("ann", "0.0001");
    ASSERT_EQ(run(sum<4>()), "");
    EXPECT_EQ(total<4>("ann"), expected);
    EXPECT_EQ(total<4>("bob"), "1.0000");
    EXPECT_EQ(world.processor->query_value("bob", "last").value(), "1");
  }
}

TEST_F(SessionValueTypes, ResumeAnInterruptedUpgrade) {
  store_cents();
  int calls = 0;
  const auto upgrade = session_upgrade<Decimal<2>, Decimal<4>>(
      "state", [&calls](const Decimal<2>& old) -> Result<Decimal<4>> {
        if (++calls == 4) {  // after both checks and one conversion
          return Error(Errc::kIo, "power cut");
        }
        return widen(old);
      });
  world.options.upgrades = {upgrade};
  EXPECT_THAT(run(sum<4>()), HasSubstr("power cut"));
  world.options.upgrades.clear();
  EXPECT_THAT(run(sum<2>()), HasSubstr("was interrupted"));
  world.options.upgrades = {upgrade};
  ASSERT_EQ(run(sum<4>()), "");
  EXPECT_EQ(total<4>("ann"), "19.9900");
  EXPECT_EQ(total<4>("bob"), "1.0000");
}

TEST_F(SessionValueTypes, AreNotUpgradedUnderARunningProcessor) {
  store_cents();
  const std::unique_ptr<SessionProcessor> old = std::move(world.processor);
  world.options.upgrades = {session_upgrade<Decimal<2>, Decimal<4>>("state", widen)};
  EXPECT_THAT(run(sum<4>()), HasSubstr("stop every processor"));
}

TEST_F(SessionValueTypes, ContinueStateWithoutRecordedTypes) {
  store_cents();
  world.close();
  ASSERT_TRUE(world.stepped->admin().delete_topic("__weir_plans").ok());
  world.options.upgrades = {session_upgrade<Decimal<2>, Decimal<4>>("state", widen)};
  EXPECT_THAT(run(sum<4>()), HasSubstr("has no recorded type"));
  world.options.upgrades.clear();
  send("ann", "0.01");
  ASSERT_EQ(run(sum<2>()), "");
  EXPECT_EQ(total<2>("ann"), "20.00");
}

TEST_F(SessionValueTypes, EndWithTheirChangelog) {
  store_cents();
  world.close();
  ASSERT_TRUE(world.stepped->admin().delete_topic("bots-chat-session-changelog").ok());
  send("ann", "0.0001");
  ASSERT_EQ(run(sum<4>()), "");
  EXPECT_EQ(total<4>("ann"), "0.0001");
}

TEST_F(SessionValueTypes, WidenButNarrowOnlyOnRequest) {
  send("ann", "n");
  EXPECT_EQ(run(put<Narrow>), "");
  send("ann", "n");
  EXPECT_EQ(run(put<Wide>), "");
  send("ann", "n");
  EXPECT_THAT(run(put<Narrow>), HasSubstr("keep:n"));
  world.options.accepted_changes = "keep:n";
  EXPECT_EQ(run(put<Narrow>), "");
}

TEST_F(SessionValueTypes, AllowOneProgramManyNamesAndTypes) {
  for (int i = 0; i < 100; ++i) {
    send("ann", std::to_string(i));
  }
  EXPECT_EQ(run(put<double, Text>), "");
  EXPECT_THAT(quiet.lines(), ::testing::Contains(::testing::Pair(LogLevel::kWarn,
                                                                 HasSubstr("more than 64 names"))));
  send("ann", "0");
  EXPECT_EQ(run(put<Bytes, Text, double>), "");
}

TEST(ValueTypes, HaveTheDocumentedBytes) {
  const Text bytes("\016c\0\0\0\0\0\0\0\7long", 14);
  const internal::ValueTypes types = internal::decode_value_types(bytes).value();
  EXPECT_THAT(types.at(7).current, ::testing::ElementsAre("long"));
  EXPECT_EQ(internal::encode_value_types(types), bytes);
  EXPECT_FALSE(internal::decode_value_types("\002c").ok());
}

TEST(SessionsOfTwoTopics, AreReportedAsSeparate) {
  testing::LogCapture log;
  testing::SessionWorld world;
  ASSERT_TRUE(world.backend.admin().create_topic({"tools", 2, {}}).ok());
  world.options.topics = {"chat", "tools"};
  world.open(testing::append);
  EXPECT_THAT(log.lines(),
              ::testing::Contains(::testing::Pair(
                  LogLevel::kWarn, HasSubstr("in_lanes() group=bots topics=chat,tools"))));
}

}  // namespace
}  // namespace weir::session_types_test
