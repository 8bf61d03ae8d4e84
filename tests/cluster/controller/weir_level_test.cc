#include "tests/cluster/controller/controller_rig.h"

#include <gmock/gmock.h>

namespace weir::log::control::weir_level_test {

using ::testing::HasSubstr;

struct WeirLevel : ThreeNodes {
  // Leaves the log as another release would have, and starts a controller on it.
  void start_on_stored_level(const std::string& level) {
    state().write(
        ConfigMetadataRecord{ConfigMetadataRecord::kBrokerResource, "", "weir.version", level});
    fail_over();
    commit();
  }
};

TEST_F(WeirLevel, IsStoredWithKafkasLevelsInANewCluster) {
  commit();
  EXPECT_EQ(committed.weir_level(), 2);
  EXPECT_EQ(committed.features(), (Features{.transaction = 2, .group = 1, .share = 1, .epoch = 1}));
}

TEST_F(WeirLevel, IsRaisedOnceByAStartingController) {
  for (const char* const level : {"0", "1"}) {
    const std::int64_t epoch = state().image().features().epoch;
    start_on_stored_level(level);
    EXPECT_EQ(committed.weir_level(), 2);
    EXPECT_EQ(committed.features().epoch, epoch + 1);
    fail_over();
    EXPECT_EQ(state().queued(), 0U);
  }
}

TEST_F(WeirLevel, OfALaterReleaseIsKeptAndRefusesThisOne) {
  start_on_stored_level("3");
  EXPECT_EQ(committed.weir_level(), 3);
  const std::int64_t epoch = epoch_of(2);
  const ControllerResult refused = brokers().register_node(registration(2, true), now);
  EXPECT_EQ(refused.code, 35);
  EXPECT_THAT(refused.message, HasSubstr("supports weir.version 2, but the cluster needs 3"));
  EXPECT_EQ(epoch_of(2), epoch);
}

}  // namespace weir::log::control::weir_level_test
