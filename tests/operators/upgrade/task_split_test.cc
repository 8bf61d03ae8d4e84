#include "operators/commit/log_scan.h"
#include "tests/operators/support/growth_pipelines.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/application_state.h>
#include <weir/runtime/internal/session_claim.h>
#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::test::task_split_test {
namespace {

using internal::KeyHash;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using Ms = std::chrono::milliseconds;
using Text = std::string;
using Long = std::int64_t;
using Results = std::vector<Text>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, Text> kOut{"out"};

Text same_text(const Text& value) {
  return value;
}
Long number_of(const Text& value) {
  return std::stoll(value);
}
Text both(const Text& left, const Text& right) {
  return left + "+" + right;
}

template <class Key, class Count>
void write_windows(const Table<Key, Count>& counts) {
  counts.to_stream()
      .map([](const Key& window, const Count& count) {
        return std::pair(fmt::format("{}@{}", window.key, window.start),
                         std::to_string(std::optional<Long>(count).value_or(0)));
      })
      .to(kOut);
}

Topology program_of(void (*define)(StreamBuilder&)) {
  StreamBuilder builder;
  define(builder);
  return std::move(builder).build();
}

auto tumbling(StreamBuilder& b) {
  return b.from(kIn).group_by_key().windowed_by(TimeWindows::tumbling(Ms(100), kNoGrace));
}

void window_updates(StreamBuilder& b) {
  write_windows(tumbling(b).count(WindowStore<Text, Long>{"counts"}));
}
void suppressed_windows(StreamBuilder& b) {
  write_windows(tumbling(b)
                    .count(WindowStore<Text, Long>{"counts"})
                    .suppress(Suppressed::until_window_closes().named("final")));
}
void distinct_in_windows(StreamBuilder& b) {
  write_windows(
      tumbling(b).emit(Emit::kOnClose).count_distinct(WindowStore<Text, Long>{"n"}, &same_text));
}
void final_sessions(StreamBuilder& b) {
  write_windows(b.from(kIn)
                    .group_by_key()
                    .windowed_by(SessionWindows::with_gap(Ms(60), kNoGrace))
                    .emit(Emit::kOnClose)
                    .count(SessionStore<Text, Long>{"counts"}));
}
void best_values(StreamBuilder& b) {
  b.from(kIn)
      .group_by_key()
      .top("best", Top::highest(2), &number_of)
      .map_values(
          [](const Ranked<Text>& best) { return fmt::format("{}:{}", best.rank, best.value); })
      .to(kOut);
}
void first_values(StreamBuilder& b) {
  b.from(kIn).distinct("seen", Ms(10'000), &same_text).to(kOut);
}
void valid_pairs(StreamBuilder& b) {
  const auto until = [](const Text&, const Text&, const RecordContext& record) {
    return record.timestamp + 100;
  };
  b.from(kIn).join(b.from(kRight), JoinUntil{until, kNoGrace}, both, {.name = "valid"}).to(kOut);
}
void lanes(StreamBuilder& b) {
  b.from(kIn)
      .in_lanes(Lanes<Text, Text, Text>{"lanes"},
                [](const Record<Text, Text>& record, LaneContext<Text, Text, Text>& lane) {
                  lane.state() = lane.state().value_or("") + record.value;
                  lane.forward({.key = record.key, .value = *lane.state()});
                  return Outcome::ok();
                })
      .to(kOut);
}

constexpr ListStore<Text, Text> kList{"list"};
class Lengths final : public Processor<Text, Text> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    auto list = context_->store(kList);
    const std::size_t size = list.push_back(record.key, record.value);
    context_->forward({record.key, fmt::format("{} from {}", size, *list.get(record.key, 0))});
  }

 private:
  Context* context_ = nullptr;
};
void lists(StreamBuilder& b) {
  b.from(kIn).process([] { return std::make_unique<Lengths>(); }, kList).to(kOut);
}

void versioned_lookups(StreamBuilder& b) {
  const auto rows = b.table_from(kRight, VersionedStore<Text, Text>{"rows", Ms(10'000)});
  b.from(kIn).join(rows, both, {.name = "lookups", .grace = Ms(50)}).to(kOut);
}
void repartitioned_lookups(StreamBuilder& b) {
  const auto rows = b.table_from(kRight, KvStore<Text, Text>{"rows"});
  b.from(kIn).repartition({.name = "r"}).join(rows, both, {.name = "lookups"}).to(kOut);
}

// Runs an application on the same records, in stages between which a test can grow the inputs.
template <class Base = World>
class Scenario : public Base {
 public:
  explicit Scenario(Topology program, KeyHash hash = KeyHash::kMurmur2, std::int32_t count = 2)
      : program_(std::move(program)), hash_(hash) {
    settings.statestore_cache_max_bytes = 0;
    settings.store_mode = "memory";
    for (const char* topic : {"in", "right", "out"}) {
      EXPECT_TRUE(log_admin().create_topic({topic, topic == Text("out") ? 1 : count, {}}).ok());
    }
    // Two keys of each among six partitions. The last two are in 4 and 5.
    for (int i = 0; keys_.size() < 12; ++i) {
      if (Text key = fmt::format("k{}", i);
          std::cmp_equal(internal::place_key(hash, key, 6).value(), keys_.size() % 6)) {
        keys_.push_back(std::move(key));
      }
    }
  }

  void set_program(Topology program) { program_ = std::move(program); }
  Admin& log_admin() { return this->backend->admin(); }
  std::int32_t count_of(const Text& topic) { return log_admin().describe_topic(topic)->partitions; }

  void grow(std::int32_t count, std::initializer_list<const char*> topics = {"in", "right"}) {
    for (const char* topic : topics) {
      ASSERT_TRUE(succeeds(log_admin().grow_topic(topic, count)));
    }
  }
  void order_growth() {
    for (const char* topic : {"in", "right"}) {
      ASSERT_TRUE(succeeds(
          log_admin().alter_topic(topic, {{internal::kKeyHashSetting, Text(name_of(hash_))}}, {})));
    }
  }

  void put(const Text& topic, std::int32_t partition, const Text& key, Timestamp time) {
    const auto sink = this->backend->make_sink({}).value();
    const Text value = std::to_string(rng_.below(5));
    const RecordRef record{ByteView(key), ByteView(value), time, {}};
    ASSERT_TRUE(succeeds(
        sink->send(sink->open_topic(topic).value().handle, PartitionId(partition), {&record, 1})));
    ASSERT_TRUE(sink->flush().ok());
  }
  // A record of each key from `first` on, and for some of them one in "right".
  void send(Timestamp time, std::size_t first = 0) {
    for (const Text& key : std::span(keys_).subspan(first)) {
      put("in", internal::place_key(hash_, key, count_of("in")).value(), key, time);
      if (rng_.below(3) == 0 || first > 0) {
        put("right", internal::place_key(hash_, key, count_of("right")).value(), key, time + 1);
      }
    }
  }
  void send_first() {
    send(200'010);
    send(200'060);
  }
  // Leaves rows that are closed and rows that are open. Only two keys reach the latest time.
  void send_second() {
    send(200'110);
    send(200'290);
    send(200'390);
    send(200'440, 10);
  }
  // Begins with late records, and ends by closing everything before.
  void send_third() {
    send(1000);
    send(200'450);
    send(200'900);
  }

  Status run(const Text& accepted = "") {
    settings.accepted_changes = accepted;
    const std::unique_ptr<App> app = this->make_app(program_, settings);
    WEIR_TRY(app->start());
    WEIR_TRY(drain(*this, *app));
    return app->stop(std::chrono::seconds(10));
  }
  // The error, or else the log.
  Text report_of_run(const Text& accepted = "") {
    const testing::CapturedLog log;
    const Status done = run(accepted);
    return done.ok() ? log.text() : "error: " + done.error().to_string();
  }
  bool starts_before_call(std::uint64_t call, const Text& accepted) {
    Backend* const inner = this->backend;
    DyingBackend dying(*inner);
    dying.die_at(call);
    this->backend = &dying;
    settings.accepted_changes = accepted;
    const bool has_started = this->make_app(program_, settings)->start().ok();
    this->backend = inner;
    return has_started;
  }

  // Of the first sub-topology that reads "in".
  std::int32_t tasks() {
    return read_application_plan(*this->backend, this->files, {"/state", "wc"})->input_tasks["in"];
  }
  Results results() {
    Results all;
    const auto add = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
      all.push_back(fmt::format("{}={}", record.key.view(), record.value.view_or_empty()));
      return true;
    };
    EXPECT_TRUE(
        internal::scan_committed(*this->backend, {"out", PartitionId(0)}, Offset(0), add).ok());
    std::ranges::sort(all);
    return all;
  }
  const Text& key(std::size_t index) const { return keys_[index]; }

  AppOptions settings = this->options();

 private:
  Topology program_;
  KeyHash hash_;
  std::vector<Text> keys_;
  Rng rng_{7};
};

Results without_growth(const Topology& program, KeyHash hash = KeyHash::kMurmur2) {
  Scenario<> world(program, hash);
  world.send_first();
  world.send_second();
  EXPECT_TRUE(succeeds(world.run()));
  world.send_third();
  EXPECT_TRUE(succeeds(world.run()));
  EXPECT_FALSE(world.results().empty());
  return world.results();
}

// Grows from 2 to 6 partitions with a backlog, and passes the cuts.
template <class Base>
void grow_and_catch_up(Scenario<Base>& world) {
  ASSERT_TRUE(succeeds(world.run()));
  world.send_first();
  world.grow(6);
  world.send_second();
  ASSERT_TRUE(succeeds(world.run()));
  ASSERT_EQ(world.tasks(), 2);
}

TEST(TaskSplit, ChangesNoResult) {
  int number = 0;
  for (const Topology& program :
       {recent_values(), final_counts(), regrouped_counts(), table_lookups(), stream_pairs(),
        silences(), program_of(window_updates), program_of(suppressed_windows),
        program_of(distinct_in_windows), program_of(final_sessions), program_of(best_values),
        program_of(first_values), program_of(valid_pairs), program_of(lanes), program_of(lists)}) {
    SCOPED_TRACE(program.describe());
    const KeyHash hash = number % 3 == 1 ? KeyHash::kCrc32 : KeyHash::kMurmur2;
    Scenario<> world(program, hash);
    world.settings.store_mode = number % 4 == 0 ? "hot" : "memory";
    if (number++ % 2 == 0) {
      world.order_growth();
    }
    grow_and_catch_up(world);
    world.send_third();
    EXPECT_THAT(world.report_of_run("split:in,keyed:deadlines,keyed:deadline-of,keyed:list,"
                                    "keyed:list-index"),
                AllOf(Not(HasSubstr("error")), Not(HasSubstr("keeps its tasks"))));
    EXPECT_EQ(world.tasks(), 6);
    EXPECT_EQ(world.results(), without_growth(program, hash));
  }
}

TEST(TaskSplit, LeavesRepartitionTopicsAndTheirStateAlone) {
  Scenario<> world(regrouped_counts());
  grow_and_catch_up(world);
  ASSERT_TRUE(succeeds(world.run("split:in")));
  EXPECT_EQ(world.tasks(), 6);
  EXPECT_EQ(world.count_of("wc-digits-repartition"), 2);
  EXPECT_EQ(world.count_of("wc-counts-changelog"), 2);
}

// Once a changelog has grown, the next start completes the split even without the setting.
TEST(TaskSplit, SurvivesACrashAtEveryStep) {
  const Topology program = stream_pairs();
  const Results expected = without_growth(program, KeyHash::kCrc32);
  int completed = 0;
  bool has_started = false;
  for (std::uint64_t call = 0; !has_started; call += testing::apart<std::uint64_t>(23)) {
    Scenario<> world(program, KeyHash::kCrc32);
    grow_and_catch_up(world);
    has_started = world.starts_before_call(call, "split:in");
    world.send_third();
    ASSERT_TRUE(succeeds(world.run())) << "call " << call;
    ASSERT_EQ(world.results(), expected) << "call " << call;
    completed += !has_started && world.tasks() == 6 ? 1 : 0;
  }
  EXPECT_GT(completed, 0);
}

TEST(TaskSplit, WaitsForTheCutsOfEveryGrowth) {
  for (const bool is_ordered : {true, false}) {
    Scenario<> world(final_counts());
    if (is_ordered) {
      world.order_growth();
    }
    const auto waits =
        AllOf(HasSubstr("keeps its tasks"),
              HasSubstr(is_ordered ? "is finished up to offset" : "has unread records"));
    EXPECT_THAT(world.report_of_run("split:in"), Not(HasSubstr("split:in")));
    world.send_first();
    world.grow(6);
    EXPECT_THAT(world.report_of_run("split:in"), waits);
    EXPECT_EQ(world.tasks(), 2);
    world.send_second();
    ASSERT_TRUE(succeeds(world.run("split:in")));
    EXPECT_EQ(world.tasks(), 6);
    EXPECT_THAT(world.report_of_run("split:in"), Not(HasSubstr("split:in")));
    world.send_third();
    world.grow(12);
    EXPECT_THAT(world.report_of_run("split:in"), waits);
    EXPECT_EQ(world.tasks(), 6);
    EXPECT_EQ(world.results(), without_growth(final_counts()));
  }
}

TEST(TaskSplit, WaitsForAGrowthInProgress) {
  Scenario<> world(recent_values());
  ASSERT_TRUE(succeeds(world.run()));
  world.grow(4);
  ASSERT_TRUE(succeeds(
      world.log_admin().alter_topic("in", {{internal::kGrowthSetting, "2>4:announced"}}, {})));
  EXPECT_THAT(world.report_of_run("split:in"), HasSubstr("is not known yet"));
  EXPECT_EQ(world.tasks(), 2);
}

TEST(TaskSplit, TakesTheLargestCountThatDividesAllJoinedInputs) {
  Scenario<> world(table_lookups());
  world.order_growth();
  world.send_first();
  ASSERT_TRUE(succeeds(world.run()));
  world.grow(8, {"in"});
  EXPECT_THAT(world.report_of_run("split:in"), HasSubstr("grow the topics that it is joined with"));
  EXPECT_EQ(world.tasks(), 2);
  world.grow(12, {"right"});
  world.send_second();
  ASSERT_TRUE(succeeds(world.run("split:in")));
  EXPECT_EQ(world.tasks(), 4);
  world.send_third();
  ASSERT_TRUE(succeeds(world.run()));
  EXPECT_EQ(world.results(), without_growth(table_lookups()));
}

TEST(TaskSplit, NamesTheStateThatCannotMoveAndContinues) {
  const std::tuple<Topology, const char*, const char*> cases[] = {
      {silences(), "split:in,keep:deadlines", "add keyed:deadlines to weir.upgrade.accept"},
      {program_of(versioned_lookups), "split:in,discard:rows",
       "store rows cannot move: the history of a versioned store"},
      {program_of(repartitioned_lookups), "split:right", "is joined with a repartition topic"}};
  for (const auto& [program, accepted, reason] : cases) {
    Scenario<> world(program);
    grow_and_catch_up(world);
    world.send_third();
    EXPECT_THAT(world.report_of_run(accepted), HasSubstr(reason));
    EXPECT_EQ(world.results(), without_growth(program));
  }
}

// The state of a single task does not reveal the partitioner.
TEST(TaskSplit, DoesNotGuessThePartitioner) {
  Scenario<> world(recent_values(), KeyHash::kMurmur2, 1);
  world.send_first();
  ASSERT_TRUE(succeeds(world.run()));
  world.grow(6);
  EXPECT_THAT(world.report_of_run("split:in"), HasSubstr("which hash places the keys"));
  for (std::size_t key = 0; key < 12; ++key) {
    world.put("in", 5, world.key(key), 200'100);
  }
  ASSERT_TRUE(succeeds(world.run()));
  EXPECT_THAT(world.report_of_run("split:in"), HasSubstr("neither murmur2 nor CRC32"));
  EXPECT_EQ(world.tasks(), 1);
  EXPECT_THAT(world.report_of_run("split:other"), HasSubstr("error: INVALID_CONFIG"));
}

TEST(TaskSplit, WaitsUntilAllInstancesAreStopped) {
  Scenario<SharedLogWorld> world(recent_values());
  grow_and_catch_up(world);
  AppOptions options = world.settings;
  options.state_dir = "/other";
  std::unique_ptr<App> other = world.make_app(recent_values(), options);
  ASSERT_TRUE(succeeds(other->start()));
  ASSERT_TRUE(succeeds(drain(world, *other)));
  world.settings.accepted_changes = "split:in";
  {
    const testing::CapturedLog log;
    EXPECT_TRUE(succeeds(world.make_app(recent_values(), world.settings)->start()));
    EXPECT_THAT(log.text(), HasSubstr("another instance is running"));
  }
  ASSERT_TRUE(succeeds(other->stop(std::chrono::seconds(10))));
  world.send_third();
  ASSERT_TRUE(succeeds(world.run("split:in")));
  EXPECT_EQ(world.tasks(), 6);
  EXPECT_EQ(world.results(), without_growth(recent_values()));
}

TEST(GrownFamilies, StillStopAKeyThatLeavesItsFamily) {
  Scenario<> world(recent_values());
  grow_and_catch_up(world);
  world.put("in", 0, world.key(4), 200'500);
  EXPECT_THAT(world.report_of_run(), Not(HasSubstr("error")));
  world.put("in", 3, world.key(4), 200'500);
  EXPECT_THAT(world.report_of_run(), AllOf(HasSubstr("error"), HasSubstr("repartition:in")));
}

TEST(GrownFamilies, AreKeptByAResetAfterGrowthByOtherTools) {
  Scenario<> world(recent_values());
  grow_and_catch_up(world);
  world.send_third();
  ASSERT_TRUE(succeeds(world.log_admin().delete_topic("out")));
  ASSERT_TRUE(world.log_admin().create_topic({"out", 1, {}}).ok());
  ASSERT_TRUE(succeeds(forget_application_plan(*world.backend, world.files, {"/state", "wc"})));
  world.settings.application_id = "new";
  world.settings.state_dir = "/new";
  ASSERT_TRUE(succeeds(world.run()));
  EXPECT_EQ(world.count_of("new-recent-changelog"), 2);
  EXPECT_EQ(world.results(), without_growth(recent_values()));
}

TEST(GrownFamilies, AreReportedByTask) {
  Scenario<> world(recent_values());
  grow_and_catch_up(world);
  const ApplicationFolder folder{"/state", "wc"};
  std::map<TopicPartition, CommittedInput> inputs;
  for (const auto& [partition, committed] : world.log_admin().group_offsets("wc").value()) {
    inputs[partition].metadata = committed.metadata;
  }
  const auto times =
      committed_task_times(read_application_plan(world.files, folder).value(), inputs);
  ASSERT_EQ(times.size(), 2U);
  EXPECT_EQ(times[0].event_time, 200'440);
  EXPECT_EQ(times[1].event_time, 200'440);
}

// Grows from 2 to 3 partitions when the application has caught up.
template <class Base>
void catch_up_and_grow_unevenly(Scenario<Base>& world) {
  ASSERT_TRUE(succeeds(world.run()));
  world.send_first();
  world.send_second();
  ASSERT_TRUE(succeeds(world.run()));
  world.grow(3);
}

TEST(UnevenGrowth, MovesStateAndKeepsClosedWindowsClosed) {
  for (const Topology& program : {program_of(window_updates), program_of(best_values),
                                  program_of(first_values), program_of(lanes)}) {
    SCOPED_TRACE(program.describe());
    Scenario<> world(program);
    catch_up_and_grow_unevenly(world);
    world.settings.auto_offset_reset = "latest";  // must not skip records of the new partition
    world.send_third();
    ASSERT_TRUE(succeeds(world.run()));
    EXPECT_EQ(world.tasks(), 3);
    EXPECT_EQ(world.results(), without_growth(program));
  }
}

TEST(UnevenGrowth, CanBeFollowedByAMultipleUntilARecordIsPlaced) {
  Scenario<> world(final_counts());
  catch_up_and_grow_unevenly(world);
  EXPECT_THAT(world.report_of_run(), HasSubstr("`weir topic alter in --partitions 4`"));
  world.grow(4);
  world.send_third();
  ASSERT_TRUE(succeeds(world.run()));
  EXPECT_EQ(world.results(), without_growth(final_counts()));
}

TEST(UnevenGrowth, LetsStateThatCannotMoveStayBehindARepartition) {
  const std::tuple<Topology, const char*, const char*> cases[] = {
      {final_counts(), "=repartition:in (", "repartition:in"},
      {stream_pairs(), "=repartition:in,repartition:right", "repartition:in,repartition:right"},
      {program_of(versioned_lookups), "repartition:right", "repartition:in,repartition:right"},
      {silences(), "adding keep:deadlines if", "repartition:in,keep:deadlines,keep:deadline-of"}};
  for (const auto& [program, advice, accepted] : cases) {
    SCOPED_TRACE(program.describe());
    Scenario<> world(program);
    catch_up_and_grow_unevenly(world);
    world.send_third();
    EXPECT_THAT(world.report_of_run(), AllOf(HasSubstr(advice), Not(HasSubstr("topic alter")),
                                             Not(HasSubstr("app reset"))));
    ASSERT_TRUE(succeeds(world.run(accepted)));
    EXPECT_EQ(world.results(), without_growth(program));
  }
}

TEST(UnevenGrowth, NeedsAResetIfARepartitionWouldMixSuchState) {
  Scenario<> world(final_counts(), KeyHash::kCrc32);
  catch_up_and_grow_unevenly(world);
  world.send_third();
  EXPECT_THAT(world.report_of_run(), HasSubstr("after `weir app reset wc --execute`"));
  EXPECT_THAT(world.report_of_run("repartition:in"), HasSubstr("depend on the event time"));
}

TEST(UnevenGrowth, KeepsTheTimesWhenTheStartWithARepartitionCrashes) {
  const Topology program = final_counts();
  const Results expected = without_growth(program);
  bool has_started = false;
  for (std::uint64_t call = 0; !has_started; call += testing::apart<std::uint64_t>(7)) {
    Scenario<> world(program);
    catch_up_and_grow_unevenly(world);
    world.send_third();
    has_started = world.starts_before_call(call, "repartition:in");
    ASSERT_TRUE(succeeds(world.run("repartition:in"))) << "call " << call;
    ASSERT_EQ(world.results(), expected) << "call " << call;
  }
}

template <std::int32_t Partitions>
void repartitioned_windows(StreamBuilder& b) {
  write_windows(b.from(kIn)
                    .repartition({.name = "r", .partitions = Partitions})
                    .group_by_key()
                    .windowed_by(TimeWindows::tumbling(Ms(100), kNoGrace))
                    .count(WindowStore<Text, Long>{"counts"}));
}

TEST(RecreatedRepartition, KeepsTheTimesThroughACrash) {
  const Results expected = without_growth(program_of(repartitioned_windows<2>));
  Scenario<> world(program_of(repartitioned_windows<2>));
  world.send_first();
  world.send_second();
  ASSERT_TRUE(succeeds(world.run()));
  world.set_program(program_of(repartitioned_windows<4>));
  world.memory.fail_next(testing::MemoryBackend::FaultPoint::kCommit, Error(Errc::kIo, "crash"));
  ASSERT_FALSE(world.run().ok());
  ASSERT_EQ(world.log_admin().group_offsets("wc").value().size(), 2U);  // only those of "in"
  world.send_third();
  ASSERT_TRUE(succeeds(world.run()));
  EXPECT_EQ(world.count_of("wc-r-repartition"), 4);
  EXPECT_EQ(world.results(), expected);
}

TEST(UnevenGrowth, LowersNoFencingToken) {
  Scenario<> world(program_of(lanes));
  catch_up_and_grow_unevenly(world);
  CommitMetadata claimed;
  claimed.processors[internal::kGenerationEntry] = 2'000'000'000;
  PartitionOffset first = world.log_admin().group_offsets("wc-lanes").value().front();
  first.second.metadata = encode_commit_metadata(claimed);
  ASSERT_TRUE(succeeds(world.backend->make_group("wc-lanes").value()->commit({&first, 1})));
  ASSERT_TRUE(succeeds(world.run()));
  const auto commits = world.log_admin().group_offsets("wc-lanes").value();
  ASSERT_EQ(commits.size(), 3U);
  for (const auto& [partition, committed] : commits) {
    EXPECT_GE(decode_commit_metadata(committed.metadata)->processors.at(internal::kGenerationEntry),
              2'000'000'000);
  }
}

// Only a shared log lets offsets expire, so only there do lanes with state need some.
TEST(UnevenGrowth, LetsLanesContinueBehindARepartition) {
  Scenario<SharedLogWorld> world(program_of(lanes));
  world.send_first();
  ASSERT_TRUE(succeeds(world.run()));
  world.send_second();
  world.grow(3);
  EXPECT_THAT(world.report_of_run(), HasSubstr("weir.upgrade.accept=repartition:in"));
  ASSERT_TRUE(succeeds(world.run("repartition:in")));
  world.send_third();
  ASSERT_TRUE(succeeds(world.run("repartition:in")));
  EXPECT_EQ(world.results(), without_growth(program_of(lanes)));
}

}  // namespace
}  // namespace weir::test::task_split_test
