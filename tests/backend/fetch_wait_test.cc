#include "log/client/kafka/fetch_wait.h"

#include <gtest/gtest.h>

#include <vector>

namespace weir::log::kafka::fetch_wait_test {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Waits = std::vector<Duration>;

class FetchWaitTest : public ::testing::Test {
 protected:
  void respond_after(Duration held) {
    now_ += held;
    wait_.note_response(now_, held);
  }
  void idle(int fetches) {
    for (int i = 0; i < fetches; ++i) {
      respond_after(applied_.empty() ? milliseconds(100) : applied_.back());
    }
  }

  MonotonicTime now_ = seconds(100);
  Waits applied_;
  FetchWait wait_{now_, seconds(5), [this](Duration wait) { applied_.push_back(wait); }};
};

TEST_F(FetchWaitTest, IsLongAfterThreeQuietSecondsUntilAResponseComesEarly) {
  idle(29);
  EXPECT_FALSE(wait_.is_held(now_));
  idle(1);
  wait_.note_response(now_ + milliseconds(50), milliseconds(100));  // of another broker
  idle(10);
  EXPECT_EQ(applied_, Waits{seconds(5)});
  respond_after(seconds(2));
  EXPECT_EQ(applied_, (Waits{seconds(5), milliseconds(100)}));
  EXPECT_TRUE(wait_.is_held(now_ + seconds(4)));  // by another broker
  EXPECT_FALSE(wait_.is_held(now_ + seconds(5)));
  EXPECT_FALSE(wait_.delays_leader(now_));
}

TEST_F(FetchWaitTest, DelaysALeaderOnlyIfMetadataIsRequestedAfterAnEarlyResponse) {
  idle(31);
  wait_.note_metadata_request(now_);
  EXPECT_FALSE(wait_.delays_leader(now_));
  idle(32);
  wait_.note_response(now_, std::nullopt);
  wait_.note_metadata_request(now_);
  EXPECT_TRUE(wait_.delays_leader(now_));
  EXPECT_FALSE(wait_.delays_leader(now_ + seconds(5)));
}

}  // namespace weir::log::kafka::fetch_wait_test
