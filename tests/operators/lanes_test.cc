#include "operators/plan/graph.h"

#include <weir/operators/lanes.h>
#include <weir/operators/stream_builder.h>
#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::lanes_test {
namespace {

using Text = std::string;
using Message = Record<Text, Text>;
using ::testing::HasSubstr;

inline constexpr Topic<Text, Text> kChat{"chat"};
inline constexpr Topic<Text, Text> kReplies{"replies"};
inline constexpr Topic<Text, std::int64_t> kCounts{"counts"};
inline constexpr KvStore<Text, std::int64_t> kReplyCounts{"reply-counts"};
inline constexpr Lanes<Text, Text, std::int64_t> kBot{"bot"};
inline constexpr Lanes<Text, Text> kEcho{"echo"};
using Bot = decltype(kBot)::Context;

// ---- programs that must not compile ------------------------------------------------------------

template <class S, class L, class F>
concept CanRunInLanes = requires(S stream, L lanes, F handler) { stream.in_lanes(lanes, handler); };
template <class K, class V, class State>
concept IsLanes = requires { typename Lanes<K, V, State>; };
template <class C>
concept HasState = requires(C lane) { lane.state(); };
template <class C, class R>
concept CanForward = requires(C lane, R record) { lane.forward(record); };

using Handler = Outcome (*)(const Message&, Bot&);
using OfLongs = Outcome (*)(const Record<Text, std::int64_t>&, Bot&);
using WithoutOutcome = void (*)(const Message&, Bot&);
struct ChangesItself {
  Outcome operator()(const Message&, Bot&) {
    ++calls;
    return Outcome::ok();
  }
  int calls = 0;
};
static_assert(CanRunInLanes<Stream<Text, Text>, decltype(kBot), Handler>);
static_assert(!CanRunInLanes<Stream<Text, Text>, decltype(kBot), OfLongs>, "value types differ");
static_assert(!CanRunInLanes<Stream<Text, Text>, decltype(kEcho), Handler>,
              "context of other lanes");
static_assert(!CanRunInLanes<Stream<Text, Text>, decltype(kBot), WithoutOutcome>, "no outcome");
static_assert(!CanRunInLanes<Stream<Text, Text>, decltype(kBot), ChangesItself>,
              "several threads call it at once");
static_assert(IsLanes<Text, std::optional<Text>, void>);
static_assert(HasState<Bot>);
static_assert(!HasState<decltype(kEcho)::Context>, "these lanes keep nothing");
static_assert(CanForward<Bot, Message>);
static_assert(!CanForward<Bot, Record<Text, std::int64_t>>, "value types differ");

// ---- what they do ------------------------------------------------------------------------------

// "<number>:<value>", where the number is how many of the key were good; "!" is refused twice,
// "?" for ever, "#" throws for ever.
Outcome answer(const Message& message, Bot& lane) {
  const std::uint32_t attempt = lane.attempt().attempt;
  const std::int64_t number = lane.state().value_or(0) + 1;
  lane.state() = number;
  lane.forward({.key = message.key, .value = std::to_string(number) + ":" + message.value});
  if (message.value == "#") {
    throw std::runtime_error("no answer");
  }
  if (message.value == "?" || (message.value == "!" && attempt < 3)) {
    return Outcome::retry({Errc::kTimedOut, "the model is down"});
  }
  return Outcome::ok();
}

SessionProcessorOptions quick() {
  SessionProcessorOptions options;
  options.lanes.retry.attempts_max = 3;
  return options;
}

Topology bot() {
  StreamBuilder b;
  const auto replies = b.from(kChat).in_lanes(kBot, quick(), answer);
  replies.to(kReplies);
  replies.group_by_key().count(kReplyCounts).to_stream().to(kCounts);
  return std::move(b).build();
}

std::vector<Text> values(testing::TopologyTestDriver& driver) {
  std::vector<Text> all;
  for (const auto& record : driver.read_all(kReplies)) {
    all.push_back(record.key.value() + "=" + record.value.value());
  }
  return all;
}

TEST(Lanes, KeepStateByKeyAndForwardToTheOperatorsBehind) {
  testing::TopologyTestDriver driver(bot());

  ASSERT_TRUE(driver.pipe(kChat, "a", "x", 10).ok());
  ASSERT_TRUE(driver.pipe(kChat, "b", "y", 20).ok());
  ASSERT_TRUE(driver.pipe(kChat, "a", "z", 30).ok());

  EXPECT_EQ(values(driver), (std::vector<Text>{"a=1:x", "b=1:y", "a=2:z"}));
  const auto counts = driver.read_all(kCounts);
  ASSERT_EQ(counts.size(), 3U);
  EXPECT_EQ(counts[2], (testing::TestRecord<Text, std::int64_t>{"a", 2, 30, {}}));
}

TEST(Lanes, TryAgainWithoutEffectsOfTheRefusedAttempt) {
  testing::TopologyTestDriver driver(bot());
  const Timestamp before = driver.now();

  ASSERT_TRUE(driver.pipe(kChat, "a", "!", 10).ok());

  EXPECT_EQ(values(driver), (std::vector<Text>{"a=1:!"}));
  // 50 ms, then 100 ms, with jitter of a fifth.
  EXPECT_GE(driver.now() - before, 120);
  EXPECT_LE(driver.now() - before, 180);
}

TEST(Lanes, GiveUpIntoTheDeadLetterTopicAndGoOn) {
  testing::TopologyTestDriver driver(bot());

  ASSERT_TRUE(driver.pipe(kChat, "a", "?", 10).ok());
  ASSERT_TRUE(driver.pipe(kChat, "a", "#", 11).ok());
  ASSERT_TRUE(driver.pipe(kChat, "a", "x", 12).ok());

  EXPECT_EQ(values(driver), (std::vector<Text>{"a=1:x"}));
  std::vector<Text> letters;
  while (const auto letter = driver.read_bytes("chat.dlq")) {
    letters.push_back(letter->value.value());
  }
  EXPECT_EQ(letters, (std::vector<Text>{"?", "#"}));
}

TEST(Lanes, EndTheProgramWhenAHandlerStopsIt) {
  StreamBuilder b;
  b.from(kChat).in_lanes(kEcho, [](const Message&, decltype(kEcho)::Context&) {
    return Outcome::stop({Errc::kTimedOut, "out of money"});
  });
  testing::TopologyTestDriver driver(std::move(b).build());

  const Status stopped = driver.pipe(kChat, "a", "x", 10);

  ASSERT_FALSE(stopped.ok());
  EXPECT_EQ(stopped.error().code(), Errc::kHandlerThrew);
  EXPECT_THAT(stopped.error().message(),
              HasSubstr("Outcome::stop, not by an exception: TIMED_OUT: out of money"));
}

TEST(Lanes, DropNullsAndCountThemAndLetBadBytesGoToTheDeadLetters) {
  StreamBuilder b;
  b.from(Topic<Text, std::int64_t>{"numbers"})
      .in_lanes(kEcho,
                [](const Record<Text, std::int64_t>& record, auto& lane) {
                  lane.forward({.key = record.key, .value = std::to_string(record.value)});
                  return Outcome::ok();
                })
      .to(kReplies);
  testing::TopologyTestDriver driver(std::move(b).build());

  ASSERT_TRUE(driver.pipe(Topic<Text, std::int64_t>{"numbers"}, "a", std::nullopt, 1).ok());
  ASSERT_TRUE(driver.pipe(Topic<Text, std::int64_t>{"numbers"}, std::nullopt, 1, 1).ok());
  ASSERT_TRUE(
      driver
          .pipe_bytes(
              "numbers",
              {.key = ByteView("a"), .value = ByteView("xyz"), .timestamp = 2, .headers = {}})
          .ok());
  ASSERT_TRUE(driver.pipe(Topic<Text, std::int64_t>{"numbers"}, "a", 7, 3).ok());

  EXPECT_EQ(driver.dropped(), 2U);
  EXPECT_EQ(values(driver), (std::vector<Text>{"a=7"}));
  EXPECT_EQ(driver.read_bytes("numbers.dlq")->value, "xyz");
}

// ---- what the planner makes of them ------------------------------------------------------------

TEST(Lanes, ReadTheTopicItselfAndGiveWhatFollowsAnOrderAgain) {
  EXPECT_EQ(bot().describe(), R"(Topologies:
   Sub-topology: 0
    Source: KSTREAM-SOURCE-0000000000 (topics: [chat])
      --> bot
    Lanes: bot (ordered by key alone; topic bot-repartition orders what follows)
      --> bot-repartition-sink
      <-- KSTREAM-SOURCE-0000000000
    Sink: bot-repartition-sink (topic: bot-repartition)
      <-- bot

  Sub-topology: 1
    Source: bot-repartition-source (topics: [bot-repartition])
      --> KSTREAM-AGGREGATE-0000000002, KSTREAM-SINK-0000000001
    Processor: KSTREAM-AGGREGATE-0000000002 (stores: [reply-counts])
      --> KTABLE-TOSTREAM-0000000003
      <-- bot-repartition-source
    Processor: KTABLE-TOSTREAM-0000000003 (stores: [])
      --> KSTREAM-SINK-0000000004
      <-- KSTREAM-AGGREGATE-0000000002
    Sink: KSTREAM-SINK-0000000001 (topic: replies)
      <-- bot-repartition-source
    Sink: KSTREAM-SINK-0000000004 (topic: counts)
      <-- KTABLE-TOSTREAM-0000000003

)");
}

TEST(Lanes, AreRepartitionedBehindWhatChangesTheRecords) {
  StreamBuilder b;
  b.from(kChat)
      .select_key([](const Text& value) { return value.substr(0, 1); })
      .in_lanes(kBot, answer)
      .to(kReplies);
  const Topology topology = std::move(b).build();

  EXPECT_THAT(topology.describe(),
              HasSubstr("(topics: [bot-sessions-repartition])\n      --> bot"));
  testing::TopologyTestDriver driver(topology);
  ASSERT_TRUE(driver.pipe(kChat, "1", "x1", 1).ok());
  ASSERT_TRUE(driver.pipe(kChat, "2", "x2", 2).ok());
  EXPECT_EQ(values(driver), (std::vector<Text>{"x=1:x1", "x=2:x2"}));
}

TEST(Lanes, ReadBesideOthersOfTheSameTopic) {
  StreamBuilder b;
  b.from(kChat).in_lanes(kBot, answer).to(kReplies);
  b.from(kChat).group_by_key().count(kReplyCounts).to_stream().to(kCounts);
  const Topology topology = std::move(b).build();

  EXPECT_THAT(topology.describe(), HasSubstr("Source: bot-source (topics: [chat])\n      --> bot"));
  testing::TopologyTestDriver driver(topology);
  ASSERT_TRUE(driver.pipe(kChat, "a", "x", 1).ok());
  EXPECT_EQ(values(driver), (std::vector<Text>{"a=1:x"}));
  EXPECT_EQ(driver.read_all(kCounts).size(), 1U);
}

TEST(Lanes, HaveTheirOwnSourceUpstream) {
  StreamBuilder b;
  b.from(kChat).in_lanes(kBot, answer);
  b.from(kChat).to(kReplies);
  const Topology topology = std::move(b).build();

  const internal::Plan& plan = topology.plan();
  const auto upstream =
      internal::upstream(plan, plan.sub_topologies.back().lanes.value(), internal::kAcrossTasks);
  EXPECT_EQ(plan.nodes[upstream.back()].name, "bot-source");
}

TEST(Lanes, WriteToATopicOrToNobodyWithoutAnInternalTopic) {
  StreamBuilder b;
  b.from(kChat).in_lanes(kBot, answer).to(kReplies);
  b.from(kChat).in_lanes(kEcho, [](const Message& message, auto& lane) {
    lane.forward(message);
    return Outcome::ok();
  });
  const Topology topology = std::move(b).build();

  EXPECT_EQ(topology.describe(), R"(Topologies:
   Sub-topology: 0
    Source: KSTREAM-SOURCE-0000000000 (topics: [chat])
      --> echo
    Lanes: echo (ordered by key alone)
      --> none
      <-- KSTREAM-SOURCE-0000000000

  Sub-topology: 1
    Source: bot-source (topics: [chat])
      --> bot
    Lanes: bot (ordered by key alone)
      --> KSTREAM-SINK-0000000001
      <-- bot-source
    Sink: KSTREAM-SINK-0000000001 (topic: replies)
      <-- bot

)");
  testing::TopologyTestDriver driver(topology);
  ASSERT_TRUE(driver.pipe(kChat, "a", "x", 1).ok());
  EXPECT_EQ(values(driver), (std::vector<Text>{"a=1:x"}));
}

Text mistake_of(const std::function<void(StreamBuilder&)>& build) {
  StreamBuilder b;
  build(b);
  const Topology topology = std::move(b).build();
  return topology.status().ok() ? "" : topology.status().error().message();
}

TEST(Lanes, RefuseWhatTheTopologySaysAndWhatCannotBe) {
  EXPECT_THAT(mistake_of([](StreamBuilder& b) {
                SessionProcessorOptions options;
                options.topics = {"other"};
                b.from(kChat).in_lanes(kBot, options, answer);
              }),
              HasSubstr("'bot' are given a group, topics"));
  EXPECT_THAT(mistake_of([](StreamBuilder& b) {
                SessionProcessorOptions options;
                options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
                b.from(kChat).in_lanes(kBot, options, answer);
              }),
              HasSubstr("on the application instead"));
  EXPECT_THAT(mistake_of([](StreamBuilder& b) {
                b.from(kChat).in_lanes(kBot, answer);
                b.from(Topic<Text, Text>{"more"}).in_lanes(kBot, answer);
              }),
              HasSubstr("two repartition topics are named 'bot-repartition'"));
  EXPECT_THAT(mistake_of([](StreamBuilder& b) {
                b.from(kChat).in_lanes(Lanes<Text, Text, std::int64_t>{"a bot"}, answer);
              }),
              HasSubstr("lanes name 'a bot' is not legal"));
}

}  // namespace
}  // namespace weir::lanes_test
