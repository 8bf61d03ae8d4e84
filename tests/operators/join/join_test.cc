#include "tests/operators/support/app_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/json_serde.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <thread>

// What the recordings of Kafka Streams cannot show: partitions, races, errors and restarts.
namespace weir::test::join_test {

struct Parcel {
  std::string name;
  std::int64_t grams = 0;
};
WEIR_JSON(Parcel, name, grams)

namespace {

using std::chrono::milliseconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using ::testing::UnorderedElementsAre;
using Text = std::string;
using TextStore = KvStore<Text, Text>;

constexpr Topic<Text, Text> kLeft{"left"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr JoinWindows kWindows{milliseconds(10), milliseconds(10), milliseconds(5)};

Text both(const Text& left, const Text& right) {
  if (left == "throw") {
    throw std::runtime_error("joiner");
  }
  return left + "+" + right;
}
Text maybe_both(const Text& left, const Text* right) {
  return both(left, right == nullptr ? "none" : *right);
}
Text initial(const Text& value) {
  return value.substr(0, 1);
}

class Joins : public ::testing::Test {
 protected:
  void create_topics(std::int32_t left = 1, std::int32_t right = 1) {
    world_.make_topic("left", left);
    world_.make_topic("right", right);
    world_.make_topic("out", 1);
  }
  auto table(Topic<Text, Text> topic) { return builder_.table_from(topic, TextStore{topic.name}); }
  Status start() {
    if (!topology_.has_value()) {
      topology_ = std::move(builder_).build();
    }
    app_.reset();
    app_ = world_.make_app(*topology_, options_);
    return app_->start();
  }
  Text refusal() {
    const Status started = start();
    return started.ok() ? "started" : started.error().message();
  }
  void send(const Text& topic, const Text& key, const char* value, Timestamp time = 1) {
    const NullableBytes bytes = value == nullptr ? NullableBytes() : NullableBytes(ByteView(value));
    world_.produce(topic, partition_for_key(key, world_.partitions(topic)).value(),
                   {{ByteView(key), bytes, time, {}}});
  }
  // The records that were written since the last call.
  std::vector<Text> results() {
    EXPECT_TRUE(succeeds(drain(world_, *app_)));
    const auto records = world_.memory.records({"out", PartitionId(0)});
    std::vector<Text> lines;
    for (; seen_ < records.size(); ++seen_) {
      lines.push_back(*records[seen_].key + "=" + records[seen_].value.value_or("deleted"));
      EXPECT_TRUE(records[seen_].headers.view().empty());
    }
    return lines;
  }
  void join_global_table() {
    builder_.from(kLeft)
        .left_join(builder_.global_table_from(kRight, TextStore{"global"}), initial, maybe_both)
        .to(kOut);
  }

  World world_;
  StreamBuilder builder_;
  AppOptions options_ = world_.options("app");
  std::optional<Topology> topology_;
  std::unique_ptr<App> app_;
  std::size_t seen_ = 0;
};

TEST_F(Joins, RefusesInputsWithDifferentPartitionCounts) {
  create_topics(2, 3);
  builder_.from(kLeft).join(table(kRight), both).to(kOut);
  EXPECT_THAT(refusal(), AllOf(HasSubstr("left (2 partitions) and right (3 partitions) are joined"),
                               HasSubstr("call repartition()")));
}

TEST_F(Joins, RepartitionsAStreamToTheCountOfTheTable) {
  create_topics(5, 3);
  const auto right = table(kRight);
  builder_.from(kLeft).select_key(initial).join(right, both, {"rekeyed"}).to(kOut);
  builder_.from(kLeft).repartition({"explicit"}).join(right, both).to(kOut);
  send("right", "a", "A");
  send("right", "b", "B");
  send("left", "a", "b1");
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), UnorderedElementsAre("b=b1+B", "a=b1+A"));
  EXPECT_EQ(world_.partitions("app-rekeyed-repartition"), 3);
  EXPECT_EQ(world_.partitions("app-explicit-repartition"), 3);
}

class StoredJoinRows : public Joins {
 protected:
  auto parcels() { return builder_.from(Topic<Text, Parcel>{"left"}); }
  // Returns what the join stores for the record, which must find its partner after a restart.
  Text stored_for(const auto& left, const char* record) {
    create_topics();
    const auto label = [](const Parcel& parcel, const Text& right) {
      return parcel.name + "+" + right;
    };
    left.join(builder_.from(kRight), kWindows, label, {"j"}).to(kOut);
    for (const char* key : {"sampled", "a"}) {
      send("left", key, record);
    }
    EXPECT_TRUE(succeeds(start()));
    EXPECT_THAT(results(), ElementsAre());
    EXPECT_TRUE(succeeds(start()));
    send("right", "a", "r");
    EXPECT_THAT(results(), ElementsAre("a=tea+r"));
    const auto rows = world_.memory.records({"app-j-this-join-store-changelog", PartitionId(0)});
    EXPECT_EQ(rows.size(), 2U);
    EXPECT_EQ(rows.at(0).value, rows.at(1).value);
    return rows.at(1).value.value_or("deleted");
  }
};

TEST_F(StoredJoinRows, AnUnchangedValueKeepsItsBytes) {
  EXPECT_EQ(stored_for(parcels(), R"({"name": "tea", "grams": 5})"),
            R"({"name": "tea", "grams": 5})");
}

TEST_F(StoredJoinRows, AWideRecordIsReducedToTheMembersOfItsType) {
  EXPECT_EQ(stored_for(parcels(), R"({"name":"tea","grams":5,"note":"keep it dry"})"),
            R"({"grams":5,"name":"tea"})");
}

TEST_F(StoredJoinRows, AChangedValueIsEncoded) {
  const auto doubled = parcels().map_values([](Parcel parcel) {
    parcel.grams *= 2;
    return parcel;
  });
  EXPECT_EQ(stored_for(doubled, R"({"name":"tea","grams":4})"), R"({"grams":8,"name":"tea"})");
}

TEST_F(Joins, RepartitionsTwoStreamsToTheLargerCount) {
  create_topics(2, 3);
  const auto right = builder_.from(kRight).select_key(initial);
  builder_.from(kLeft).select_key(initial).join(right, kWindows, both, {"j"}).to(kOut);
  send("left", "x", "a1");
  send("right", "y", "a2");
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), ElementsAre("a=a1+a2"));
  EXPECT_EQ(world_.partitions("app-j-left-repartition"), 3);
}

