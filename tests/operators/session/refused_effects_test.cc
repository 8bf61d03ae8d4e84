// Outputs, dead letters and state that their topics do not take as they are: no record may stop the
// others, and none is lost.
#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/operators/session/session_world.h"

#include <weir/runtime/compression.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace weir::refused_effects_test {
namespace {

using Values = std::vector<std::string>;

const TopicPartition kChat{"chat", PartitionId(0)};
const std::string kChangelog = "bots-chat-session-changelog";
constexpr std::int64_t kHour = 3'600'000;

// More than a topic of 4,000 takes, also compressed.
std::string make_large() {
  std::mt19937_64 random(7);
  std::string bytes(5'000, '\0');
  std::generate(bytes.begin(), bytes.end(), [&] { return static_cast<char>(random()); });
  return bytes;
}

// With topics that keep batches as they come, and with such as have a codec.
class RefusedEffects
    : public testing::ExactlyOnceTest,
      public ::testing::WithParamInterface<std::tuple<ProcessingGuarantee, Codec>> {
 protected:
  void SetUp() override {
    world.options.processing_guarantee = std::get<0>(GetParam());
    ASSERT_TRUE(world.start());
    alter("answers", with_codec({}));
  }
  static TopicConfig with_codec(TopicConfig config) {
    if (const Codec codec = std::get<1>(GetParam()); codec != Codec::kNone) {
      config.emplace("compression.type", codec_name(codec));
    }
    return config;
  }
  // With what it takes, before the processor makes one that takes more.
  void make(const std::string& topic, TopicConfig config) {
    const auto made = world.log->admin().create_topic(
        {topic, testing::ExactlyOnceWorld::kPartitions, with_codec(std::move(config))});
    ASSERT_TRUE(made.ok()) << made.error().to_string();
  }
  void alter(const std::string& topic, const TopicConfig& config) {
    ASSERT_TRUE(world.log->admin().alter_topic(topic, config, {}).ok());
  }
  void send(const std::string& value, Timestamp timestamp = kNoTimestamp) {
    testing::send_to(*world.log, kChat, "s", value, timestamp);
  }
};

INSTANTIATE_TEST_SUITE_P(Guarantees, RefusedEffects,
                         ::testing::Combine(::testing::Values(ProcessingGuarantee::kAtLeastOnce,
                                                              ProcessingGuarantee::kExactlyOnceV2),
                                            ::testing::Values(Codec::kNone, Codec::kLz4)));

// Of an output, of its dead letter, and of state: the input takes times that their topics do not.
TEST_P(RefusedEffects, TimestampsOfTheFutureStopNothing) {
  alter("chat", {{"message.timestamp.after.max.ms", std::to_string(24 * kHour)}});
  open([&](const SessionRecord& record, SessionContext& session) {
    if (record.record.value.view() == "too late") {
      return echo(record, session);
    }
    EXPECT_TRUE(session.put("last", record.record.value).ok());
    EXPECT_TRUE(session
                    .emit(0, {.key = record.session,
                              .value = record.record.value,
                              .timestamp = world.clock.now(),
                              .headers = {}})
                    .ok());
    return Outcome::ok();
  });
  const Timestamp later = world.clock.now() + 2 * kHour;
  send("too late", later);
  send("in time", later);
  run_until_committed(0, 2);
  EXPECT_EQ(world.read("answers")["s"], Values{"in time"});
  EXPECT_EQ(world.read("chat.dlq")["s"], Values{"too late"});
}

// One reason hid the other: the letter was tried again for ever, and its session with it.
TEST_P(RefusedEffects, ALetterThatIsTooLargeAndTooOldIsWrittenWithoutEither) {
  make("chat.dlq", {{"max.message.bytes", "4000"}, {"message.timestamp.before.max.ms", "1000"}});
  open([](const SessionRecord& record, SessionContext& session) {
    return record.record.value.size() > 100 ? Outcome::dead(testing::broken())
                                            : echo(record, session);
  });
  send(make_large(), world.clock.now() - kHour);
  send("next");
  run_until_committed(0, 2);
  EXPECT_EQ(world.read("chat.dlq")["s"], Values{"(null)"});
  EXPECT_EQ(world.read("answers")["s"], Values{"next"});
}

// They were sound when their handler ended; the processor ended when they were written, and each
// one after it.
TEST_P(RefusedEffects, WhatBecomesTooOldBeforeItsCommitCounts) {
  const std::string setting = "message.timestamp.before.max.ms";
  alter("answers", {{setting, "100"}});
  make("chat.dlq", {{setting, "100"}});
  make(kChangelog, {{setting, "100"}, {"cleanup.policy", "compact"}});
  world.options.lanes.commit_interval = std::chrono::seconds(10);
  open([](const SessionRecord& record, SessionContext& session) {
    return record.record.value.view() == "dead" ? Outcome::dead(testing::broken())
                                                : echo(record, session);
  });
  for (int i = 0; i < 100 && world.processor->positions().empty(); ++i) {
    ASSERT_TRUE(world.run(1).ok());
  }
  send("a", world.clock.now());
  send("dead", world.clock.now());
  send("b", world.clock.now());
  ASSERT_TRUE(world.run(10).ok());
  ASSERT_EQ(world.committed(0), 0);
  world.clock.advance(std::chrono::seconds(20));
  run_until_committed(0, 3);
  EXPECT_EQ(world.read("answers")["s"], (Values{"a", "b"}));
  EXPECT_EQ(world.read("chat.dlq")["s"], Values{"dead"});
  ASSERT_EQ(world.read(kChangelog).size(), 1U);
  EXPECT_EQ(world.read(kChangelog).begin()->second, Values{"b"});
}

// A changelog that was there before, with the defaults of any topic: the processor ended, and each
// one after it.
TEST_P(RefusedEffects, StateThatItsChangelogRefusesIsADeadLetter) {
  alter("chat", {{"message.timestamp.after.max.ms", std::to_string(24 * kHour)}});
  make(kChangelog, {{"cleanup.policy", "compact"}, {"max.message.bytes", "4000"}});
  open([](const SessionRecord& record, SessionContext& session) {
    EXPECT_TRUE(session.put("last", record.record.value).ok());
    return Outcome::ok();
  });
  const std::string large = make_large();
  send("too late", world.clock.now() + 2 * kHour);
  send(large);
  send("in time");
  run_until_committed(0, 3);
  EXPECT_EQ(world.read("chat.dlq")["s"], (Values{"too late", large}));
}

// A value that its handler had replaced made a dead letter.
TEST_P(RefusedEffects, StateIsJudgedByItsLastValue) {
  make(kChangelog, {{"cleanup.policy", "compact"}, {"max.message.bytes", "4000"}});
  const std::string large = make_large();
  open([&](const SessionRecord& record, SessionContext& session) {
    const bool ends_large = record.record.value.view() == "ends large";
    EXPECT_TRUE(session.put("last", ByteView(ends_large ? "small" : large)).ok());
    EXPECT_TRUE(session.put("last", ByteView(ends_large ? large : "small")).ok());
    return Outcome::ok();
  });
  send("ends small");
  send("ends large");
  run_until_committed(0, 2);
  ASSERT_EQ(world.read(kChangelog).size(), 1U);
  EXPECT_EQ(world.read(kChangelog).begin()->second, Values{"small"});
  EXPECT_EQ(world.read("chat.dlq")["s"], Values{"ends large"});
}

// The first of its outputs stayed.
TEST_P(RefusedEffects, ADeadLetterHasNoOutputs) {
  alter("answers", {{"max.message.bytes", "4000"}});
  open([&](const SessionRecord& record, SessionContext& session) {
    const bool is_large = record.record.value.view() == "too large";
    const std::string second = is_large ? make_large() : "second";
    const Timestamp time = record.record.value.view() == "too late" ? world.clock.now() + 2 * kHour
                                                                    : world.clock.now();
    EXPECT_TRUE(echo(record, session).kind == Outcome::Kind::kOk);
    EXPECT_TRUE(session
                    .emit(0, {.key = record.session,
                              .value = ByteView(second),
                              .timestamp = time,
                              .headers = {}})
                    .ok());
    return Outcome::ok();
  });
  for (const char* value : {"too large", "too late", "good"}) {
    send(value);
  }
  run_until_committed(0, 3);
  EXPECT_EQ(world.read("answers")["s"], (Values{"good", "second"}));
  EXPECT_EQ(world.read("chat.dlq")["s"], (Values{"too large", "too late"}));
}

}  // namespace
}  // namespace weir::refused_effects_test
