#include "operators/commit/store_lifecycle.h"
#include "operators/query/store_registry.h"
#include "operators/upgrade/changelog_editor.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/testing/manual_executor.h>

#include <latch>
#include <thread>

namespace weir::test::shared_state_test {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using testing::succeeds;

TEST(SharedState, IsNotMigratedWhileAnotherInstanceRuns) {
  SharedLogWorld world;
  ASSERT_TRUE(world.admin().create_topic({"lines", 1, {}}).ok());
  ASSERT_TRUE(world.admin().create_topic({"word-counts", 1, {}}).ok());
  const auto first = world.make_app(word_count(), world.options());
  ASSERT_TRUE(succeeds(first->start()));
  ASSERT_TRUE(succeeds(step_until(world, *first, [&] { return first->stores().at(0).is_ready; })));
  const auto start_without_store = [&] {
    StreamBuilder builder;
    builder.from(kLines).to(Topic<std::string, std::string>{"word-counts"});
    AppOptions options = world.options();
    options.state_dir = "second";
    return world.make_app(std::move(builder).build(), options)->start();
  };

  const Status refused = start_without_store();
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().to_string(), HasSubstr("another instance is running"));
  EXPECT_TRUE(world.admin().describe_topic("wc-counts-changelog").ok());
  ASSERT_TRUE(succeeds(first->stop(seconds(5))));
  EXPECT_TRUE(succeeds(start_without_store()));
  EXPECT_FALSE(world.admin().describe_topic("wc-counts-changelog").ok());
}

// The open transaction hides the committed record after it.
TEST(SharedState, IsNotMigratedBehindAnOpenTransaction) {
  SharedLogWorld world;
  ASSERT_TRUE(world.admin().create_topic({"lines", 1, {}}).ok());
  ASSERT_TRUE(world.admin().create_topic({"word-counts", 1, {}}).ok());
  ASSERT_TRUE(succeeds(world.make_app(word_count(), world.options())->start()));
  const auto write = [](RecordSink& sink) {
    const RecordRef record{.key = ByteView("a"), .value = ByteView("a"), .headers = {}};
    const SinkTopic topic = sink.open_topic("wc-counts-repartition").value().handle;
    return sink.send(topic, PartitionId(0), {&record, 1}).ok() && sink.flush().ok();
  };
  const auto killed = world.make_sink({.client_id = {}, .transactional_id = "unlisted"}).value();
  ASSERT_TRUE(killed->begin().ok() && write(*killed) && write(*world.make_sink({}).value()));
  StreamBuilder builder;
  builder.from(kLines).to(Topic<std::string, std::string>{"word-counts"});
  const Topology without_store = std::move(builder).build();
  const auto refusal = [&] {
    const Status started = world.make_app(without_store, world.options())->start();
    return started.ok() ? "started" : started.error().to_string();
  };

  EXPECT_THAT(refusal(), HasSubstr("transaction open in wc-counts-repartition-0"));
  ASSERT_TRUE(killed->end(false).ok());
  EXPECT_THAT(refusal(), HasSubstr("has unread records"));
}

TEST(SharedState, ARecreatedChangelogIsDetectedWithoutTopicIds) {
  for (const std::string stored : {"b", "from the deleted topic"}) {
    UpgradeWorld world;
    world.send("abcde");
    const auto lifecycle =
        internal::StoreLifecycle::open({.store = {.name = "s", .mode = state::StoreMode::kMemory},
                                        .changelog = {"in", PartitionId(0)}},
                                       world.clock)
            .value();
    ASSERT_TRUE(succeeds(lifecycle->store().put("b", ByteView(stored), 1000)));
    ASSERT_TRUE(succeeds(
        lifecycle->store().promote({Uuid(), Offset(2), kNoLeaderEpoch, world.clock.now()})));
    EXPECT_EQ(lifecycle->prepare_restore(world.memory).value().start.next_offset,
              Offset(stored == "b" ? 2 : 0));
  }
}