TEST_F(Joins, ReportsEveryInvalidJoin) {
  StreamBuilder other;
  const auto left = builder_.from(kLeft);
  const auto right = table(kRight);
  left.join(left, kWindows, both);
  left.join(other.from(kRight), kWindows, both, {"foreign"});
  left.join(left, {milliseconds::max(), milliseconds(1), milliseconds(0)}, both, {"huge"});
  left.join(right, both, {"late", milliseconds(1)});
  left.join(builder_.table_from(kOut), both);
  EXPECT_THAT(refusal(), AllOf(HasSubstr("needs a name for its stores"), HasSubstr("two builders"),
                               HasSubstr("'huge' has before="), HasSubstr("use a VersionedStore"),
                               HasSubstr("pass a KvStore")));
}

TEST_F(Joins, ReadsAMappedTableAndPrefersItOnEqualTimestamps) {
  create_topics();
  builder_.from(kLeft).left_join(table(kRight).map_values(initial), maybe_both).to(kOut);
  send("left", "a", "x");
  send("right", "a", "yes");
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), ElementsAre("a=x+y"));
}

TEST_F(Joins, DeletesAResultWhoseRowsAreDeletedInOneCommit) {
  create_topics();
  const auto left = table(kLeft);
  left.join(table(kRight), both).to_stream().to(kOut);
  left.join(left, both).to_stream().to(kOut);
  ASSERT_TRUE(succeeds(start()));
  send("left", "a", "1");
  send("right", "a", "2");
  EXPECT_THAT(results(), UnorderedElementsAre("a=1+2", "a=1+1", "a=1+1"));
  send("left", "a", nullptr);
  send("right", "a", nullptr);
  EXPECT_THAT(results(), ElementsAre("a=deleted", "a=deleted", "a=deleted"));
}

