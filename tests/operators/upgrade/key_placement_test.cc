#include "operators/upgrade/key_directory.h"
#include "operators/upgrade/placement_survey.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/log/embedded_log.h>

#include <array>
#include <thread>

namespace weir::key_placement_test {
namespace {

using std::chrono::seconds;
using test::Counts;
using test::each_has;
using test::UpgradeWorld;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using Text = std::string;
using Long = std::int64_t;
using Partitioner = std::int32_t (*)(char key);

constexpr std::string_view kKeys = "abcdefghijkl";
constexpr std::int32_t kPartitions = 4;
constexpr Topic<Text, Text> kOther{"other"};
constexpr KvStore<Text, Long> kCounts{"counts"};

std::int32_t by_murmur2(char key) {
  return partition_for_key(ByteView(&key, 1), kPartitions).value();
}
std::int32_t by_crc32(char key) {
  constexpr std::array kFromZlib{3, 1, 3, 0, 2, 0, 2, 3, 1, 3, 1, 2};
  return kFromZlib.at(static_cast<std::size_t>(key - 'a'));
}
std::int32_t by_letter(char key) {
  return key % kPartitions;
}
// A partitioner that moves one hot key and leaves the others to the default.
std::int32_t with_hot_key(char key) {
  return (by_murmur2(key) + (key == 'l' ? 1 : 0)) % kPartitions;
}

Topology counter() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn).group_by_key().count(kCounts).to_stream().to(UpgradeWorld::kOut);
  return std::move(b).build();
}

Topology window_counter() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(seconds(60), kNoGrace))
      .count(WindowStore<Text, Long>{"counts"})
      .to_stream()
      .select_key([](const Windowed<Text>& window, const Long& /*count*/) { return window.key; })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

Topology lane_counter() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn)
      .in_lanes(Lanes<Text, Long, Long>{"counts"},
                [](const Record<Text, Text>& record, LaneContext<Text, Long, Long>& lane) {
                  lane.state() = lane.state().value_or(0) + 1;
                  lane.forward({.key = record.key, .value = *lane.state()});
                  return Outcome::ok();
                })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

// The joins write 1 for each match of "in" with "other".
Long one(const Text& /*left*/, const Text& /*right*/) {
  return 1;
}
Topology table_join(bool repartitions_stream = false) {
  StreamBuilder b;
  const auto table = b.table_from(kOther, KvStore<Text, Text>{"rows"});
  const auto stream = b.from(UpgradeWorld::kIn);
  (repartitions_stream ? stream.repartition({.name = "r"}) : stream)
      .join(table, one)
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}
Topology stream_join() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn)
      .join(b.from(kOther), JoinWindows(seconds(5), seconds(5), Grace{seconds(5)}), one,
            {.name = "j"})
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

struct PlacementWorld : UpgradeWorld {
  explicit PlacementWorld(std::int32_t count = kPartitions) : UpgradeWorld(count) {
    make_topic("other", count);
  }
  void send_by(Partitioner partitioner, std::string_view keys = kKeys, const Text& topic = "in") {
    for (const char& key : keys) {
      send({&key, 1}, partitioner(key), topic);
    }
  }
  std::unique_ptr<App> started(const Topology& topology) {
    std::unique_ptr<App> app = create(topology);
    EXPECT_TRUE(succeeds(app->start()));
    EXPECT_TRUE(succeeds(drain(*this, *app)));
    return app;
  }
  Text error_of(App& app) {
    const Status drained = drain(*this, app);
    return drained.ok() ? "no error" : drained.error().to_string();
  }

  weir::testing::CapturedLog log;
};

TEST(KeyPlacement, Crc32IsThatOfLibrdkafka) {
  for (const char& key : kKeys) {
    for (std::int32_t p = 0; p < kPartitions; ++p) {
      EXPECT_EQ(is_placed_by(internal::Placement::kCrc32, {&key, 1}, PartitionId(p), kPartitions),
                p == by_crc32(key));
    }
  }
}

TEST(KeyPlacement, AStaleProducerStopsTheApplicationUntilItRepartitions) {
  for (const Topology& program : {counter(), window_counter()}) {
    PlacementWorld world(3);
    world.send(kKeys);
    std::unique_ptr<App> app = world.started(program);
    world.grow(kPartitions);
    ASSERT_TRUE(succeeds(step_until(
        world, *app, [&] { return world.partitions("wc-counts-changelog") == kPartitions; })));
    world.send(kKeys, 0);
    EXPECT_THAT(world.error_of(*app), HasSubstr("weir.upgrade.accept=repartition:in"));
    app.reset();
    world.send(kKeys);
    EXPECT_EQ(world.run(program, "repartition:in"), each_has(kKeys, 3));
  }
}