TEST(SharedState, AnInterruptedRewriteOfAChangelogIsRepeatedWithoutTopicIds) {
  World world;
  world.make_topic("changelog", 1);
  const auto lifecycle =
      internal::StoreLifecycle::open({.store = {.name = "s", .mode = state::StoreMode::kMemory},
                                      .changelog = {"changelog", PartitionId(0)}},
                                     world.clock)
          .value();
  ASSERT_TRUE(succeeds(lifecycle->store().put("a", ByteView("1"), 1000)));
  ASSERT_TRUE(succeeds(lifecycle->store().put("b", ByteView("2"), 1000)));
  ASSERT_TRUE(
      succeeds(lifecycle->store().promote({Uuid(), Offset(9), kNoLeaderEpoch, world.clock.now()})));
  world.memory.fail_next(testing::MemoryBackend::FaultPoint::kSend, Error(Errc::kIo, "outage"));
  ASSERT_FALSE(lifecycle->prepare_restore(world.memory).ok());
  world.produce("changelog", 0, {{ByteView("a"), ByteView("1"), 1000, {}}});  // what got through

  ASSERT_TRUE(lifecycle->prepare_restore(world.memory).ok());
  EXPECT_EQ(world.memory.records({"changelog", PartitionId(0)}).back().key, "b");
}

TEST(SharedState, WindowsMoveToThePartitionOfTheirRecordKey) {
  UpgradeWorld world;
  for (char window = 0; window < 20; ++window) {
    const std::string key = "key" + std::string(12, window);
    world.produce("in", 0, {{ByteView(key), ByteView("v"), 1000, {}}});
  }
  internal::PlanRegistry registry(world.memory);
  const internal::ChangelogEditor editor(world.memory, "in", internal::ChangelogKind::kStore,
                                         {.suffix = 12});
  ASSERT_TRUE(succeeds(editor.redistribute(7, registry)));
  EXPECT_EQ(world.memory.records({"in", partition_for_key("key", 7)}).size(), 20U);
}

TEST(SharedState, AQueryForARemoteKeyNamesItsOwner) {
  const auto registry =
      std::make_shared<internal::StoreRegistry>("app", std::vector<internal::PlanStore>());
  registry->declare("s", {});
  registry->open();
  registry->set_remote("s", 1, {{0, "other:80"}});
  const ReadOnlyByteStore rows(registry, "s", Duration::zero());
  EXPECT_THAT(rows.get("key").error().to_string(), HasSubstr("other:80"));
  EXPECT_TRUE(succeeds(rows.scan({}, [](const ReadOnlyByteStore::Row&) { return true; })));
  EXPECT_EQ(registry->describe().at(0).remote_partitions, std::vector{0});
}

TEST(SharedState, AKeyThatArrivesDuringAQueryIsNotReportedAbsent) {
  World world;
  const auto open = [&] {
    const state::StoreOptions options{.name = "s", .mode = state::StoreMode::kMemory};
    return state::KeyValueStore::open(options, nullptr, nullptr, world.clock).value();
  };
  const auto arriving = open();
  const auto empty = open();
  ASSERT_TRUE(succeeds(arriving->put("key", ByteView("v"), 1000)));
  ASSERT_TRUE(succeeds(arriving->promote({})));
  const PartitionId home = partition_for_key("key", 2);
  for (int round = 0; round < 200; ++round) {
    const auto registry =
        std::make_shared<internal::StoreRegistry>("app", std::vector<internal::PlanStore>());
    registry->declare("s", {});
    registry->open();
    registry->set_remote("s", 2, {{home.value(), "other:80"}});
    // The query skips the remote partition and waits for the other one.
    std::latch started(1);
    const std::jthread query([&] {
      started.count_down();
      const auto row = ReadOnlyByteStore(registry, "s", std::chrono::minutes(1)).get("key");
      EXPECT_TRUE(!row.ok() || row->has_value());
    });
    started.wait();
    registry->publish(*arriving, home, 2);
    registry->publish(*empty, PartitionId(1 - home.value()), 2);
  }
}

}  // namespace
}  // namespace weir::test::shared_state_test
