#include "apps/lib/main/time_cut.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/main/replay.h>
#include <weir/registry/builtin_registry.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/schemas/avro_serde.h>

#include <gmock/gmock.h>

#include <chrono>

// run_replay() on single cases.
namespace weir::test::event_time::replay_cases_test {

struct Order {
  std::string item;
  std::int64_t cents = 0;
};
BOOST_DESCRIBE_STRUCT(Order, (), (item, cents))

}  // namespace weir::test::event_time::replay_cases_test

template <>
struct weir::Serde<weir::test::event_time::replay_cases_test::Order>
    : weir::AvroSerde<weir::test::event_time::replay_cases_test::Order> {};

namespace weir::test::event_time::replay_cases_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using Text = std::string;

constexpr Topic<Text, Text> kWords{"words"};
constexpr Topic<Text, Text> kCopies{"copies"};

template <class V>
std::vector<V> values_of(const FileRun& run, Topic<Text, V> topic) {
  std::vector<V> values;
  for (const auto& record : run.read_all(topic)) {
    values.push_back(record.value.value());
  }
  return values;
}

class ReplayCases : public ::testing::Test {
 protected:
  ReplayCases() {
    EXPECT_TRUE(log_->admin().create_topic({"words", 1, {{"retention.ms", "-1"}}}).ok());
  }

  Backend& log() { return *log_; }
  static void send(RecordSink& sink, NullableBytes value, Timestamp time) {
    const RecordRef record{.key = ByteView("k"), .value = value, .timestamp = time, .headers = {}};
    EXPECT_TRUE(
        succeeds(sink.send(sink.open_topic("words").value().handle, PartitionId(0), {&record, 1})));
    EXPECT_TRUE(sink.flush().ok());
  }
  void append(ByteView value, Timestamp time) { send(*log_->make_sink({}).value(), value, time); }

 private:
  internal::TemporaryDirectory directory_;
  std::unique_ptr<log::EmbeddedLog> log_ =
      log::EmbeddedLog::open(directory_.create("weir-replay").value() + "/data",
                             {.offsets_partitions = 1, .transaction_partitions = 1})
          .value();
};

TEST_F(ReplayCases, MoveUnevenOffsetsBackToAPrefixOfTheMerge) {
  ASSERT_TRUE(log().admin().create_topic({"pair", 2, {{"retention.ms", "-1"}}}).ok());
  const std::unique_ptr<RecordSink> sink = log().make_sink({}).value();
  for (const Timestamp time : {10, 11, 20, 21, 30, 31, 40, 41}) {
    const RecordRef record{.key = {}, .value = ByteView("v"), .timestamp = time, .headers = {}};
    EXPECT_TRUE(
        succeeds(sink->send(sink->open_topic("pair").value().handle,
                            PartitionId(static_cast<std::int32_t>(time % 2)), {&record, 1})));
  }
  EXPECT_TRUE(sink->flush().ok());
  using main_program::HistoryLog;
  const auto history = HistoryLog::open(log(), {"pair"}, HistoryLog::Extent::kComplete).value();
  const auto committed = [](const TopicPartition& partition) {
    return Offset(partition.partition == PartitionId(0) ? 4 : 1);  // before the time 21
  };
  EXPECT_TRUE(succeeds(cut_merge_before(*history, committed, {.inputs = {{"pair", {}}}}, {})));
  EXPECT_EQ(history->admin().ranges()->at({"pair", PartitionId(0)}).end, Offset(2));
  EXPECT_EQ(history->admin().ranges()->at({"pair", PartitionId(1)}).end, Offset(1));
}