TEST(KeyPlacement, ASecondPartitionerIsStoppedAtItsFirstRecordAcrossRestarts) {
  const std::array<std::pair<Partitioner, Partitioner>, 4> changes{{{by_murmur2, by_crc32},
                                                                    {by_crc32, by_murmur2},
                                                                    {by_letter, by_murmur2},
                                                                    {by_murmur2, with_hot_key}}};
  for (const Topology& program : {counter(), window_counter(), lane_counter()}) {
    for (const auto& [first, second] : changes) {
      PlacementWorld world;
      world.send_by(first);
      ASSERT_EQ(world.run(program), each_has(kKeys, 1));
      const char moved = *std::find_if(kKeys.begin(), kKeys.end(),
                                       [a = first, b = second](char k) { return a(k) != b(k); });
      world.send_by(second, {&moved, 1});
      for (int start = 0; start < 2; ++start) {
        const std::unique_ptr<App> app = world.create(program);
        ASSERT_TRUE(succeeds(app->start()));
        EXPECT_THAT(world.error_of(*app),
                    AllOf(HasSubstr("key \"" + Text(1, moved) + "\""), HasSubstr("murmur2_random"),
                          HasSubstr("repartition:in")));
      }
      Counts expected = each_has(kKeys, 1);
      expected[Text(1, moved)] = 2;
      EXPECT_EQ(world.run(program, "repartition:in"), expected);
    }
  }
}

TEST(KeyPlacement, RecordsOfOneCommitAreComparedToo) {
  PlacementWorld world;
  std::unique_ptr<App> app = world.started(counter());
  world.send_by(by_murmur2);
  world.send_by(by_crc32);
  EXPECT_THAT(world.error_of(*app), HasSubstr("repartition:in"));
  app = nullptr;
  app = world.create(counter());  // it has no state, but this is not its first start
  ASSERT_TRUE(succeeds(app->start()));
  EXPECT_THAT(world.error_of(*app), HasSubstr("repartition:in"));
  app.reset();
  EXPECT_EQ(world.run(counter(), "repartition:in"), each_has(kKeys, 2));
}

TEST(KeyPlacement, AConsistentPartitionerRaisesNoAlarm) {
  for (const Topology& program : {counter(), window_counter(), lane_counter()}) {
    for (const Partitioner partitioner : {by_murmur2, by_crc32, by_letter, with_hot_key}) {
      PlacementWorld world;
      const std::unique_ptr<App> app = world.started(program);
      for (const char& key : kKeys) {
        world.send_by(partitioner, {&key, 1});
        ASSERT_TRUE(succeeds(drain(world, *app)));
      }
      ASSERT_TRUE(succeeds(app->stop(seconds(10))));
      world.send_by(partitioner);
      EXPECT_EQ(world.run(program), each_has(kKeys, 2));
      EXPECT_THAT(world.log.text(), Not(HasSubstr("separate state")));
    }
  }
}

TEST(KeyPlacement, StateFromBeforeTheCheckDecidesThePartitioner) {
  PlacementWorld world;
  world.send_by(by_crc32);
  world.run(counter());
  internal::PlanRegistry registry(world.memory);
  ASSERT_TRUE(succeeds(registry.load()));
  EXPECT_THAT(registry.placement("wc", "in"), ::testing::EndsWith(" crc32"));
  ASSERT_TRUE(succeeds(registry.erase_placements("wc", {"in"})));
  world.send_by(by_murmur2);
  const std::unique_ptr<App> app = world.create(counter());
  ASSERT_TRUE(succeeds(app->start()));
  EXPECT_THAT(world.error_of(*app), HasSubstr("repartition:in"));
}

TEST(KeyPlacement, KeepAcceptsSeparateStateWithAWarningAtEachStart) {
  for (const Topology& program : {counter(), lane_counter()}) {
    PlacementWorld world;
    world.send(kKeys, 0);
    world.run(program);
    world.send(kKeys, 1);
    EXPECT_EQ(world.run(program, "keep:in"), each_has(kKeys, 1));
    const weir::testing::CapturedLog next_start;
    world.send(kKeys, 1);
    EXPECT_EQ(world.run(program), each_has(kKeys, 2));
    EXPECT_THAT(next_start.text(), HasSubstr("keys of topic in have separate state"));
  }
}

