#include "tests/operators/session/exactly_once_world.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

// Random lives of a session processor exactly once: power cuts and kills at any change of the disk,
// lost answers, both kinds of transactions in turn, few or many effects that may wait. Whatever
// happened, readers with read_committed see what the messages give one after the other.

namespace weir::exactly_once_model_test {
namespace {

using testing::ExactlyOnceWorld;
using testing::SteppedLog;

constexpr const char* kSessions[] = {"a", "b", "c", "d", "e", "f", "g"};
constexpr const char* kFates[] = {"", "", "", "", "", "r", "r", "s", "x"};

class Model {
 public:
  explicit Model(std::uint64_t seed) : rng_(seed), world_(seed) {}

  void live(int lives) {
    for (int i = 0; i < lives; ++i) {
      choose_options();
      if (rng_.chance(1, 4)) {
        world_.files.cut_power_at(rng_.below(80));  // while it starts
      } else if (rng_.chance(3, 4)) {
        world_.files.cut_power_at(80 + rng_.below(400));
      }
      if (world_.start()) {
        work();
      }
      crashes_ += world_.files.power_is_off() ? 1 : 0;
      world_.crash(rng_.chance(1, 2) ? ExactlyOnceWorld::Crash::kKill
                                     : ExactlyOnceWorld::Crash::kPowerCut);
      if (::testing::Test::HasFailure()) {
        return;
      }
    }
    ASSERT_TRUE(world_.start());
    const Status opened = world_.open_processor();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
    world_.run_to_end();
    world_.expect_serial();
  }
  int crashes() const { return crashes_; }

 private:
  void choose_options() {
    world_.options.transaction =
        rng_.chance(1, 2) ? SessionTransaction::kBulk : SessionTransaction::kPrefix;
    world_.options.pending_bytes_max = rng_.chance(1, 3) ? 2'000 : 1U << 20U;
    world_.options.lanes.workers = rng_.chance(1, 2) ? 1 : 2;
  }

  void work() {
    world_.stepped->on_commit = [this] {
      return rng_.chance(1, 10)   ? SteppedLog::Answer::kLost
             : rng_.chance(1, 10) ? SteppedLog::Answer::kLostRequest
                                  : SteppedLog::Answer::kReal;
    };
    Status status = world_.open_processor();
    EXPECT_TRUE(status.ok() || world_.files.power_is_off()) << status.error().to_string();
    for (int i = 0; i < 60 && status.ok() && !world_.files.power_is_off(); ++i) {
      if (rng_.chance(1, 2)) {
        world_.send(kSessions[rng_.below(std::size(kSessions))],
                    kFates[rng_.below(std::size(kFates))]);
      }
      status = world_.run(static_cast<int>(rng_.below(6)));
    }
  }

  Rng rng_;
  ExactlyOnceWorld world_;
  int crashes_ = 0;
};

TEST(ExactlyOnceModel, AnyLivesGiveTheSerialResult) {
  const std::uint64_t seed = testing::seed_of_run();
  fmt::print("seed={}\n", seed);
  int crashes = 0;
  const int rounds = testing::given_seed().has_value() ? 1 : testing::rounds(50, 2'000);
  for (int i = 0; i < rounds; ++i) {
    const std::uint64_t one = seed + static_cast<std::uint64_t>(i);
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", one));
    testing::LogCapture quiet;
    Model model(one);
    model.live(5);
    crashes += model.crashes();
    if (HasFailure()) {
      return;
    }
  }
  EXPECT_GE(crashes, rounds / 2);
}

}  // namespace
}  // namespace weir::exactly_once_model_test