// Apache Kafka keeps no record of a growth, but the plans of its applications do.
TEST_F(ReplayCases, KeepAKeyInOneTaskAcrossAGrowthThatOnlyAPlanShows) {
  ASSERT_TRUE(log().admin().create_topic({"grown", 4, {{"retention.ms", "-1"}}}).ok());
  const Uuid id = log().admin().describe_topic("grown").value().id;
  ASSERT_TRUE(succeeds(internal::PlanRegistry(log()).note_input({"grown", id, 2})));
  const std::unique_ptr<RecordSink> sink = log().make_sink({}).value();
  for (int i = 0; i < 40; ++i) {
    const Text key = std::to_string(i % 20);
    const RecordRef record{
        .key = ByteView(key), .value = ByteView("v"), .timestamp = i, .headers = {}};
    EXPECT_TRUE(succeeds(sink->send(sink->open_topic("grown").value().handle,
                                    partition_for_key(key, i < 20 ? 2 : 4), {&record, 1})));
  }
  EXPECT_TRUE(sink->flush().ok());
  constexpr Topic<Text, std::int64_t> kCounts{"counts"};
  StreamBuilder builder;
  builder.from(Topic<Text, Text>{"grown"}).group_by_key().count({"counts"}).to_stream().to(kCounts);
  EXPECT_EQ(values_of(run_replay(std::move(builder).build(), log()).value(), kCounts),
            std::vector<std::int64_t>(20, 2));
}

TEST_F(ReplayCases, ShowARowThatIsDeletedAfterTheRange) {
  append("row", 1000);
  send(*log().make_sink({}).value(), {}, 1000);
  StreamBuilder builder;
  builder
      .table_from(Topic<Text, std::optional<Text>>{"words"}, KvStore<Text, Text>{"rows"},
                  [](const std::optional<Text>& row) -> Timestamp { return row ? 1000 : 9000; })
      .to_stream()
      .to(kCopies);
  const FileRun run = run_replay(std::move(builder).build(), log(), {}, {.to_time = 5000}).value();
  EXPECT_THAT(values_of(run, kCopies), ElementsAre("row"));
}

TEST_F(ReplayCases, DecodeAvroAndRegisterNoSchema) {
  constexpr Topic<Text, Order> kOrders{"words"};
  constexpr Topic<Text, Order> kLarge{"large"};
  const SerdeEnvironment serdes{open_builtin_registry(log()).value(), {}};
  SerdeContext context{.topic = "words", .headers = {}, .environment = &serdes, .cache = {}};
  for (const Order& order : {Order{"tea", 300}, Order{"pot", 4000}}) {
    Text bytes;
    ASSERT_TRUE(succeeds(Serde<Order>::write(order, bytes, context)));
    append(bytes, 1000);
  }
  StreamBuilder builder;
  builder.from(kOrders).filter([](const Order& order) { return order.cents > 1000; }).to(kLarge);
  const FileRun run =
      run_replay(std::move(builder).build(), log(), {.schema_registry = serdes.schema_registry})
          .value();
  EXPECT_THAT(values_of(run, kLarge), ElementsAre(::testing::Field(&Order::item, "pot")));
  EXPECT_THAT(serdes.schema_registry->subjects().value(), ElementsAre("words-value"));
}

TEST_F(ReplayCases, CallHandlersOnlyOnRequestAndTellThem) {
  append("a", 1000);
  append("bad", 2000);
  StreamBuilder builder;
  builder.from(kWords)
      .in_lanes(Lanes<Text, Text>{"bot"},
                [](const Record<Text, Text>& word, auto& lane) {
                  lane.forward({word.key, lane.is_replay() ? "replayed" : "live"});
                  return word.value == "bad" ? Outcome::dead({Errc::kInvalidRecord, "bad"})
                                             : Outcome::ok();
                })
      .to(kCopies);
  const Topology topology = std::move(builder).build();
  EXPECT_THAT(Text(run_replay(topology, log()).error().message()), HasSubstr("--run-lanes"));
  const FileRun run = run_replay(topology, log(), {}, {.runs_lanes = true}).value();
  EXPECT_THAT(values_of(run, kCopies), ElementsAre("replayed"));
  EXPECT_THAT(run.dead_letters,
              ElementsAre(::testing::Field(&FileRun::DeadLetter::origin, "words-0 offset 1")));
  EXPECT_EQ(log().admin().list_groups().value().size(), 0U);
}

