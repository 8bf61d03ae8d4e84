#include "tests/runtime/base/gated_reader.h"
#include "tests/support/log_fixture.h"

#include <weir/runtime/internal/growth_record.h>

namespace weir::log::gate_transactions_test {
namespace {

TEST(GrowthGateOnALog, PassesMarkersAndAbortedRecordsButNoOpenTransaction) {
  testing::LogFixture world;
  world.open();
  const Uuid id = world.create("t", 2).id;
  SinkOptions options;
  options.transactional_id = "id";
  const auto sink = world.log->make_sink(options).value();
  const SinkTopic topic = sink->open_topic("t")->handle;
  const RecordRef record{.key = {}, .value = ByteView("v"), .headers = {}};
  const auto write = [&] {
    ASSERT_TRUE(sink->begin().ok());
    ASSERT_TRUE(sink->send(topic, PartitionId(0), {&record, 1}).ok());
    ASSERT_TRUE(sink->flush().ok());
  };
  write();
  ASSERT_TRUE(sink->end(true).ok());  // offsets 0 and 1
  write();                            // offset 2
  const auto growth = weir::internal::TopicGrowth::parse("1>2:3").value();
  ASSERT_TRUE(weir::internal::write_growth_record(
                  *world.log, "t", {id, weir::internal::KeyHash::kMurmur2, 0, growth, {{}}})
                  .ok());

  testing::GatedReader committed(*world.log, {.read_committed = true});
  testing::GatedReader uncommitted(*world.log);
  committed.finished[0] = uncommitted.finished[0] = 1;
  EXPECT_EQ(committed.pending(1), "0@3");
  ASSERT_TRUE(sink->end(false).ok());
  EXPECT_EQ(committed.pending(1), "");
  EXPECT_EQ(uncommitted.pending(1), "0@3");
  committed.finished[0] = 0;
  EXPECT_EQ(committed.pending(1), "0@3");
}

}  // namespace
}  // namespace weir::log::gate_transactions_test