TEST(KeyPlacement, JoinedInputsNeedTheSamePartitioner) {
  for (const Topology& program : {table_join(), stream_join()}) {
    for (const Partitioner of_stream : {by_crc32, by_murmur2}) {
      PlacementWorld world;
      world.send_by(by_crc32, kKeys, "other");
      std::unique_ptr<App> app = world.started(program);
      world.send_by(of_stream);
      if (of_stream == by_crc32) {
        EXPECT_EQ(world.error_of(*app), "no error");
        EXPECT_EQ(world.last_counts("out"), each_has(kKeys, 1));
        continue;
      }
      EXPECT_THAT(world.error_of(*app),
                  AllOf(HasSubstr("repartition:in"), HasSubstr("repartition:other")));
      app.reset();
      EXPECT_EQ(world.run(program, "repartition:in,repartition:other"), each_has(kKeys, 1));
    }
  }
}

TEST(KeyPlacement, AnInputThatMeetsARepartitionNeedsMurmur2) {
  PlacementWorld world;
  std::unique_ptr<App> app = world.started(table_join(true));
  world.send_by(by_crc32, kKeys, "other");
  EXPECT_THAT(world.error_of(*app), HasSubstr("weir.upgrade.accept=repartition:other "));
  app.reset();
  world.run(table_join(true), "repartition:other");
  world.send_by(by_crc32);
  EXPECT_EQ(world.run(table_join(true), "repartition:other"), each_has(kKeys, 1));
}

Text own_value(const Text& value) {
  return value;
}

TEST(KeyPlacement, TheLeftTableOfAForeignKeyJoinMayUseAnyPartitioner) {
  for (const Partitioner of_left : {by_crc32, by_letter}) {
    StreamBuilder b;
    const auto right = b.table_from(kOther, KvStore<Text, Text>{"right"});
    b.table_from(UpgradeWorld::kIn, KvStore<Text, Text>{"left"})
        .join_on(right, own_value, one, "j")
        .to_stream()
        .to(UpgradeWorld::kOut);
    PlacementWorld world;
    world.send_by(by_murmur2, kKeys, "other");
    const std::unique_ptr<App> app = world.started(std::move(b).build());
    world.send_by(of_left);
    EXPECT_EQ(world.error_of(*app), "no error");
    EXPECT_EQ(world.last_counts("out"), each_has(kKeys, 1));
  }
}

TEST(KeyPlacement, DistinctByIdStopsAtAKeyFromAnotherPartitioner) {
  for (const Partitioner first : {by_murmur2, by_letter}) {
    StreamBuilder b;
    b.from(UpgradeWorld::kIn)
        .distinct("seen", seconds(600), own_value)
        .map_values([](const Text& /*value*/) { return Long{1}; })
        .to(UpgradeWorld::kOut);
    PlacementWorld world;
    const std::unique_ptr<App> app = world.started(std::move(b).build());
    world.send_by(first);
    EXPECT_EQ(world.error_of(*app), "no error");
    world.send_by(by_crc32);
    EXPECT_THAT(world.error_of(*app), HasSubstr("and also in partition"));
  }
}

TEST(KeyPlacement, EmptyKeysAreNotChecked) {
  PlacementWorld world;
  const auto send_empty_keys = [&] {
    for (std::int32_t p = 0; p < kPartitions; ++p) {
      world.produce(
          "in", p,
          {{.key = ByteView(""), .value = ByteView("x"), .timestamp = 1000, .headers = {}}});
    }
  };
  send_empty_keys();
  const std::unique_ptr<App> app = world.started(counter());
  send_empty_keys();
  world.send_by(by_crc32);
  EXPECT_EQ(world.error_of(*app), "no error");
  world.send_by(by_murmur2);  // the other keys are still checked
  EXPECT_THAT(world.error_of(*app), HasSubstr("repartition:in"));
}

TEST(KeyPlacement, InputsWithoutCommonStateAreIndependent) {
  StreamBuilder b;
  const auto counts = b.from(UpgradeWorld::kIn).group_by_key().count(kCounts).to_stream();
  counts.merge(b.from(kOther).group_by_key().count(KvStore<Text, Long>{"others"}).to_stream())
      .to(UpgradeWorld::kOut);
  PlacementWorld world;
  const std::unique_ptr<App> app = world.started(std::move(b).build());
  world.send_by(by_murmur2);
  world.send_by(by_crc32, kKeys, "other");
  EXPECT_EQ(world.error_of(*app), "no error");
}

class CountingProcessor final : public Processor<Text, Text, Text, Long> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    auto counts = context_->store(kCounts);
    counts.put(record.key, counts.get(record.key).value_or(0) + 1);
  }

 private:
  Context* context_ = nullptr;
};

