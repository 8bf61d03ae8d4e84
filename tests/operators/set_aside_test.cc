#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/columns.h>
#include <weir/operators/dead_letters.h>
#include <weir/operators/lanes.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

// With default settings, a record that an operator cannot use goes to the dead-letter topic.
namespace weir::test::set_aside_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::succeeds;
using std::chrono_literals::operator""min;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using Text = std::string;
using Lines = std::vector<Text>;

constexpr const char* kLetters = "a-records.dlq";
constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOther{"other"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr KvStore<Text, Text> kRows{"rows"};
constexpr WindowStore<Text, std::int64_t> kWindows{"windows"};

struct Stats {
  std::int64_t records = 0;
};
WEIR_JSON(Stats, records)

Text concatenate(const Text& left, const Text& right) {
  return left + right;
}

Text doubled(const Text& value) {
  return value + value;
}

TimeWindows minutes() {
  return TimeWindows::tumbling(1min, Grace{10s});
}

class SetAside : public ::testing::Test {
 protected:
  SetAside() {
    for (const char* topic : {"in", "other", "out"}) {
      world_.create(topic, 1);
    }
  }

  void start() {
    if (!topology_.has_value()) {
      topology_ = std::move(builder_).build();
    }
    app_.reset();
    app_ = world_.make_app(*topology_, options_);
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void write(const char* key, const char* value, std::chrono::milliseconds time,
             const Text& topic = "in") const {
    const auto bytes = [](const char* text) {
      return text == nullptr ? NullableBytes() : NullableBytes(ByteView(text));
    };
    const auto sink = world_.backend->make_sink({}).value();
    const RecordRef record{
        .key = bytes(key), .value = bytes(value), .timestamp = time.count(), .headers = {}};
    EXPECT_TRUE(
        succeeds(sink->send(sink->open_topic(topic)->handle, PartitionId(0), {&record, 1})));
    EXPECT_TRUE(succeeds(sink->flush().status()));
  }
  void send(const char* key, const char* value, std::chrono::milliseconds time,
            const Text& topic = "in") {
    write(key, value, time, topic);
    ASSERT_TRUE(succeeds(drain(world_, *app_)));
  }

  bool has_letter_topic() const { return world_.backend->admin().describe_topic(kLetters).ok(); }
  // "REASON KEY=VALUE@TIME"
  Lines letters() const {
    Lines lines;
    const auto take = [&](const StoredDeadLetter& letter) -> Status {
      const RecordView& record = letter.record;
      lines.push_back(fmt::format("{} {}={}@{}", letter.reason,
                                  record.key.to_owned().value_or("null"),
                                  record.value.to_owned().value_or("null"),
                                  record.headers.last("__weir.dlq.timestamp")->view()));
      return {};
    };
    if (has_letter_topic()) {
      EXPECT_TRUE(succeeds(read_dead_letters(*world_.backend, kLetters, {}, take)));
    }
    return lines;
  }
  Text setting_of_letters(const Text& name) const {
    return world_.backend->admin().describe_topic(kLetters).value().config[name];
  }
  std::optional<Text> row(const Text& key) const { return app_->store(kRows).get(key).value(); }

  testing::CapturedLog log_;
  EmbeddedLogWorld world_;
  AppOptions options_ = world_.options("a");
  StreamBuilder builder_;
  std::optional<Topology> topology_;
  std::unique_ptr<App> app_;
};

TEST_F(SetAside, TakesALateRecordAndCreatesItsTopicThen) {
  builder_.from(kIn).group_by_key().windowed_by(minutes()).count(kWindows);
  start();
  send("ann", "1", 0s);
  send("ann", "2", 2min);
  EXPECT_FALSE(has_letter_topic());
  send("ann", "4", 30s);
  EXPECT_THAT(letters(), ElementsAre("late ann=4@30000"));
  EXPECT_THAT(log_.text(), HasSubstr("all are set aside in topic a-records.dlq"));
  EXPECT_EQ(setting_of_letters("retention.ms"), "2592000000");
  EXPECT_EQ(setting_of_letters("message.timestamp.type"), "LogAppendTime");
  start();
  send("ann", "8", 40s);
  EXPECT_THAT(letters(), ElementsAre("late ann=4@30000", "late ann=8@40000"));
}

TEST_F(SetAside, KeepsRecordsAsLongAndAsLargeAsTheInputDoes) {
  const TopicConfig config{{"retention.ms", "-1"}, {"max.message.bytes", "10000000"}};
  ASSERT_TRUE(world_.backend->admin().create_topic({"archive", 1, config}).ok());
  builder_.from(Topic<Text, Text>{"archive"}).group_by_key().count("counts");
  start();
  const Text large(9'000'000, 'x');
  send(nullptr, large.c_str(), 0s, "archive");
  EXPECT_EQ(setting_of_letters("retention.ms"), "-1");
  EXPECT_TRUE(letters() == Lines{"null_key null=" + large + "@0"});
}

TEST_F(SetAside, KeepsTheValueBehindARepartitionWhoseReaderOnlyCounts) {
  builder_.from(kIn)
      .group_by([](const Text& value) { return value.substr(0, 1); })
      .windowed_by(minutes())
      .count(kWindows);
  start();
  send("x", "ann", 2min);
  send("y", "amy", 30s);
  EXPECT_THAT(letters(), ElementsAre("late a=amy@30000"));
}

TEST_F(SetAside, TakesARecordOnceHoweverManyWindowsAndBranchesMissIt) {
  const auto hopping = TimeWindows::hopping(1min, 10s, kNoGrace);
  const auto grouped = builder_.from(kIn).group_by_key();
  grouped.windowed_by(hopping).count(kWindows);
  grouped.windowed_by(minutes()).count("others");
  start();
  send("ann", "1", 5min);
  write("ann", "2", 1min);
  send("ann", "2", 1min);
  EXPECT_THAT(letters(), ElementsAre("late ann=2@60000", "late ann=2@60000"));
}

TEST_F(SetAside, LeavesToLateToTheRecordsThatMissAllWindows) {
  builder_.from(kIn)
      .group_by_key()
      .windowed_by(TimeWindows::hopping(1min, 10s, kNoGrace))
      .late_to(kOut)
      .count(kWindows);
  start();
  send("ann", "1", 5min);
  send("ann", "all", 1min);
  send("ann", "some", 4min + 30s);
  EXPECT_THAT(world_.visible("out"), ElementsAre("all"));
  EXPECT_THAT(letters(), ElementsAre("late ann=some@270000"));
}

TEST_F(SetAside, TakesADuplicateThatDistinctHasForgotten) {
  builder_.from(kIn).distinct("seen", 1min, [](const Text& id) { return id; }).to(kOut);
  start();
  send("ann", "1", 0s);
  send("ann", "2", 10min);
  send("ann", "1", 0s);
  EXPECT_THAT(world_.visible("out"), ElementsAre("1", "2"));
  EXPECT_THAT(letters(), ElementsAre("late ann=1@0"));
}

TEST_F(SetAside, TakesARecordBehindTheLatestOfARollingFrame) {
  builder_.from(kIn).group_by_key().rolling("stats", Last::records(2),
                                            Columns<Text, Stats>().count(&Stats::records));
  start();
  send("ann", "1", 10s);
  send("ann", "2", 9s);
  EXPECT_THAT(letters(), ElementsAre("late ann=2@9000"));
}

TEST_F(SetAside, TakesARecordThatInTimeOrderCannotSort) {
  builder_.from(kIn).group_by_key().in_time_order("sorted", Grace{1s}).count("counts");
  start();
  send("ann", "1", 10s);
  send("ann", "2", 20s);
  send("ann", "3", 9s);
  EXPECT_THAT(letters(), ElementsAre("late ann=3@9000"));
}

TEST_F(SetAside, TakesARecordWhosePartnerHasExpired) {
  builder_.from(kIn)
      .join(builder_.from(kOther), JoinWindows{100ms, 100ms, 50ms}, concatenate, {.name = "j"})
      .to(kOut);
  start();
  send("ann", "a", 1s, "other");
  send("ann", "b", 5s, "other");
  send("ann", "c", 1s);
  EXPECT_THAT(letters(), ElementsAre("late ann=c@1000"));
}

TEST_F(SetAside, TakesALookupBeforeTheHistoryOfATable) {
  const auto prices = builder_.table_from(kOther, VersionedStore<Text, Text>{"prices", 500ms});
  builder_.from(kIn).join(prices, concatenate, {.name = "j"}).to(kOut);
  start();
  send("ann", "a", 1s, "other");
  send("ann", "b", 5s, "other");
  send("ann", "c", 1500ms);
  EXPECT_THAT(letters(), ElementsAre("late ann=c@1500"));
}

TEST_F(SetAside, TakesARecordWithoutAKeyAtAnAggregationATableAndAJoin) {
  const auto table = builder_.table_from(kOther, kRows);
  builder_.from(kIn).join(table, concatenate, {.name = "j"}).to(kOut);
  builder_.from(Topic<Text, Text>{"counted"}).group_by_key().count("counts");
  world_.create("counted", 1);
  start();
  send(nullptr, "1", 1s, "counted");
  send(nullptr, "2", 2s, "other");
  send(nullptr, "3", 3s);
  EXPECT_THAT(letters(),
              ElementsAre("null_key null=1@1000", "null_key null=2@2000", "null_key null=3@3000"));
}

TEST_F(SetAside, TakesARecordForWhichTheProgramFindsNoKey) {
  builder_.from(kIn)
      .group_by(
          [](const Text& value) { return value == "none" ? std::nullopt : std::optional(value); })
      .count("counts");
  start();
  send("ann", "some", 1s);
  send("bob", "none", 2s);
  EXPECT_THAT(letters(), ElementsAre("null_key bob=none@2000"));
}

TEST_F(SetAside, TakesARecordWithoutAKeyBeforeAPreAggregation) {
  builder_.from(kIn)
      .group_by([](const Text& /*value*/) { return std::optional<Text>(); })
      .pre_aggregate()
      .count("counts");
  start();
  send("bob", "none", 2s);
  EXPECT_THAT(letters(), ElementsAre("null_key bob=none@2000"));
}

TEST_F(SetAside, TakesWhatAPolicySkipsButNotWhatStopsTheApplication) {
  const auto check = [](const Text& value) {
    return value == "bad" ? Result<Text>(Error(Errc::kInvalidRecord, "no")) : Result<Text>(value);
  };
  builder_.from(kIn).map_values(check).to(kOut);
  start();
  write("ann", "bad", 1s);
  EXPECT_FALSE(drain(world_, *app_).ok());
  EXPECT_FALSE(has_letter_topic());
  options_.processing_exception_handler = "continue";
  start();
  send("ann", "good", 2s);
  EXPECT_THAT(letters(), ElementsAre("permanent ann=bad@1000"));
}

TEST_F(SetAside, StopsWithoutACommitIfItsTopicCannotBeCreated) {
  options_.application_id = Text(238, 'a');  // too long for the topic's name
  builder_.from(kIn)
      .map_values([](const Text& key, const Text& value) { return key + value; })
      .to(kOut);
  start();
  write(nullptr, "1", 1s);
  const Status drained = drain(world_, *app_);
  ASSERT_FALSE(drained.ok());
  EXPECT_THAT(drained.error().message(), HasSubstr("must be set aside in dead-letter topic"));
  options_.dead_letter_topic = "other";
  start();
  ASSERT_TRUE(succeeds(drain(world_, *app_)));
  EXPECT_THAT(world_.visible("other"), ElementsAre("1"));
}

TEST_F(SetAside, RedrivesARecordWithItsOwnTimeAndHoldsALateOneBack) {
  builder_.from(kIn).group_by_key().windowed_by(minutes()).count(kWindows);
  start();
  send("ann", "1", 2min);
  send("ann", "2", 30s);
  send(nullptr, "4", 2min + 5s);
  Lines held;
  const Result<RedriveResult> redriven = redrive_dead_letters(
      *world_.backend, {.topic = kLetters, .filter = {}, .executes = true},
      [&](const StoredDeadLetter& /*letter*/, std::string_view why) { held.emplace_back(why); });
  ASSERT_TRUE(succeeds(redriven.status()));
  EXPECT_THAT(held, ElementsAre(HasSubstr("would be late again"), ""));
  ASSERT_TRUE(succeeds(drain(world_, *app_)));
  EXPECT_THAT(letters(),
              ElementsAre("late ann=2@30000", "null_key null=4@125000", "null_key null=4@125000"));
}

TEST_F(SetAside, KeepsNoKeyOfATombstone) {
  builder_.from(kIn).map_values(doubled).to(kOut);
  start();
  send("ann", nullptr, 1s);
  EXPECT_EQ(metric_total(*app_, "weir_task_dropped_records_total"), 1);
  EXPECT_FALSE(has_letter_topic());
}

TEST_F(SetAside, TakesARecordWithoutAKeyInLanes) {
  builder_.from(kIn)
      .in_lanes(Lanes<Text, Text>{"lanes"},
                [](const Record<Text, Text>& /*record*/, auto& /*lane*/) { return Outcome::ok(); })
      .to(kOut);
  start();
  send(nullptr, "1", 1s);
  EXPECT_THAT(world_.visible("in.dlq"), ElementsAre("1"));
}

// A tombstone deletes its row, whichever stateless operators lie between its topic and the table.
class TombstoneBeforeATable : public SetAside {
 protected:
  void expect_deletion() {
    start();
    send("ann", "a", 1s);
    send("bob", "b", 2s);
    ASSERT_TRUE(row("ann").has_value());
    send("ann", nullptr, 3s);
    EXPECT_EQ(row("ann"), std::nullopt);
    EXPECT_TRUE(row("bob").has_value());
    EXPECT_THAT(letters(), IsEmpty());
  }
};

TEST_F(TombstoneBeforeATable, PassesMapValuesAndReachesTheOutput) {
  builder_.from(kIn).map_values(doubled).to_table(kRows).to(kOut);
  expect_deletion();
  EXPECT_THAT(world_.visible("out"), ElementsAre("aa", "bb", ""));
}

TEST_F(TombstoneBeforeATable, PassesFiltersBranchesAndMerges) {
  auto branches = builder_.from(kIn)
                      .filter([](const Text& value) { return !value.empty(); })
                      .peek([](const Text& /*value*/) {})
                      .split("by-");
  const auto first = branches.branch([](const Text& value) { return value == "a"; }, "a");
  first.merge(branches.default_branch("others")).to_table(kRows);
  expect_deletion();
}

TEST_F(TombstoneBeforeATable, PassesARepartition) {
  builder_.from(kIn).map_values(doubled).repartition("again").map_values(doubled).to_table(kRows);
  expect_deletion();
}

TEST_F(TombstoneBeforeATable, PassesATopicThatTheProgramReadsAsATable) {
  builder_.from(kIn).map_values(doubled).to(kOut);
  builder_.table_from(kOut, kRows);
  expect_deletion();
}

TEST_F(TombstoneBeforeATable, PassesALookup) {
  const auto names = builder_.table_from(kOther, KvStore<Text, Text>{"names"});
  builder_.from(kIn)
      .left_join(names, [](const Text& value, const Text* /*name*/) { return value; },
                 {.name = "j"})
      .to_table(kRows);
  expect_deletion();
}

TEST_F(TombstoneBeforeATable, IsSubtractedFromAnAggregateOfTheTable) {
  builder_.from(kIn)
      .map_values(doubled)
      .to_table(kRows)
      .group_by([](const Text& value) { return std::pair(Text("all"), value); })
      .count(KvStore<Text, std::int64_t>{"counts"});
  expect_deletion();
  EXPECT_EQ(app_->store(KvStore<Text, std::int64_t>{"counts"}).get("all").value(), 1);
}

}  // namespace
}  // namespace weir::test::set_aside_test
