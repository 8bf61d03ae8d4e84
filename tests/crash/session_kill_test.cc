#include "tests/crash/killing.h"
#include "tests/crash/support/session_ledger.h"
#include "tests/support/size_of_run.h"

#include <weir/log/embedded_log.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

// kill -9 in the middle of 1,000 sessions with 10 % failures, between the steps of a commit and at
// any time, over and over on the same directory: no inversion, no skip.
namespace weir::crash::session_kill_test {
namespace {

std::vector<Point> kill_points() {
  return {Point::kChangelogWritten,
          Point::kOffsetsSent,
          Point::kOffsetsCommitted,
          Point::kPromoted,
          Point::kAppend,
          Point::kSync,
          Point::kClose};
}

class SessionKilling final : public Killing {
 public:
  SessionKilling(Guarantee guarantee, std::uint64_t seed)
      : Killing("crash_sessions", kill_points(), seed), guarantee_(guarantee), ledger_(guarantee) {}

  void drain() {
    is_draining_ = true;
    run_to_end();
  }
  void print() const {
    print_kills();
    fmt::print("messages={} answers={} repeated={} letters={} commits={}\n", ledger_.messages(),
               ledger_.answers(), ledger_.repeated(), ledger_.letters(), commits_);
  }
  void expect_that_all_happened() const {
    EXPECT_TRUE(has_hit_every_point());
    EXPECT_GT(ledger_.answers(), 0U);
    EXPECT_GT(ledger_.letters(), 0U);
    EXPECT_GT(commits_, 0);
  }

 private:
  std::string first_number() override {
    const int first = guarantee_ == Guarantee::kExactlyOnce ? 2 : 0;
    return std::to_string(first + (is_draining_ ? 1 : 0));
  }
  std::uint64_t passes(Point point) const override {
    switch (point) {
      case Point::kAppend:
      case Point::kSync:
        return 60;
      case Point::kClose:
        return static_cast<std::uint64_t>(changes_of_close());
      default:
        return 8;
    }
  }
  void take(const std::string& what, Words& words) override {
    if (what == "commit") {
      ++commits_;
    } else if (what != "ready") {
      ADD_FAILURE() << what << " " << words.text() << " " << words.text() << " " << words.number();
    }
  }
  void check(const Run& /*run*/) override {
    log::EmbeddedLogOptions options;
    options.background = false;
    options.offsets_partitions = 2;
    auto log = log::EmbeddedLog::open(directory(), options);
    ASSERT_TRUE(log.ok()) << log.error().to_string();
    if (is_draining_) {
      ledger_.check_drained(**log);
    } else {
      ledger_.check_after_crash(**log);
    }
    // No close(): the next start recovers once more.
  }

  const Guarantee guarantee_;
  SessionLedger ledger_;
  bool is_draining_ = false;
  int commits_ = 0;
};

void kill_over_and_over(Guarantee guarantee) {
  const std::uint64_t seed = weir::testing::seed_of_run();
  SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", seed));
  fmt::print("seed={}\n", seed);
  SessionKilling killing(guarantee, seed);
  killing.run(weir::testing::is_full_run() ? 200 : 20);
  killing.drain();
  killing.print();
  killing.expect_that_all_happened();
}

TEST(SessionKill, NoSessionIsInvertedOrSkippedWhereverTheProcessIsKilled) {
  kill_over_and_over(Guarantee::kAtLeastOnce);
}

// And exactly once nothing is repeated, neither in the answers nor in the state.
TEST(SessionKill, ExactlyOnceNothingIsRepeatedWhereverTheProcessIsKilled) {
  kill_over_and_over(Guarantee::kExactlyOnce);
}

}  // namespace
}  // namespace weir::crash::session_kill_test