TEST(KeyPlacement, AProcessorGetsAWarning) {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn).process([] { return std::make_unique<CountingProcessor>(); }, kCounts);
  PlacementWorld world;
  world.send_by(by_murmur2);
  const std::unique_ptr<App> app = world.started(std::move(b).build());
  EXPECT_THAT(world.log.text(), Not(HasSubstr("separate state")));
  world.send_by(by_crc32);
  EXPECT_EQ(world.error_of(*app), "no error");
  EXPECT_THAT(world.log.text(), HasSubstr("If a processor keeps state by key"));
}

TEST(KeyPlacement, ThreadsShareWhatTheyHaveSeen) {
  PlacementWorld world;
  AppOptions options = world.options();
  options.manual_stepping = false;
  options.num_stream_threads = kPartitions;
  options.commit_interval_ms = 0;
  const std::unique_ptr<App> app = world.make_app(counter(), options);
  ASSERT_TRUE(succeeds(app->start()));
  world.send_by(by_murmur2);
  world.send_by(by_letter);
  const MonotonicTime deadline = system_clock().monotonic() + seconds(120);
  while (app->error().ok() && system_clock().monotonic() < deadline) {
    std::this_thread::yield();
  }
  ASSERT_FALSE(app->error().ok());
  EXPECT_THAT(app->error().error().message(), HasSubstr("repartition:in"));
}

// Two instances on the embedded log, each with one of two partitions.
class PlacementOfInstances : public ::testing::Test {
 protected:
  PlacementOfInstances() {
    log::EmbeddedLogOptions options;
    options.files = &world_.files;
    options.clock = &world_.clock;
    options.executor = &world_.executor;
    options.wal_file_bytes_min = options.wal_file_bytes_max = 256U << 10U;
    options.disk_reserve_bytes = 64U << 10U;
    options.offsets_partitions = options.transaction_partitions = 1;
    log_ = log::EmbeddedLog::open("data", options).value();
    world_.backend = log_.get();
    EXPECT_TRUE(log_->admin().create_topic({"in", 2, {}}).ok());
    EXPECT_TRUE(log_->admin().create_topic({"out", 1, {}}).ok());
    for (const char* name : {"/a", "/b"}) {
      AppOptions settings = world_.options();
      settings.state_dir = name;
      apps_.push_back(world_.make_app(counter(), settings));
      EXPECT_TRUE(succeeds(apps_.back()->start()));
    }
    EXPECT_TRUE(succeeds(run(100)));
    for (const auto& app : apps_) {
      EXPECT_EQ(app->stores().at(0).remote_partitions.size(), 1U);
    }
  }

  Status run(int steps = 20) {
    for (; steps > 0; --steps) {
      for (const auto& app : apps_) {
        WEIR_TRY(app->run_once(Duration::zero()));
      }
      world_.executor.run_ready();
      world_.clock.advance(std::chrono::milliseconds(50));
    }
    return {};
  }
  void send(std::string_view keys, bool is_at_home) {
    const auto sink = log_->make_sink({}).value();
    const SinkTopic topic = sink->open_topic("in").value().handle;
    for (const char& key : keys) {
      const RecordRef record{.key = ByteView(&key, 1), .value = ByteView("x"), .headers = {}};
      const PartitionId partition(partition_for_key({&key, 1}, 2).value() ^ (is_at_home ? 0 : 1));
      ASSERT_TRUE(succeeds(sink->send(topic, partition, {&record, 1})));
    }
    ASSERT_TRUE(sink->flush().ok());
  }
  void expect_stop_before_a_second_state() {
    const Status ran = run();
    ASSERT_FALSE(ran.ok());
    EXPECT_THAT(ran.error().message(),
                AllOf(HasSubstr("key \"a\" is at offset"), HasSubstr("repartition:in")));
  }

  test::World world_;
  std::unique_ptr<log::EmbeddedLog> log_;
  std::vector<std::unique_ptr<App>> apps_;
};

TEST_F(PlacementOfInstances, AMisplacedRecordFindsTheStateOfAnotherInstance) {
  send(kKeys, true);
  ASSERT_TRUE(succeeds(run()));
  send("a", false);
  expect_stop_before_a_second_state();
}

TEST_F(PlacementOfInstances, AnInstanceLearnsOfAKeyThatAnotherHasSeen) {
  send("a", false);
  ASSERT_TRUE(succeeds(run()));
  send("a", true);
  expect_stop_before_a_second_state();
}

