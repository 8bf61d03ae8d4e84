#include "tests/server/net/served_log.h"

#include <weir/log/shared_log.h>

namespace weir::log::held_log_test {

class HeldDirectory : public net_testing::ServedLog {};

TEST_F(HeldDirectory, IsLeftCleanWithoutACallOfClose) {
  const std::string marker = scratch_.path("held/log/.kafka_cleanshutdown");
  {
    const auto held = SharedLog::open(scratch_.path("held"));
    ASSERT_TRUE(held.ok()) << held.error().message();
    ASSERT_TRUE((*held)->admin().create_topic({"t", 1, {}}).ok());
    EXPECT_FALSE(std::filesystem::exists(marker));
  }
  EXPECT_TRUE(std::filesystem::exists(marker));
}

}  // namespace weir::log::held_log_test