TEST_F(Joins, DeletesAForeignKeyResultThatChangesWhileItsPartnerIsDeleted) {
  create_topics(2, 3);
  table(kLeft).join_on(table(kRight), initial, both, "j").to_stream().to(kOut);
  ASSERT_TRUE(succeeds(start()));
  send("right", "f", "");
  send("left", "a", "f1");
  EXPECT_THAT(results(), ElementsAre("a=f1+"));
  send("right", "f", nullptr);
  send("left", "a", "f2");
  EXPECT_THAT(results(), ElementsAre("a=deleted"));
}

// Kills the application `calls` calls after it has responded to the subscription of a row, sets
// that row to `next`, and returns the last result after a restart.
template <class Join>
std::optional<Text> last_result_after_crash(std::uint64_t calls, NullableBytes next, Join join) {
  World world;
  for (const char* topic : {"left", "right", "out"}) {
    world.make_topic(topic, 1);
  }
  StreamBuilder builder;
  const auto left = builder.table_from(kLeft, TextStore{"left"});
  const auto right = builder.table_from(kRight, TextStore{"right"});
  join(left, right).to_stream().to(kOut);
  const Topology topology = std::move(builder).build();
  AppOptions options = world.options("app");
  options.store_mode = "memory";
  options.commit_interval_ms = 20;
  options.passes = test::kWithoutWaves;
  world.produce("right", 0, {{ByteView("f"), ByteView("F"), 5, {}}});
  world.produce("left", 0, {{ByteView("a"), ByteView("f1"), 1, {}}});

  DyingBackend dying(world.memory);
  world.backend = &dying;
  std::unique_ptr<App> app = world.make_app(topology, options);
  EXPECT_TRUE(succeeds(app->start()));
  const TopicPartition responses{"app-j-subscription-response-topic", PartitionId(0)};
  EXPECT_TRUE(succeeds(step_until(world, *app, [&] {
    return world.memory.admin().describe_topic(responses.topic).ok() &&
           !world.memory.records(responses).empty();
  })));
  dying.die_at(dying.calls() + calls);
  step_until(world, *app, [&] { return dying.is_dead(); }).ignore("it is killed anyway");
  app.reset();

  // The change is older than the response, so it is processed first.
  world.produce("left", 0, {{ByteView("a"), next, 2, {}}});
  world.backend = &world.memory;
  app = world.make_app(topology, options);
  EXPECT_TRUE(succeeds(app->start()));
  EXPECT_TRUE(succeeds(drain(world, *app)));
  const auto results = world.memory.records({"out", PartitionId(0)});
  for (const auto& result : results) {
    EXPECT_TRUE(result.headers.view().empty());
  }
  return results.empty() ? std::nullopt : results.back().value;
}

template <class Join>
void expect_after_each_crash(NullableBytes next, const std::optional<Text>& expected, Join join) {
  for (std::uint64_t calls = 0; calls < 30; ++calls) {
    EXPECT_EQ(last_result_after_crash(calls, next, join), expected) << "killed at call " << calls;
  }
}

TEST_F(Joins, DeletesAForeignKeyResultThatAnAbortedCommitHasExposed) {
  expect_after_each_crash({}, std::nullopt, [](const auto& left, const auto& right) {
    return left.join_on(right, initial, both, "j", TextStore{"result"});
  });
}

TEST_F(Joins, DeletesAnExposedForeignKeyResultFromALaterTable) {
  const auto join = [](const auto& left, const auto& right) {
    return left.join_on(right, initial, both, "j").to_stream().to_table(TextStore{"copy"});
  };
  expect_after_each_crash({}, std::nullopt, join);
  expect_after_each_crash(ByteView("g1"), std::nullopt, join);
  expect_after_each_crash(ByteView("f2"), "f2+F", join);
}

TEST_F(Joins, DeletesAnExposedForeignKeyResultThatAFilterNowRejects) {
  expect_after_each_crash(ByteView("f2"), std::nullopt, [](const auto& left, const auto& right) {
    return left.join_on(right, initial, both, "j", TextStore{"result"})
        .filter([](const Text& value) { return value == "f1+F"; });
  });
}

