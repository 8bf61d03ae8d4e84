#include "operators/session/pending_effects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace weir::pending_effects_test {
namespace {

using internal::PendingEffects;
using ::testing::ElementsAre;

// Writes `value` to the state of the session, and as an output.
internal::RecordEffects effects_of(char session, const std::string& value) {
  internal::OutputRecord output;
  output.value = value;
  return {.lane_hash = static_cast<std::uint64_t>(session),
          .outputs = {output},
          .state = {{.key = {session}, .value = value}}};
}

std::vector<std::string> outputs_of(const PendingEffects::Records& records) {
  std::vector<std::string> values;
  for (const internal::OutputRecord* output : internal::ordered_outputs(records)) {
    values.push_back(output->value.value_or("null"));
  }
  return values;
}

std::vector<std::string> writes_of(const PendingEffects::Records& records) {
  std::vector<std::string> values;
  for (const RecordRef& write : internal::last_writes(records)) {
    values.emplace_back(write.value.view());
  }
  return values;
}

std::string latest_of(const PendingEffects& pending, char session) {
  internal::StateWrite entry{.key = {session}, .value = {}};
  return pending.read(entry) ? entry.value.value_or("null") : "none";
}

TEST(PendingEffects, ACommitTakesItsRecordsInWhateverOrderTheyFinished) {
  PendingEffects pending;
  pending.add(Offset(65), effects_of('b', "b65"));
  pending.add(Offset(200), effects_of('b', "b200"));
  pending.add(Offset(1), effects_of('a', "a1"));
  pending.add(Offset(64), effects_of('a', "a64"));
  EXPECT_TRUE(pending.take({Offset(1), {}}).empty());
  PendingEffects::Records taken = pending.take({Offset(66), {}});
  EXPECT_THAT(outputs_of(taken), ElementsAre("a1", "a64", "b65"));
  EXPECT_THAT(writes_of(taken), ElementsAre("b65", "a64"));
  EXPECT_EQ(latest_of(pending, 'a'), "a64");
  pending.settle(std::move(taken));
  EXPECT_EQ(latest_of(pending, 'a'), "none");
  EXPECT_EQ(latest_of(pending, 'b'), "b200");
  EXPECT_FALSE(pending.add_skipped(Offset(200), effects_of('b', "letter")));
  pending.settle(pending.take({Offset(201), {}}));
  EXPECT_EQ(pending.bytes() + pending.state_bytes(), 0U);
}

TEST(PendingEffects, AbortedEffectsComeBeforeLaterOnesAndYieldToTheirReplacements) {
  PendingEffects pending;
  pending.add(Offset(0), effects_of('a', "a0"));
  pending.add(Offset(1), effects_of('b', "old"));
  PendingEffects::Records aborted = pending.take({Offset(2), {}});
  pending.add(Offset(1), effects_of('b', "b1"));
  pending.add(Offset(2), effects_of('a', "a2"));
  pending.put_back(std::move(aborted));
  EXPECT_EQ(latest_of(pending, 'b'), "b1");
  PendingEffects::Records taken = pending.take({Offset(3), {}});
  EXPECT_THAT(outputs_of(taken), ElementsAre("a0", "b1", "a2"));
  EXPECT_THAT(writes_of(taken), ElementsAre("b1", "a2"));
  pending.settle(std::move(taken));
  EXPECT_EQ(pending.bytes() + pending.state_bytes(), 0U);
}

TEST(PendingEffects, ASealedStepWaitsOnlyForEarlierRecordsOfItsSession) {
  PendingEffects pending;
  pending.add(Offset(9), effects_of('a', "a9"));
  pending.add(Offset(3), effects_of('a', "a3"));
  pending.add_step(Offset(5), effects_of('a', "step of a"));
  pending.add_step(Offset(6), effects_of('b', "step of b"));
  EXPECT_TRUE(pending.take({Offset(0), {}}).empty());
  pending.seal(pending.sequence());
  PendingEffects::Records taken = pending.take({Offset(0), {}});
  EXPECT_THAT(outputs_of(taken), ElementsAre("step of b"));
  pending.settle(std::move(taken));
  EXPECT_THAT(outputs_of(pending.take({Offset(4), {}})), ElementsAre("step of a", "a3"));
}

}  // namespace
}  // namespace weir::pending_effects_test
