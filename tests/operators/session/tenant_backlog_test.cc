// One tenant's backlog beside another tenant, in virtual time.
#include "operators/commit/lane_map_topic.h"
#include "tests/operators/session/session_world.h"
#include "tests/support/captured_log.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/crc32c.h>
#include <weir/runtime/lane_map.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <span>

namespace weir::tenant_backlog_test {
namespace {

using std::chrono::milliseconds;
using ::testing::Contains;
using Text = std::string;
using Batch = std::span<const Record<Text, Text>>;

constexpr std::uint64_t kBufferBytes = 4U << 20U;

// A session's tenant is its first letter. A value is the number of the record in its session, and
// the state is the number of the next one.
struct TenantWorld : testing::SessionWorld {
  TenantWorld(HotSession hot, std::uint32_t batch) : SessionWorld(1) {
    options.lanes.hot = hot;
    options.lanes.batch_records_max = batch;
    options.lanes.tenant_rate_max = 1;
    options.lanes.buffer_bytes_max = kBufferBytes;
    options.lanes.commit_interval = milliseconds(100);
    options.tenant_of = [](ByteView session) { return Text(session.substr(0, 1)); };
  }
  void flood(char tenant, int sessions, int records, std::size_t bytes = 0) {
    const auto sink = backend.make_sink({}).value();
    const std::uint32_t topic = sink->open_topic("chat")->handle;
    for (int i = 0; i < records; ++i) {
      const Text key = tenant + std::to_string(i % sessions);
      const Text value = std::to_string(sent[key]++) + Text(bytes, ' ');
      const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
      ASSERT_TRUE(sink->send(topic, PartitionId(0), {&record, 1}).ok());
    }
    ASSERT_TRUE(sink->flush().ok());
    total += records;
  }
  void start() {
    open(typed_session_handler<Text, Text, Text, Text, std::int64_t>(
        [this](Batch batch, auto& lane) {
          for (const auto& record : batch) {
            EXPECT_EQ(std::stoll(record.value), lane.state().value_or(0)) << record.key;
            lane.state() = lane.state().value_or(0) + 1;
            called.push_back(record.key);
          }
          clock.advance(call_time);
          return Outcome::ok();
        }));
  }
  bool has_committed(const Text& session) const {
    const auto state = processor->query_value(session, "state");
    return state.ok() && state->has_value();
  }
  // For at most 3 s.
  void run_until_committed(const Text& session) {
    const MonotonicTime end = clock.monotonic() + std::chrono::seconds(3);
    while (clock.monotonic() < end && !has_committed(session)) {
      run_ok(1);
      ASSERT_LT(processor->signals().bytes, kBufferBytes);
    }
    EXPECT_TRUE(has_committed(session)) << session;
  }
  void run_to_end() {
    for (int round = 0; round < 20'000 && committed() < total; ++round) {
      run_ok(1);
    }
    EXPECT_EQ(committed(), total);
  }