TEST_F(Joins, KeepMoreUnmatchedRecordsOfOneKeyAndTimeThanARowHolds) {
  create_topics();
  builder_.from(kLeft).left_join(builder_.from(kRight), kWindows, maybe_both, {"j"}).to(kOut);
  std::vector<Text> expected;
  for (const Text key : {"matched", "unmatched"}) {
    for (int i = 0; i < 1200; ++i) {
      const Text value = std::to_string(i) + Text(1000, '.');
      send("left", key, value.c_str());
      expected.push_back(key + "=" + both(value, key == "matched" ? "r" : "none"));
    }
  }
  ASSERT_TRUE(succeeds(start()));
  EXPECT_EQ(results().size(), 0U);
  ASSERT_TRUE(succeeds(start()));
  send("right", "matched", "r", 2);
  send("right", "z", "r", 100);
  EXPECT_TRUE(results() == expected);
  ASSERT_TRUE(succeeds(start()));
  send("right", "z", "r", 200);
  EXPECT_EQ(results().size(), 0U);
}

TEST_F(Joins, HaveTheDocumentedPartsOfALongList) {
  builder_.from(kLeft).left_join(builder_.from(kRight), kWindows, maybe_both, {"j"}).to(kOut);
  testing::TopologyTestDriver driver(std::move(builder_).build());
  ASSERT_TRUE(succeeds(driver.pipe(kLeft, "k", Text(9000, 'a'), 1)));
  ASSERT_TRUE(succeeds(driver.pipe(kLeft, "k", "b", 1)));
  const auto rows = driver.rows("j-left-shared-join-store");
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(hex_text(rows[0].key), "0000000000000001016b");
  EXPECT_EQ(hex_text(rows[0].value), "02000000010100000001000000020162");
  EXPECT_EQ(hex_text(rows[1].key), "000000000000000103000000006b");
  EXPECT_THAT(hex_text(rows[1].value), ::testing::StartsWith("0100000001000023290161"));
  ASSERT_TRUE(succeeds(driver.finish_input()));
  EXPECT_TRUE(driver.rows("j-left-shared-join-store").empty());
}

// Release 0.7 stored only the value, and committed no time under a name with '#' for that store.
TEST_F(Joins, CompareTheRowsOfRelease07ByMilliseconds) {
  create_topics();
  const auto micros = [](const Text& value) {
    return std::chrono::sys_time<std::chrono::microseconds>(
        std::chrono::microseconds(std::stoll(value)));
  };
  const JoinWindows windows{milliseconds(0), milliseconds(10), milliseconds(5)};
  builder_.from(kLeft, micros).join(builder_.from(kRight, micros), windows, both, {"j"}).to(kOut);
  send("left", "old", "1000");
  ASSERT_TRUE(succeeds(start()));
  EXPECT_EQ(results().size(), 0U);
  ASSERT_TRUE(succeeds(app_->stop(std::chrono::seconds(10))));
  EXPECT_EQ(world_.memory.records({"app-j-this-join-store-changelog", PartitionId(0)}).at(0).value,
            "1000");
  std::vector<PartitionOffset> offsets = world_.memory.admin().group_offsets("app").value();
  std::size_t erased = 0;
  for (auto& [partition, committed] : offsets) {
    CommitMetadata metadata = decode_commit_metadata(committed.metadata).value();
    erased += metadata.processors.erase("j-this-join-store#");
    committed.metadata = encode_commit_metadata(metadata);
  }
  ASSERT_GT(erased, 0U);
  ASSERT_TRUE(succeeds(world_.memory.make_group("app").value()->commit(offsets)));
  send("left", "new", "2000");
  send("right", "old", "11500");
  send("right", "new", "12500");
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), ElementsAre("old=1000+11500"));
}

// The keys are twenty times the bound of a store, and twice the size at which it refuses more.
class LargeRelease : public Joins {
 protected:
  static constexpr int kKeys = 600;

  LargeRelease() {
    create_topics();
    options_.store_hot_max_bytes = 120'000;
    options_.task_timeout_ms = 0;
    for (int i = 0; i < kKeys; ++i) {
      send("left", key(i), "v");
    }
  }
  static Text key(int i) { return std::to_string(1000 + i) + Text(4000, '.'); }

