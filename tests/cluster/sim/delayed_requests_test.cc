#include "tests/cluster/sim/scenario.h"

#include <gmock/gmock.h>

// KAFKA-17754: a request arrives after its client has timed out, repeated it and gone on.

namespace weir::log::sim {
namespace {

// Returns the violated invariant, if any.
std::string run_delayed_transactions(std::int16_t version, bool shares_connections) {
  Scenario run;
  run.cluster.create_topic({"ledger", 2, {}});
  SimTransactor& transactor = run.work.transactors.emplace_back(
      run.work.clients, "t",
      std::vector<TopicPartition>{{"ledger", PartitionId(0)}, {"ledger", PartitionId(1)}}, version);
  transactor.set_delay_percent(version >= 2 ? 15 : 50, shares_connections);
  for (std::size_t count = 1; count <= 20; ++count) {
    run.await("transactions end", [&] { return transactor.transactions() >= count; });
  }
  const std::string failure = run.finish();
  return run.simulation.violated_invariant().empty() ? "" : failure;
}

TEST(DelayedRequests, CannotTearATransactionOfVersion2) {
  EXPECT_EQ(run_delayed_transactions(2, true), "");
}

TEST(DelayedRequests, CannotEndATransactionOfVersion0) {
  EXPECT_EQ(run_delayed_transactions(0, false), "");
}

// This also shows that the checkers would notice a failure of the tests above.
TEST(DelayedRequests, DoTearATransactionOfVersion0OnASharedConnection) {
  EXPECT_THAT(run_delayed_transactions(0, true), ::testing::HasSubstr("a transaction"));
}

}  // namespace
}  // namespace weir::log::sim
