#include "tests/operators/support/app_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/dead_letters.h>
#include <weir/operators/store_reader.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// What an application and its tools tell about input that it cannot process.
namespace weir::test::diagnostics_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;
using Long = std::int64_t;

constexpr Topic<Text, Long> kNumbers{"numbers"};
const Text kOne("\0\0\0\0\0\0\0\1", 8);

Topology session_counts() {
  StreamBuilder builder;
  builder.from(kNumbers)
      .peek([](const Long& /*number*/) {})
      .group_by_key()
      .windowed_by(SessionWindows::with_gap(seconds(5), kNoGrace))
      .count(SessionStore<Text, Long>{"sessions"});
  return std::move(builder).build();
}

class Diagnostics : public ::testing::Test {
 protected:
  void start() {
    app_ = world_.make_app(session_counts(), options_);
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void start_skipping() {
    world_.make_topic("numbers", 1);
    world_.make_topic("dead", 1);
    options_.deserialization_exception_handler = "continue";
    options_.dead_letter_topic = "dead";
    start();
  }
  Status process(NullableBytes key, const Text& value, Timestamp time) {
    world_.produce("numbers", 0, {{key, ByteView(value), time, {}}});
    return drain(world_, *app_);
  }
  std::vector<Text> letters() {
    std::vector<Text> found;
    EXPECT_TRUE(succeeds(read_dead_letters(
        world_.memory, "dead", {.session = {}, .reason = "permanent"},
        [&](const StoredDeadLetter& letter) {
          EXPECT_THAT(Text(letter.error_message), HasSubstr("serde long takes 8 bytes"));
          found.push_back(fmt::format("{} {}/{} {} {}", letter.session.view_or_empty(),
                                      letter.source.value_or(TopicPartition()).to_string(),
                                      letter.source_offset, letter.error_class,
                                      letter.redrive_count));
          return Status();
        })));
    return found;
  }
  RedriveResult redrive() {
    return redrive_dead_letters(
               world_.memory, {.topic = "dead", .filter = {}, .executes = true},
               [](const StoredDeadLetter& /*letter*/, std::string_view /*held*/) {})
        .value();
  }

  World world_;
  AppOptions options_ = world_.options();
  std::unique_ptr<App> app_;
};

TEST_F(Diagnostics, AMissingInputTopicIsLoggedOnce) {
  const weir::testing::CapturedLog log;
  start();
  EXPECT_FALSE(step_until(world_, *app_, [] { return false; }, 50).ok());
  world_.make_topic("numbers", 1);
  ASSERT_TRUE(succeeds(process(ByteView("a"), kOne, 0)));
  const Text line =
      "input topic does not exist; waiting until it is created application=wc "
      "topic=numbers";
  EXPECT_THAT(log.text(), HasSubstr(line));
  EXPECT_EQ(log.text().find(line), log.text().rfind(line));
}

TEST_F(Diagnostics, AnErrorNamesTheSettingThatSkipsItsRecord) {
  world_.make_topic("numbers", 1);
  start();
  const Status failed = process(ByteView("a"), "bad", 0);
  ASSERT_FALSE(failed.ok());
  EXPECT_THAT(failed.error().message(), HasSubstr("deserialization.exception.handler=continue"));
}

TEST_F(Diagnostics, DroppedRecordsAreCountedByReason) {
  start_skipping();
  ASSERT_TRUE(succeeds(process(ByteView("a"), kOne, 60'000)));
  ASSERT_TRUE(succeeds(process(ByteView("b"), kOne, 0)));
  ASSERT_TRUE(succeeds(process({}, kOne, 60'000)));
  ASSERT_TRUE(succeeds(process(ByteView("a"), "bad", 60'000)));
  ASSERT_TRUE(succeeds(process(ByteView("a"), "worse", 60'000)));
  const Text page = app_->metrics().prometheus_text();
  EXPECT_THAT(page, HasSubstr("weir_task_dropped_records_total{task=\"0_0\"} 4\n"));
  for (const auto& [reason, count] :
       Counts{{"late", 1}, {"null_key", 1}, {"deserialization", 2}, {"processing", 0}}) {
    EXPECT_THAT(page, HasSubstr(fmt::format("weir_task_dropped_records_by_reason_total{{task="
                                            "\"0_0\",reason=\"{}\"}} {}\n",
                                            reason, count)));
  }
}

TEST_F(Diagnostics, DeadLettersOfAPipelineAreListedAndRedriven) {
  start_skipping();
  ASSERT_TRUE(succeeds(process(ByteView("a"), kOne, 0)));
  ASSERT_TRUE(succeeds(process(ByteView("b"), "bad", 0)));
  EXPECT_THAT(letters(), ElementsAre("b numbers-0/1 CORRUPT_MESSAGE 0"));
  EXPECT_EQ(redrive().redriven, 1U);
  ASSERT_TRUE(succeeds(drain(world_, *app_)));
  EXPECT_THAT(letters(),
              ElementsAre("b numbers-0/1 CORRUPT_MESSAGE 0", "b numbers-0/1 CORRUPT_MESSAGE 1"));
}

TEST_F(Diagnostics, ALetterWithoutARecordIsNotRedriven) {
  start_skipping();
  Headers headers;
  headers.add("__streams.errors.stacktrace", ByteView("in a cached result"));
  headers.add("__streams.errors.topic", ByteView("numbers"));
  headers.add("__streams.errors.partition", ByteView("0"));
  world_.produce("dead", 0, {{{}, {}, 0, headers.view()}, {{}, ByteView("x"), 0, headers.view()}});
  const RedriveResult result = redrive();
  EXPECT_EQ(result.held, 1U);
  EXPECT_EQ(result.redriven, 1U);
}

TEST_F(Diagnostics, QueriesShowASessionAsLongAsItIsOpen) {
  start_skipping();
  const auto keys = [&](const std::optional<Text>& key) {
    Text found;
    const auto reader =
        StoreReader::open(world_.memory, world_.files, {"/state", "wc", "sessions"});
    TimedQuery query;
    query.key = key;
    EXPECT_TRUE(succeeds(reader.value()->scan_timed(query, [&](const StoreReader::TimedRow& row) {
      found += row.key;
      return true;
    })));
    return found;
  };
  ASSERT_TRUE(succeeds(process(ByteView("x"), kOne, 0)));
  ASSERT_TRUE(succeeds(process(ByteView("y"), kOne, 5000)));
  EXPECT_EQ(keys({}), "xy");
  EXPECT_EQ(keys("x"), "x");
  ASSERT_TRUE(succeeds(process(ByteView("y"), kOne, 5001)));
  EXPECT_EQ(keys({}), "y");
  EXPECT_EQ(keys("x"), "");
}

}  // namespace
}  // namespace weir::test::diagnostics_test
