#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/key_history.h"
#include "tests/support/succeeds.h"

#include <weir/operators/session.h>
#include <weir/runtime/session_hash.h>

#include <gtest/gtest.h>

// Pipelines and session processors whose output topic grows.
namespace weir::test::growing_output_test {
namespace {

using testing::KeyHistory;
using testing::succeeds;
using Text = std::string;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOut{"out"};

// The log, whether the growth is ordered, and the guarantee.
class GrowingOutput : public ::testing::TestWithParam<std::tuple<Text, bool, Text>> {
 protected:
  GrowingOutput() {
    if (std::get<0>(GetParam()) == "memory") {
      world_.backend = &world_.memory;
    } else {
      // Without background work, the parents are sealed at once, and refuse every open batch.
      log::EmbeddedLogOptions settings;
      settings.files = &world_.files;
      settings.clock = &world_.clock;
      settings.background = false;
      settings.wal_file_bytes_min = settings.disk_reserve_bytes = 64U << 10U;
      settings.offsets_partitions = settings.transaction_partitions = 1;
      world_.embedded = log::EmbeddedLog::open("instant", settings).value();
      world_.backend = world_.embedded.get();
    }
    world_.create("in", 1);
    world_.create("out", 2);
  }
  static const Text& guarantee() { return std::get<2>(GetParam()); }
  void produce() {
    for (int i = 0; i < KeyHistory::kKeys; ++i) {
      const auto [key, value] = history_.next();
      world_.append({"in", PartitionId(0)}, key, value, world_.clock.now());
    }
  }
  void grow(std::int32_t partitions) const {
    Admin& admin = world_.backend->admin();
    if (std::get<1>(GetParam())) {
      ASSERT_TRUE(succeeds(admin.alter_topic("out", {{internal::kKeyHashSetting, "murmur2"}}, {})));
    }
    ASSERT_TRUE(succeeds(admin.grow_topic("out", partitions)));
  }
  void open_processor(SessionHandler handler) {
    SessionProcessorOptions options;
    options.group = "bots";
    options.topics = {"in"};
    options.outputs = {"out"};
    options.lanes.has_threads = false;
    options.lanes.commit_interval = std::chrono::milliseconds(20);
    if (guarantee() == "exactly_once_v2") {
      options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
    }
    processor_ =
        SessionProcessor::open(*world_.backend, world_.clock, options, std::move(handler)).value();
  }
  void run_processor() {
    for (int i = 0; i < 60; ++i) {
      ASSERT_TRUE(succeeds(processor_->run_once(Duration::zero())));
      world_.clock.advance(std::chrono::milliseconds(5));
    }
  }

  EmbeddedLogWorld world_;
  KeyHistory history_;
  std::unique_ptr<SessionProcessor> processor_;
};

INSTANTIATE_TEST_SUITE_P(, GrowingOutput,
                         ::testing::Combine(::testing::Values("memory", "embedded"),
                                            ::testing::Bool(),
                                            ::testing::Values("at_least_once", "exactly_once_v2")));

TEST_P(GrowingOutput, APipelineMovesEachKeyOnce) {
  StreamBuilder builder;
  builder.from(kIn).to(kOut);
  AppOptions options = world_.options();
  options.processing_guarantee = guarantee();
  options.early_commit = "never";
  const auto app = world_.make_app(std::move(builder).build(), options);
  ASSERT_TRUE(succeeds(app->start()));
  produce();
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  for (const std::int32_t partitions : {4, 12}) {
    produce();
    ASSERT_TRUE(succeeds(app->run_once(Duration::zero())));  // leaves records uncommitted
    grow(partitions);
    produce();
    ASSERT_TRUE(succeeds(drain(world_, *app)));
    history_.expect_in(*world_.backend, "out");
  }
  EXPECT_EQ(metric_total(*app, "weir_app_revivals_total"), 0);
}

TEST_P(GrowingOutput, ASessionProcessorMovesEachKeyOnce) {
  open_processor([](const SessionRecord& record, SessionContext& context) {
    return to_outcome(
        context.emit(0, {.key = record.session, .value = record.record.value, .headers = {}}));
  });
  produce();
  run_processor();
  produce();
  ASSERT_TRUE(succeeds(processor_->run_once(Duration::zero())));
  grow(6);
  produce();
  run_processor();
  history_.expect_in(*world_.backend, "out");
}

TEST_P(GrowingOutput, OutputsWithoutAKeyFollowTheirSession) {
  open_processor([](const SessionRecord& record, SessionContext& context) {
    return to_outcome(context.emit(0, {.key = {}, .value = record.session, .headers = {}}));
  });
  run_processor();
  grow(6);
  produce();
  run_processor();
  int count = 0;
  KeyHistory::read(*world_.backend, "out", [&](PartitionId partition, const RecordView& record) {
    EXPECT_EQ(partition.value(), static_cast<int>(session_hash(record.value.view()) % 6));
    ++count;
  });
  EXPECT_EQ(count, KeyHistory::kKeys);
}

}  // namespace
}  // namespace weir::test::growing_output_test
