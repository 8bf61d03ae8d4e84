#include "log/cluster/node/restart_watch.h"

#include <gtest/gtest.h>

namespace weir::log::restart_watch_test {
namespace {

MonotonicTime second(int number) {
  return MonotonicTime() + std::chrono::seconds(number);
}

enum class State { kActive, kStopping, kFenced };

BrokerImage node_two(State state) {
  BrokerImage node;
  node.broker_id = 2;
  node.fenced = state == State::kFenced;
  node.in_controlled_shutdown = state == State::kStopping;
  return node;
}

TEST(RestartWatch, CountsFromTheStartOfEachControlledShutdown) {
  RestartWatch watch;
  watch.observe(node_two(State::kActive), second(0));
  watch.observe(node_two(State::kStopping), second(10));
  watch.observe(node_two(State::kStopping), second(20));
  watch.observe(node_two(State::kActive), second(30));
  EXPECT_TRUE(watch.is_restarting(2, second(34)));
  EXPECT_FALSE(watch.is_restarting(1, second(34)));
  EXPECT_FALSE(watch.is_restarting(2, second(35)));

  watch.observe(node_two(State::kStopping), second(40));
  EXPECT_TRUE(watch.is_restarting(2, second(64)));
}

TEST(RestartWatch, IgnoresAnOldShutdownACrashAndAFailedStart) {
  RestartWatch watch;
  for (const State state : {State::kStopping, State::kActive, State::kFenced, State::kStopping}) {
    watch.observe(node_two(state), second(0));
    EXPECT_FALSE(watch.is_restarting(2, second(0)));
  }
}

}  // namespace
}  // namespace weir::log::restart_watch_test