  // Runs until all keys wait, calls `release`, and expects each result once and in order.
  template <class Release>
  void expect_results(const Text& value, Release release) {
    ASSERT_TRUE(succeeds(start()));
    ASSERT_EQ(results().size(), 0U);
    release();
    const std::vector<Text> released = results();
    ASSERT_EQ(released.size(), std::size_t{kKeys});
    for (int i = 0; i < kKeys; ++i) {
      ASSERT_TRUE(released[static_cast<std::size_t>(i)] == key(i) + "=" + value) << i;
    }
    send("left", "z", "v", 100);
    EXPECT_EQ(results().size(), 0U);
    ASSERT_TRUE(succeeds(start()));
    send("left", "z", "v", 100);
    EXPECT_EQ(results().size(), 0U);
  }
  void expect_results_after_a_jump(const Text& value) {
    expect_results(value, [&] { send("left", "z", "v", 100); });
  }
  template <class Windows>
  void expect_results_in_another_store(const Windows& closed) {
    closed.to_stream()
        .to_table(KvStore<Windowed<Text>, Text>{"copy"})
        .to_stream()
        .select_key([](const Windowed<Text>& window, const auto& /*value*/) { return window.key; })
        .to(kOut);
    expect_results_after_a_jump("v");
  }
  auto windows() {
    return builder_.from(kLeft).group_by_key().windowed_by(
        TimeWindows::tumbling(milliseconds(10), kNoGrace));
  }
};

TEST_F(LargeRelease, OfUnmatchedRecords) {
  builder_.from(kLeft).left_join(builder_.from(kRight), kWindows, maybe_both, {"j"}).to(kOut);
  expect_results_after_a_jump("v+none");
}

TEST_F(LargeRelease, OfAGraceBuffer) {
  const auto versions =
      builder_.table_from(kRight, VersionedStore<Text, Text>{"t", milliseconds(9)});
  builder_.from(kLeft).left_join(versions, maybe_both, {"g", milliseconds(5)}).to(kOut);
  expect_results_after_a_jump("v+none");
}

TEST_F(LargeRelease, AtTheEndOfInput) {
  builder_.from(kLeft).left_join(builder_.from(kRight), kWindows, maybe_both, {"j"}).to(kOut);
  expect_results("v+none", [&] {
    const auto watch = app_->finish_input();
    ASSERT_TRUE(succeeds(watch.status()));
    ASSERT_TRUE(succeeds(step_until(world_, *app_, [&] { return (*watch)->done().value(); })));
  });
}

TEST_F(LargeRelease, OfClosedWindows) {
  expect_results_in_another_store(
      windows().emit(Emit::kOnClose).reduce(WindowStore<Text, Text>{"w"}, both));
}

TEST_F(LargeRelease, OfSuppressedWindows) {
  expect_results_in_another_store(windows()
                                      .reduce(WindowStore<Text, Text>{"w"}, both)
                                      .suppress(Suppressed::until_window_closes().named("held")));
}

TEST_F(Joins, NamesTheSettingsWhenATopicRefusesATimestamp) {
  using Point = testing::MemoryBackend::FaultPoint;
  create_topics();
  table(kLeft).to_stream().to(kOut);
  options_.statestore_cache_max_bytes = 0;
  for (const Point point : {Point::kSend, Point::kFlush}) {
    ASSERT_TRUE(succeeds(start()));
    send("left", "a", "1");
    world_.memory.fail_next(point, Error(Errc::kInvalidTimestamp, "too far ahead"));
    EXPECT_THAT(step_until(world_, *app_, [] { return false; }).error().message(),
                AllOf(HasSubstr("too far ahead"), HasSubstr("weir.timestamp.after.max.ms"),
                      HasSubstr("message.timestamp.after.max.ms")));
  }
}

