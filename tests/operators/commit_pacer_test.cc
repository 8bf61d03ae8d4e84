#include "operators/app/commit_pacer.h"

#include <gtest/gtest.h>

namespace weir::test::commit_pacer_test {
namespace {

using internal::CommitPacer;
using Input = CommitPacer::Input;
using Ms = std::chrono::milliseconds;

constexpr MonotonicTime kStart = MonotonicTime() + std::chrono::hours(1);
constexpr CommitPacer::Options kBatching{
    .interval = Ms(100), .transaction_timeout = Ms(60'000), .batches_backlog = true};

CommitPacer after(std::size_t records, Input input,
                  const CommitPacer::Options& options = kBatching) {
  CommitPacer pacer(options);
  pacer.begin_interval(kStart);
  pacer.processed(records);
  pacer.observe(input);
  return pacer;
}

TEST(CommitPacer, ABatchGrowsWithItsRecordsUpToTwoSeconds) {
  EXPECT_EQ(after(10, Input::kBacklog).until_due(kStart), Ms(100));
  EXPECT_EQ(after(5'000, Input::kBacklog).until_due(kStart), Ms(500));
  EXPECT_EQ(after(5'000'000, Input::kBacklog).until_due(kStart), Ms(2'000));
}

TEST(CommitPacer, ABatchStaysFarFromTheTransactionTimeout) {
  CommitPacer::Options options = kBatching;
  options.transaction_timeout = Ms(4'000);
  EXPECT_EQ(after(5'000'000, Input::kBacklog, options).until_due(kStart), Ms(500));
}

TEST(CommitPacer, KeepsTheIntervalWithoutABacklogOrOnRequest) {
  EXPECT_EQ(after(5'000'000, Input::kLive).until_due(kStart), Ms(100));
  CommitPacer::Options options = kBatching;
  options.batches_backlog = false;
  EXPECT_EQ(after(5'000'000, Input::kBacklog, options).until_due(kStart), Ms(100));
}

TEST(CommitPacer, DoesNotWaitForABacklogBeyondTheInterval) {
  EXPECT_EQ(after(5'000'000, Input::kBacklog).wait_max(kStart + Ms(70)), Ms(30));
}

TEST(CommitPacer, CommitsOnceAtTheEndOfTheInput) {
  CommitPacer pacer = after(1, Input::kEnded);
  EXPECT_EQ(pacer.until_due(kStart), Ms(0));
  pacer.committed(kStart);
  EXPECT_EQ(pacer.until_due(kStart), Ms(100));
}

TEST(CommitPacer, ATimeoutLimitsABatchToo) {
  CommitPacer pacer = after(1, Input::kBacklog);
  pacer.timed_out();
  EXPECT_EQ(pacer.until_due(kStart), Ms(0));
}

}  // namespace
}  // namespace weir::test::commit_pacer_test
