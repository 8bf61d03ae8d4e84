#include "tests/runtime/lane/lanes_model.h"

#include "tests/support/size_of_run.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>

namespace weir::internal::lanes_model_test {
namespace {

constexpr std::uint64_t kStepsOfAWorld = 4'000;

TEST(LanesModelTest, KeepsEveryRuleUnderRandomInterleavings) {
  const auto steps = weir::testing::rounds<std::uint64_t>(240'000, 4'000'000);
  const std::uint64_t first_seed = weir::testing::given_seed().value_or(1);
  std::uint64_t seed = first_seed;
  std::map<std::string, std::uint64_t> counts;
  const std::vector<const char*> events = {
      "attempts", "oks",          "dead letters",   "drops",   "gaps skipped",   "commits",
      "crashes",  "drained",      "deadlines",      "lost",    "replay skipped", "stops",
      "suspects", "last chances", "spilled",        "flooded", "batched",        "interrupted",
      "no calls", "newer",        "tenants spilled"};
  // Some events are rare, so the run continues for a while if one has not happened yet.
  const auto is_over = [&](std::uint64_t done) {
    const auto has_happened = [&](const char* what) { return counts[what] > 0; };
    return done >= (std::ranges::all_of(events, has_happened) ? steps : 10 * steps);
  };
  for (std::uint64_t done = 0; !is_over(done); done += kStepsOfAWorld, ++seed) {
    LanesModel world(seed);
    for (std::uint64_t step = 0; step < kStepsOfAWorld; ++step) {
      world.step();
      ASSERT_EQ(world.problem(), "") << "step " << step << "; again with WEIR_TEST_SEED=" << seed;
    }
    world.finish_everything();
    ASSERT_EQ(world.problem(), "") << "at the end; again with WEIR_TEST_SEED=" << seed;
    for (const auto& [what, count] : world.counts()) {
      counts[what] += count;
    }
  }
  std::string text = "seeds " + std::to_string(first_seed) + " to " + std::to_string(seed - 1);
  for (const auto& [what, count] : counts) {
    text += ", " + std::to_string(count) + " " + what;
  }
  RecordProperty("counts", text);
  std::puts(text.c_str());
  for (const char* what : events) {
    EXPECT_GT(counts[what], 0U) << what << " never happened";
  }
}

}  // namespace
}  // namespace weir::internal::lanes_model_test
