#include "tests/server/net/served_log.h"

#include <weir/log/shared_log.h>

namespace weir::log::attach_path_test {

class AttachPath : public net_testing::ServedLog {};

TEST_F(AttachPath, FollowsALinkBeforeGoingToItsParent) {
  serve();
  std::filesystem::create_directory_symlink(scratch_.path("data/wal"), scratch_.path("link"));
  const auto attached = SharedLog::open(scratch_.path("link/.."));
  ASSERT_TRUE(attached.ok()) << attached.error().message();
  EXPECT_EQ((*attached)->embedded(), nullptr);
}

}  // namespace weir::log::attach_path_test