TEST_F(Joins, JoinsWindowedTablesByKeyAndWindow) {
  create_topics();
  const auto windowed = [&](Topic<Text, Text> topic) {
    return builder_.from(topic)
        .group_by_key()
        .windowed_by(TimeWindows::tumbling(milliseconds(10), kNoGrace))
        .reduce(WindowStore<Text, Text>{topic.name}, both);
  };
  windowed(kLeft)
      .left_join(windowed(kRight), maybe_both)
      .to_stream()
      .select_key([](const Windowed<Text>& window, const auto& /*value*/) { return window.key; })
      .to(kOut);
  send("right", "a", "1", 1);
  send("left", "a", "2", 2);
  send("left", "a", "3", 12);
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), ElementsAre("a=2+1", "a=3+none"));
}

TEST_F(Joins, RefusesRepartitionedLookupsInAWindowedTable) {
  const auto windowed = builder_.from(kRight)
                            .group_by_key()
                            .windowed_by(TimeWindows::tumbling(milliseconds(10), kNoGrace))
                            .reduce(WindowStore<Text, Text>{"w"}, both);
  builder_.from(kLeft)
      .select_key([](const Text& /*value*/) { return Windowed<Text>(); })
      .join(windowed, both, {"j"});
  EXPECT_THAT(refusal(), HasSubstr("repartitioned keys in windowed store 'w'"));
}

TEST_F(Joins, SkipsOnlyTheResultWhoseJoinerThrows) {
  create_topics();
  options_.processing_exception_handler = "continue";
  builder_.from(kLeft).left_join(builder_.from(kRight), kWindows, maybe_both, {"j"}).to(kOut);
  for (const char* key : {"a", "b"}) {
    send("left", key, "throw");
    send("left", key, "1");
  }
  send("right", "a", "2", 2);
  send("right", "c", "3", 100);
  ASSERT_TRUE(succeeds(start()));
  EXPECT_THAT(results(), ElementsAre("a=1+2", "b=1+none"));
}

TEST_F(Joins, ReleasesWaitingRecordsAtTheEndOfInput) {
  const auto left = builder_.from(kLeft);
  const auto versions =
      builder_.table_from(Topic<Text, Text>{"t"}, VersionedStore<Text, Text>{"t", milliseconds(9)});
  left.left_join(builder_.from(kRight), kWindows, maybe_both, {"j"})
      .left_join(versions, maybe_both, {"g", milliseconds(5)})
      .to(kOut);
  testing::TopologyTestDriver driver(std::move(builder_).build());
  ASSERT_TRUE(succeeds(driver.pipe(kLeft, "a", "1", 7)));
  EXPECT_FALSE(driver.read(kOut).has_value());
  ASSERT_TRUE(succeeds(driver.finish_input()));
  EXPECT_THAT(driver.read_all(kOut),
              ElementsAre(testing::TestRecord<Text, Text>{"a", "1+none+none", 7, {}}));
}

TEST_F(Joins, RequiresTheTopicOfAGlobalTableAndValidRows) {
  builder_.global_table_from(Topic<Text, std::int64_t>{"right"});
  EXPECT_THAT(refusal(), HasSubstr("topic right does not exist"));
  create_topics();
  send("right", "a", "short");
  EXPECT_THAT(refusal(), HasSubstr("right-0 offset 0"));
  options_.deserialization_exception_handler = "continue";
  EXPECT_TRUE(succeeds(start()));
}

TEST_F(Joins, ResumesAGlobalTableFromItsCheckpointUnlessItsTopicIsNew) {
  create_topics();
  join_global_table();
  send("right", "a", "A");
  ASSERT_TRUE(succeeds(start()));
  ASSERT_TRUE(succeeds(app_->stop(std::chrono::minutes(1))));
  Admin& admin = world_.memory.admin();
  ASSERT_TRUE(succeeds(admin.delete_records({"right", PartitionId(0)}, Offset(1))));
  ASSERT_TRUE(succeeds(start()));
  send("left", "k", "a");
  EXPECT_THAT(results(), ElementsAre("k=a+A"));

  ASSERT_TRUE(succeeds(admin.delete_topic("right")));
  world_.make_topic("right", 1);
  EXPECT_THAT(step_until(world_, *app_, [] { return false; }).error().message(),
              HasSubstr("restart the application"));
  ASSERT_TRUE(succeeds(start()));
  ASSERT_TRUE(succeeds(admin.grow_topic("right", 2)));
  world_.produce("right", 1, {{ByteView("b"), ByteView("B"), 1, {}}});
  ASSERT_TRUE(succeeds(step_until(world_, *app_, [&] {
    return app_->store(TextStore{"global"}).get("b").value().has_value();
  })));
  send("left", "k", "a");
  send("left", "k", "b");
  EXPECT_THAT(results(), ElementsAre("k=a+none", "k=b+B"));
}