  std::map<Text, int> sent;
  int total = 0;
  std::vector<Text> called;
  Duration call_time{};
};

TEST(TenantBacklog, DelaysNoOtherTenant) {
  struct Shape {
    int sessions;
    int records;
    std::size_t bytes;
  };
  for (const HotSession hot : {HotSession::kAuto, HotSession::kSpill, HotSession::kPause}) {
    for (const std::uint32_t batch : {1U, 100U}) {
      for (const Shape shape : {Shape{1'000, 10'000, 0}, Shape{20'000, 20'000, 0},
                                Shape{1, 5'000, 0}, Shape{100, 1'000, 10'000}}) {
        SCOPED_TRACE(::testing::Message() << static_cast<int>(hot) << " " << batch << " "
                                          << shape.sessions << " sessions");
        TenantWorld world(hot, batch);
        world.flood('a', shape.sessions, shape.records, shape.bytes);
        world.flood('b', 1, 1);
        world.start();
        world.run_until_committed("b0");
      }
    }
  }
}

TEST(TenantBacklog, LeavesFullLanesOfManySessionsToTheirTenant) {
  TenantWorld world(HotSession::kAuto, 1);
  world.options.lanes.lane_records_max = 4;
  world.flood('a', 100, 5'000);
  world.flood('c', 100, 5'000);
  world.flood('b', 1, 1);
  world.start();
  world.run_until_committed("b0");
}

TEST(TenantBacklog, TakesTurnsWithOthersWhenTheHandlerIsSlowerThanTheLimit) {
  TenantWorld world(HotSession::kAuto, 1);
  world.options.lanes.tenant_rate_max = 1'000;
  world.call_time = milliseconds(50);
  world.flood('a', 500, 500);
  world.flood('b', 1, 1);
  world.start();
  world.run_until_committed("b0");
}

TEST(TenantBacklog, ThatFillsTheWindowIsReported) {
  const testing::CapturedLog log;
  TenantWorld world(HotSession::kAuto, 1);
  world.options.lanes.window_records_max = 4'000;
  world.flood('a', 100, 5'000);
  world.start();
  world.run_ok();
  EXPECT_THAT(log.text(), ::testing::HasSubstr("delays the other tenants"));
}

TEST(TenantBacklog, KeepsTheOrderOfASessionThatChangesItsTenant) {
  TenantWorld world(HotSession::kPause, 1);
  world.options.lanes.tenant_rate_max = 1e6;
  world.options.tenant_of = [calls = 0](ByteView) mutable {
    return std::to_string(++calls / 4'000);
  };
  world.flood('a', 100, 12'000);
  world.start();
  world.run_to_end();
  EXPECT_GT(world.processor->signals().spilled, 0U);
}

TEST(TenantBacklog, OfTooManyTenantsIsReported) {
  // More than can wait in the log, and so many that none exceeds its assured share.
  for (const auto& [tenants, records] : {std::pair(100, 40'000), std::pair(2'000, 12'000)}) {
    const testing::CapturedLog log;
    TenantWorld world(HotSession::kPause, 1);
    world.options.tenant_of = {};
    world.flood('a', tenants, records);
    world.start();
    world.run_ok();
    EXPECT_THAT(log.text(), ::testing::HasSubstr("delays the other tenants")) << tenants;
  }
}

TEST(TenantBacklog, StaysWithinTheMemoryBudget) {
  constexpr int kRecords = 100'000;
  const MemoryBudget::Limit limit(16U << 20U);
  const testing::CapturedLog log;
  TenantWorld world(HotSession::kAuto, 1);
  world.flood('a', 100, kRecords, 100);  // a limit can be exceeded by one poll
  world.start();
  for (int i = 0; i < 20; ++i) {
    world.run_ok();
  }
  const SessionSignals signals = world.processor->signals();
  const std::size_t used = MemoryBudget::process().used(MemoryUse::kSessions);
  EXPECT_GT(used, signals.bytes + (24 * signals.spilled / 2));
  EXPECT_LE(used, MemoryBudget::process().share(MemoryUse::kSessions));
  EXPECT_THAT(log.text(), ::testing::HasSubstr("delays the other tenants"));
}

TEST(TenantBacklog, ThatRetentionDeletesIsReportedAndTheRestHandledInOrder) {
  const testing::CapturedLog log;
  TenantWorld world(HotSession::kPause, 1);
  world.options.lanes.tenant_rate_max = 1'000;
  world.flood('a', 6'000, 6'000, 500);
  world.flood('b', 1, 1);
  world.start();
  world.run_until_committed("b0");
  ASSERT_TRUE(world.backend.admin().delete_records({"chat", PartitionId(0)}, Offset(5'900)).ok());
  world.run_to_end();
  EXPECT_THAT(log.text(),
              ::testing::HasSubstr("were deleted from chat-0 before they were handled"));
  ASSERT_GT(world.called.size(), 100U);
  for (std::size_t i = 0; i < 100; ++i) {
    EXPECT_EQ(world.called[world.called.size() - 100 + i], "a" + std::to_string(5'900 + i));
  }
}

TEST(TenantBacklog, HasALaneMapThatIsFoundByItsChecksumOrTheInvertedOneOfVersion07) {
  LaneMap map{.base = Offset(0), .last = Offset(9'000)};
  map.form = LaneMap::Form::kOffsets;
  for (std::int64_t i = 0; i < 9'000; ++i) {
    map.unfinished.emplace_back(i);
  }
  CommitMetadata metadata;
  metadata.lane_map = encode_lane_map({&map, 1}, internal::kLaneMapBytesMax);
  const std::string bytes = internal::take_lane_map(metadata);
  const std::uint32_t checksum = crc32c(bytes);
  EXPECT_EQ(metadata.processors.at(internal::kLaneMapChecksumEntry), std::int64_t{checksum});

  testing::MemoryBackend log(system_clock());
  const std::string topic = internal::lane_map_topic_of("g", "in");
  ASSERT_TRUE(log.admin().create_topic({topic, 1, {}}).ok());
  const std::unique_ptr<RecordSink> sink = log.make_sink({}).value();
  const RecordRef record{.key = internal::kLaneMapKey, .value = ByteView(bytes), .headers = {}};
  ASSERT_TRUE(sink->send(sink->open_topic(topic)->handle, PartitionId(0), {&record, 1}).ok());
  ASSERT_TRUE(sink->flush().ok());
  const auto map_with = [&](std::uint32_t stored) -> std::string {
    metadata.processors[internal::kLaneMapChecksumEntry] = stored;
    CommittedOffset committed{Offset(0), kNoLeaderEpoch, encode_commit_metadata(metadata)};
    return internal::put_lane_map_back(log, "g", {"in", PartitionId(0)}, committed).ok()
               ? decode_commit_metadata(committed.metadata).value().lane_map
               : "refused";
  };
  EXPECT_EQ(map_with(checksum), bytes);
  EXPECT_EQ(map_with(~checksum), bytes);
  EXPECT_EQ(map_with(checksum + 1), "refused");
}

// The second run has no limit, and must still know what the first one has finished.
TEST(TenantBacklog, IsHandledOnceAndInOrderAcrossCrashes) {
  // Lane maps by sessions, and by offsets.
  for (const auto& [batch, sessions] : {std::pair(1U, 9'000), std::pair(100U, 66'000)}) {
    TenantWorld world(HotSession::kAuto, batch);
    world.flood('a', sessions, sessions + 3'000);
    world.flood('b', 1, 1);
    world.start();
    world.run_until_committed("b0");
    for (const double rate : {0.0, 1e6}) {
      world.processor.reset();
      world.options.lanes.tenant_rate_max = rate;
      world.options.lanes.rate_max = rate == 0 ? 10 : 0;
      world.start();
      world.run_ok();
    }
    world.run_to_end();
    EXPECT_THAT(world.called, Contains("b0").Times(1));
    EXPECT_GT(world.processor->signals().spilled, 0U);
  }
}

}  // namespace
}  // namespace weir::tenant_backlog_test