TEST_F(PlacementOfInstances, LaterKeysOfACustomPartitionerAreFollowed) {
  for (int round = 0; round < 2; ++round) {
    send(kKeys.substr(1), false);
    ASSERT_TRUE(succeeds(run()));
  }
  send("a", false);
  ASSERT_TRUE(succeeds(run()));
  send("a", true);
  expect_stop_before_a_second_state();
}

class PlacementOfSessions : public ::testing::Test {
 protected:
  PlacementOfSessions() {
    options_.group = "bots";
    options_.topics = {"in"};
    options_.lanes.has_threads = false;
    options_.lanes.commit_interval = std::chrono::milliseconds(20);
  }

  // Ignores errors, which must not let a misplaced record pass.
  Outcome count(const SessionRecord& record, SessionContext& session) {
    if (const auto before = uses_state_ ? session.get_as<Long>("n") : std::optional<Long>();
        before.ok()) {
      const Long next = before->value_or(0) + 1;
      EXPECT_TRUE(!uses_state_ || session.put_as("n", next).ok());
      counts_[Text(record.session.view())] = next;
    }
    return Outcome::ok();
  }
  // Sends the records once the processor is open. Returns its error, or "ok".
  Text run(Partitioner partitioner, std::string_view keys = kKeys) {
    const Status done = [&]() -> Status {
      WEIR_TRY_ASSIGN(
          const auto processor,
          SessionProcessor::open(world_.memory, world_.clock, options_,
                                 [this](const SessionRecord& record, SessionContext& session) {
                                   return count(record, session);
                                 }));
      world_.send_by(partitioner, keys);
      for (int i = 0; i < 60; ++i) {
        WEIR_TRY(processor->run_once(Duration::zero()));
        world_.clock.advance(std::chrono::milliseconds(5));
      }
      return processor->close(SessionEngine::Close::kDrainQueued, seconds(30));
    }();
    return done.ok() ? "ok" : done.error().to_string();
  }

  PlacementWorld world_;
  SessionProcessorOptions options_;
  Counts counts_;
  bool uses_state_ = true;
};

TEST_F(PlacementOfSessions, AMisplacedRecordStopsTheProcessorOrBecomesADeadLetter) {
  ASSERT_EQ(run(by_murmur2), "ok");
  EXPECT_THAT(run(with_hot_key, "l"), AllOf(HasSubstr("key \"l\""), HasSubstr("\"discard:in\"")));
  options_.accepted_changes = "discard:in";
  ASSERT_EQ(run(by_murmur2), "ok");
  EXPECT_EQ(counts_, each_has(kKeys, 2));
  std::vector<Text> letters;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    for (const auto& record : world_.memory.records({"in.dlq", PartitionId(p)})) {
      letters.push_back(record.key.value_or(""));
    }
  }
  EXPECT_THAT(letters, ::testing::ElementsAre("l"));
}

TEST_F(PlacementOfSessions, AHandlerThatUsesNoStateIsNotAffected) {
  uses_state_ = false;
  ASSERT_EQ(run(by_murmur2), "ok");
  EXPECT_EQ(run(by_crc32), "ok");
}

TEST_F(PlacementOfSessions, AnExtractedSessionMustStayInOnePartition) {
  options_.lanes.extractor_id = 1;
  options_.extractor = [](const RecordBlock& block) {
    return std::vector<NullableBytes>(block.records.size(), ByteView("all"));
  };
  ASSERT_EQ(run([](char /*key*/) { return 2; }), "ok");
  ASSERT_EQ(run([](char /*key*/) { return 2; }), "ok");
  EXPECT_EQ(counts_, (Counts{{"all", 2 * std::ssize(kKeys)}}));
  EXPECT_THAT(run([](char /*key*/) { return 3; }), HasSubstr("key \"all\""));
}

TEST(KeyDirectory, KeepsTheFirstPartitionUpToItsBound) {
  internal::KeyDirectory keys;
  const auto claim = [&](std::size_t number, std::size_t partition) {
    const ByteView key(reinterpret_cast<const char*>(&number), sizeof(number));
    return static_cast<std::size_t>(
        keys.claim(key, PartitionId(static_cast<std::int32_t>(partition))).value());
  };
  constexpr std::size_t kMax = internal::KeyDirectory::kKeysMax;
  for (std::size_t i = 0; i <= kMax; ++i) {
    ASSERT_EQ(claim(i, i % 7), i % 7);
  }
  EXPECT_TRUE(keys.is_full());
  for (std::size_t i = 0; i < kMax; i += 1001) {
    ASSERT_EQ(claim(i, 9), i % 7);
  }
  EXPECT_EQ(claim(kMax, 9), 9U);
}

}  // namespace
}  // namespace weir::key_placement_test
