#include "log/client/kafka/broker_liveness.h"

#include <gtest/gtest.h>

namespace weir::log::kafka::broker_liveness_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Connections = std::vector<ConnectionActivity>;
using Descriptors = std::vector<int>;

class BrokerLivenessTest : public ::testing::Test {
 protected:
  BrokerLivenessTest() { liveness_.learn(all_); }
  Descriptors closed(const BrokerAddresses& listed, const Connections& connections) {
    Descriptors descriptors;
    for (const ConnectionActivity& dead : liveness_.judge(now_, listed, connections)) {
      descriptors.push_back(dead.descriptor);
    }
    return descriptors;
  }

  const BrokerAddresses all_ = {"a:1", "b:1", "c:1"};
  const BrokerAddresses without_c_ = {"a:1", "b:1"};
  const Connections c_is_silent_ = {{1, "a:1", seconds(60), {}, {}},
                                    {2, "c:1", seconds(60), seconds(3), seconds(2)},
                                    {3, "c:1", milliseconds(10), milliseconds(10), {}}};
  MonotonicTime now_ = minutes(60);
  BrokerLiveness liveness_;
};

TEST_F(BrokerLivenessTest, AsksOnlyWhileABrokerIsSilentAndNotThatBroker) {
  EXPECT_TRUE(liveness_
                  .witnesses(Connections{{1, "a:1", seconds(60), {}, {}},
                                         {2, "a:1", seconds(60), seconds(50), seconds(50)}})
                  .empty());
  EXPECT_EQ(liveness_.witnesses(c_is_silent_), without_c_);
  BrokerLiveness alone;
  alone.learn({"c:1"});
  EXPECT_TRUE(alone.witnesses(c_is_silent_).empty());
}

TEST_F(BrokerLivenessTest, SuspectsNoBrokerThatOwesNoResponse) {
  Connections idle = {{1, "a:1", seconds(60), seconds(4), {}, false},
                      {2, "c:1", seconds(60), seconds(4), {}, false}};
  EXPECT_TRUE(liveness_.witnesses(idle).empty());
  idle.back().is_awaited = true;
  EXPECT_EQ(liveness_.witnesses(idle), without_c_);
}

TEST_F(BrokerLivenessTest, KeepsASilentBrokerThatIsListed) {
  EXPECT_EQ(closed(all_, {{1, "c:1", minutes(10), minutes(5), minutes(5)}}), Descriptors{});
  EXPECT_FALSE(liveness_.is_gone(now_, "c:1"));
}

TEST_F(BrokerLivenessTest, KeepsARemovedBrokerThatResponds) {
  EXPECT_EQ(closed(without_c_, {{1, "c:1", seconds(60), milliseconds(100), {}},
                                {2, "c:1", seconds(60), seconds(50), {}}}),
            Descriptors{});
  EXPECT_FALSE(liveness_.is_gone(now_, "c:1"));
}

TEST_F(BrokerLivenessTest, GivesUpASilentRemovedBrokerUntilItIsListedAgain) {
  EXPECT_EQ(closed(without_c_, c_is_silent_), (Descriptors{2, 3}));
  EXPECT_EQ(liveness_.substitutes(), without_c_);
  EXPECT_EQ(liveness_.witnesses({}), without_c_);
  now_ += minutes(1);
  closed(without_c_, {});
  liveness_.learn(all_);  // an outdated response
  EXPECT_TRUE(liveness_.is_gone(now_, "c:1"));
  closed(all_, {});
  EXPECT_FALSE(liveness_.is_gone(now_, "c:1"));
  EXPECT_TRUE(liveness_.substitutes().empty());
}

TEST_F(BrokerLivenessTest, RefusesNothingWithoutCurrentMetadataOrForEver) {
  closed(without_c_, c_is_silent_);
  EXPECT_FALSE(liveness_.is_gone(now_ + seconds(6), "c:1"));
  now_ += minutes(6);
  closed(without_c_, {});
  EXPECT_FALSE(liveness_.is_gone(now_, "c:1"));
  EXPECT_TRUE(liveness_.witnesses({}).empty());
}

TEST_F(BrokerLivenessTest, ClosesAStuckBootstrapConnectionOnlyIfItPrecedesARemoval) {
  const Connections bootstrap = {{1, "alias:1", seconds(60), seconds(9), seconds(2)},
                                 {2, "alias:1", seconds(60), seconds(9), {}}};
  EXPECT_EQ(closed(all_, bootstrap), Descriptors{});
  EXPECT_EQ(closed(without_c_, bootstrap), Descriptors{1});
  EXPECT_FALSE(liveness_.is_gone(now_, "alias:1"));
  now_ += seconds(61);
  EXPECT_EQ(closed(without_c_, bootstrap), Descriptors{});
}

}  // namespace weir::log::kafka::broker_liveness_test
