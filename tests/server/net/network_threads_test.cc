#include "log/server/socket/network_threads.h"

#include <gtest/gtest.h>

#include <latch>
#include <set>
#include <thread>

namespace weir::log::network_threads_test {

TEST(NetworkThreads, RunTheirTransfersAtOnceAndAllElseInTurn) {
  constexpr int kThreads = 4;
  const auto threads = NetworkThreads::start(kThreads).value();
  std::latch transferring(kThreads);
  std::latch finished(kThreads);
  std::set<std::thread::id> seen;
  int running = 0;
  const auto task = [&] {
    threads->in_parallel([&] { transferring.arrive_and_wait(); });
    ++running;
    seen.insert(std::this_thread::get_id());
    std::this_thread::yield();
    EXPECT_EQ(--running, 0);
    finished.count_down();
  };
  threads->first().post([&] {
    for (int i = 0; i < kThreads; ++i) {
      threads->next().post(task);
    }
  });
  finished.wait();
  threads->stop([] {});
  EXPECT_EQ(std::ssize(seen), kThreads);
}

}  // namespace weir::log::network_threads_test
