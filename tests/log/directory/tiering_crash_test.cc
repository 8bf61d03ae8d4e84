#include "tests/log/directory/tiered_directory.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/logger.h>

#include <algorithm>

// The process dies at each request to the bucket and at each disk operation of a round.

namespace weir::log::tiering_crash_test {
namespace {

using test::kLines;
using test::MemoryBucket;
using test::succeeds;
using test::TieredDirectory;
using Fault = MemoryBucket::Fault;

enum class Work { kUpload, kRetention, kDisable, kTopicDeletion };

// The log start that `work` leads to.
Offset prepare(TieredDirectory& world, Work work) {
  world.start_with_topic();
  world.write_plain(7);
  if (work == Work::kUpload) {
    return Offset(0);
  }
  EXPECT_TRUE(succeeds(world.tier()));
  if (work == Work::kTopicDeletion) {
    EXPECT_TRUE(succeeds(world.log->delete_topic(kLines.topic)));
    return kNoOffset;
  }
  const TopicConfig change = work == Work::kRetention
                                 ? TopicConfig{{"retention.bytes", "1000"}}
                                 : TopicConfig{{"remote.storage.enable", "false"},
                                               {"remote.log.delete.on.disable", "true"}};
  EXPECT_TRUE(succeeds(world.log->alter_topic(kLines.topic, change, {})));
  return Offset(work == Work::kRetention ? 6 : 12);
}

void check_recovery(TieredDirectory& world, Work work, Offset final_start, bool applies_early) {
  world.start();
  EXPECT_TRUE(world.recovered_without_damage());
  world.bucket.apply_late_writes(applies_early ? SIZE_MAX : 0);
  if (work != Work::kTopicDeletion) {
    // No object is removed before the log start has passed it durably (KAFKA-15352).
    const Offset start = world.view()->offsets().log_start;
    EXPECT_TRUE(start == Offset(0) || start == final_start) << start.value();
    EXPECT_TRUE(world.has_all_from(start));
  }
  // No append is needed to bring the manifest up to date (Redpanda 8959).
  EXPECT_TRUE(succeeds(world.tier()));
  world.bucket.apply_late_writes();
  world.clock.advance(std::chrono::hours(25));
  EXPECT_TRUE(succeeds(world.tier()));
  if (work == Work::kTopicDeletion) {
    EXPECT_TRUE(std::ranges::none_of(world.bucket.objects(), [](const auto& object) {
      return object.first.starts_with("topics/");
    }));
    return;
  }
  EXPECT_TRUE(world.has_all_from(final_start));
  EXPECT_EQ(world.local_start(), Offset(12));
  EXPECT_EQ(world.view()->segments().size(), 1U);
  EXPECT_EQ(world.segment_keys(), world.named_keys());  // KAFKA-17062
  EXPECT_EQ(std::ssize(world.manifest().segments), (12 - final_start.value()) / 6);
}

struct TieringCrash : ::testing::TestWithParam<Work> {
  TieringCrash() { set_log_level(LogLevel::kOff); }
  ~TieringCrash() override { set_log_level(level); }
  const LogLevel level = log_level();
};

TEST_P(TieringCrash, AtEveryRequest) {
  for (const Fault fault : {Fault::kLoseReply, Fault::kApplyLate}) {
    for (std::uint64_t call = 0; !HasFailure(); ++call) {
      SCOPED_TRACE(fmt::format("fault {} at request {}", static_cast<int>(fault), call));
      TieredDirectory world(call);
      const Offset start = prepare(world, GetParam());
      world.bucket.crash_at(call, fault);
      // The disk stops with the process.
      world.disk.set_fault([&world](auto operation, const std::string&) {
        const bool reads = operation == weir::testing::MemoryFileSystem::Operation::kRead;
        return world.bucket.has_failed() && !reads ? Error(Errc::kIo, "dead") : Status();
      });
      world.tier().ignore("it is interrupted");
      world.disk.set_fault({});
      if (!world.bucket.has_failed()) {
        EXPECT_GT(call, 3U);
        break;
      }
      world.cut_power();
      check_recovery(world, GetParam(), start, call % 2 == 0);
    }
  }
}

TEST_P(TieringCrash, AtEveryDiskOperation) {
  for (std::uint64_t operation = 0; !HasFailure(); ++operation) {
    SCOPED_TRACE(fmt::format("operation {}", operation));
    TieredDirectory world(weir::testing::seed_of_run() + operation);
    const Offset start = prepare(world, GetParam());
    world.disk.cut_power_at(operation);
    world.bucket.set_fault_hook([&world](auto, const std::string&) {
      return world.disk.power_is_off() ? Fault::kLoseRequest : Fault::kNone;
    });
    world.tier().ignore("it is interrupted");
    world.log->checkpoint().ignore("it is interrupted");
    world.bucket.set_fault_hook({});
    if (!world.disk.power_is_off()) {
      break;
    }
    world.cut_power();
    check_recovery(world, GetParam(), start, false);
  }
}

// The process lives on, and the request is applied just before the next write of the manifest.
TEST(TieringFaults, EveryRequestCanFailAlone) {
  for (const Fault fault : {Fault::kLoseRequest, Fault::kApplyLate}) {
    for (std::uint64_t call = 0; !HasFailure(); ++call) {
      SCOPED_TRACE(fmt::format("fault {} at request {}", static_cast<int>(fault), call));
      TieredDirectory world;
      prepare(world, Work::kUpload);
      world.bucket.fail_at(call, fault);
      world.tier().ignore("it may fail");
      if (!world.bucket.has_failed()) {
        break;
      }
      world.bucket.set_fault_hook([&world](auto operation, const std::string&) {
        world.bucket.apply_late_writes(operation == MemoryBucket::Operation::kPut ? 1 : 0);
        return Fault::kNone;
      });
      EXPECT_TRUE(succeeds(world.tier()));
      EXPECT_EQ(world.local_start(), Offset(12));
      EXPECT_TRUE(world.has_all_from(Offset(0)));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Works, TieringCrash,
                         ::testing::Values(Work::kUpload, Work::kRetention, Work::kDisable,
                                           Work::kTopicDeletion));

}  // namespace
}  // namespace weir::log::tiering_crash_test