// The old rows fill more than a poll, so the new partition's would be applied first.
TEST_F(Joins, AppliesTheRowsOfAGrownGlobalTableInOrder) {
  create_topics();
  join_global_table();
  Admin& admin = world_.memory.admin();
  const Text padding(600'000, '.');
  const auto grow_between = [&](std::int32_t partitions, const char* before, const char* after) {
    send("right", "a", padding.c_str());
    send("right", "a", padding.c_str());
    for (char key = 'a'; key <= 'h'; ++key) {
      send("right", Text(1, key), before);
    }
    ASSERT_TRUE(succeeds(admin.grow_topic("right", partitions)));
    for (char key = 'a'; key <= 'h'; ++key) {
      send("right", Text(1, key), after);
    }
    ASSERT_TRUE(succeeds(start()));
    for (char key = 'a'; key <= 'h'; ++key) {
      const std::optional<Text> row = app_->store(TextStore{"global"}).get(Text(1, key)).value();
      EXPECT_EQ(row.value_or("deleted"), after == nullptr ? "deleted" : after) << key;
    }
    ASSERT_TRUE(succeeds(app_->stop(std::chrono::minutes(1))));
  };
  send("right", "a", "first");
  ASSERT_TRUE(succeeds(start()));
  ASSERT_TRUE(succeeds(app_->stop(std::chrono::minutes(1))));
  grow_between(2, "old", "new");
  options_.state_dir += "-empty";  // nothing knows the earlier count
  grow_between(4, "old", "new");
  ASSERT_TRUE(succeeds(admin.alter_topic("right", {{"weir.key.hash", "murmur2"}}, {})));
  grow_between(8, "old", nullptr);
}

// A deleted record is still found only if the checkpoint was used.
TEST_F(Joins, RebuildsAGlobalTableOnceAfterARestore) {
  create_topics();
  join_global_table();
  Admin& admin = world_.memory.admin();
  const auto load_and_delete = [&](const char* key, Offset end) {
    send("right", key, "row");
    ASSERT_TRUE(succeeds(start()));
    ASSERT_TRUE(succeeds(app_->stop(std::chrono::minutes(1))));
    ASSERT_TRUE(succeeds(admin.delete_records({"right", PartitionId(0)}, end)));
  };
  load_and_delete("a", Offset(1));
  ASSERT_TRUE(succeeds(admin.alter_topic("right", {{"weir.restored.ms", "1"}}, {})));
  load_and_delete("b", Offset(2));

  ASSERT_TRUE(succeeds(start()));
  send("left", "k", "a");
  send("left", "k", "b");
  EXPECT_THAT(results(), ElementsAre("k=a+none", "k=b+row"));
}

TEST_F(Joins, ReadsAGlobalTableWhileItsThreadUpdatesIt) {
  constexpr std::size_t kRecords = 200;
  create_topics(2, 2);
  join_global_table();
  options_.manual_stepping = false;
  options_.num_stream_threads = 2;
  send("right", "a", "a long value");
  ASSERT_TRUE(succeeds(start()));
  for (std::size_t i = 0; i < kRecords; ++i) {
    send("right", i % 2 == 0 ? "a" : std::to_string(i), "a long value");
    send("left", std::to_string(i), "a");
  }
  const TopicPartition out{"out", PartitionId(0)};
  while (world_.memory.records(out).size() < kRecords && app_->error().ok()) {
    world_.clock.advance(std::chrono::microseconds(10));
    std::this_thread::yield();
  }
  ASSERT_TRUE(succeeds(app_->error()));
  ASSERT_TRUE(succeeds(app_->stop(std::chrono::minutes(1))));
  for (const auto& record : world_.memory.records(out)) {
    EXPECT_EQ(record.value, "a+a long value");
  }
}

}  // namespace
}  // namespace weir::test::join_test