TEST_F(ReplayCases, ReadOnlyCommittedRecordsAndNameWhatTheyLack) {
  append("removed", 1000);
  append("plain", 2000);
  const auto feed = log().make_sink({.client_id = {}, .transactional_id = "feed"}).value();
  ASSERT_TRUE(succeeds(feed->begin()));
  send(*feed, ByteView("aborted"), 3000);
  ASSERT_TRUE(feed->end(false).ok() && feed->begin().ok());
  send(*feed, ByteView("open"), 4000);
  append("behind", 5000);
  ASSERT_TRUE(succeeds(log().admin().delete_records({"words", PartitionId(0)}, Offset(1))));
  StreamBuilder builder;
  builder.from(kWords).to(kCopies);
  const testing::CapturedLog warnings;
  EXPECT_THAT(values_of(run_replay(std::move(builder).build(), log()).value(), kCopies),
              ElementsAre("plain"));
  EXPECT_THAT(warnings.text(), HasSubstr("an open transaction hides offsets 4 to 5 of words-0"));
  EXPECT_THAT(warnings.text(), HasSubstr("has removed the records of words-0 before offset 1"));
}

TEST_F(ReplayCases, SkipOnlyTheInputThatNoSelectedWindowNeeds) {
  for (Timestamp time = 0; time < 100'000; time += 1000) {
    append("a", time);
  }
  ASSERT_TRUE(succeeds(log().admin().delete_records({"words", PartitionId(0)}, Offset(5))));
  constexpr Topic<Windowed<Text>, std::int64_t> kSums{"sums"};
  int seen = 0;
  StreamBuilder builder;
  builder.from(kWords)
      .peek([&seen](const Text& /*word*/) { ++seen; })
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::seconds(10), kNoGrace))
      .count({"sums"})
      .to_stream()
      .to(kSums);
  const testing::CapturedLog warnings;
  const auto rows =
      run_replay(std::move(builder).build(), log(), {}, {.from_time = 88'000, .to_time = 95'000})
          .value()
          .read_all(kSums);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].key.value().start, 80'000);
  EXPECT_EQ(rows[0].value, 10);
  EXPECT_EQ(seen, 22);
  EXPECT_THAT(warnings.text(), Not(HasSubstr("removed")));
}

TEST_F(ReplayCases, ShowATableAsOfTheEndAndSayWhatArrivedAfterIt) {
  for (const Timestamp time : {1000, 2000, 9000, 3000, 10'000}) {
    append(std::to_string(time), time);
  }
  constexpr Topic<Text, std::int64_t> kTotals{"totals"};
  StreamBuilder builder;
  const auto words = builder.from(kWords);
  words.to(kCopies);
  words.group_by_key().count({"totals"}).to_stream().to(kTotals);
  const testing::CapturedLog warnings;
  const FileRun run = run_replay(std::move(builder).build(), log(), {}, {.to_time = 5000}).value();
  EXPECT_THAT(values_of(run, kTotals), ElementsAre(2));
  EXPECT_THAT(values_of(run, kCopies), ElementsAre("1000", "2000", "3000"));
  EXPECT_THAT(warnings.text(), HasSubstr("lack 1 record with an earlier time"));
}

TEST_F(ReplayCases, CollectTheTopicsThatRecordsChoose) {
  append("red", 1000);
  append("blue", 2000);
  StreamBuilder builder;
  builder.from(kWords).to([](const Text& word) { return word; });
  const FileRun run = run_replay(std::move(builder).build(), log()).value();
  EXPECT_EQ(run.outputs.size(), 2U);
  EXPECT_THAT(values_of(run, Topic<Text, Text>{"blue"}), ElementsAre("blue"));
  EXPECT_FALSE(log().admin().describe_topic("blue").ok());
}

}  // namespace
}  // namespace weir::test::event_time::replay_cases_test
