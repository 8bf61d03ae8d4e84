#include "operators/upgrade/input_repartition.h"

#include <weir/operators/internal/optimize.h>
#include <weir/operators/stream_builder.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace weir::test::planner_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Text = std::string;
using Words = GroupedStream<Text, Text>;

const internal::RunFacts kOnAFile{.files = {{"in", {}}}};

// The choices for a service, or else for a run with these facts.
template <class Define>
Text choices(Define define, const AppOptions& options = {}, const internal::RunFacts* facts = {}) {
  StreamBuilder builder;
  define(builder.from(Topic<Text, Text>{"in"}).group_by([](const Text& word) { return word; }));
  const Topology topology = std::move(builder).build();
  const Text text =
      internal::explain(facts == nullptr ? internal::ExecutionPlan{topology}
                                         : internal::optimize_input(topology, options, *facts),
                        options);
  return text.substr(text.find("Optimizations:"));
}

void count(const Words& words) {
  words.count("counts").to("out");
}

void hop(const Words& words) {
  using std::chrono::minutes;
  words.windowed_by(TimeWindows::hopping(minutes(10), minutes(1), kNoGrace))
      .emit(Emit::kOnClose)
      .count("counts");
}

TEST(Planner, CombinesAPlainCountInAServiceAndOnAFile) {
  EXPECT_THAT(choices(count), HasSubstr("combined counts for counts-repartition: yes"));
  EXPECT_THAT(choices(count, {}, &kOnAFile),
              ::testing::AllOf(HasSubstr("direct calls: yes"), HasSubstr("yes; equal keys")));
  EXPECT_THAT(choices(hop), Not(HasSubstr("combined counts")));
}

TEST(Planner, KeepsTheOrderOfCountsForAFunctionWithState) {
  const auto define = [](const Words& words) {
    words.count("counts").to_stream().group_by_key().process(
        Keyed<Text, Text, Text>{"last"},
        [](const Record<Text, std::int64_t>& record, auto& key) { key.state() = record.key; });
  };
  EXPECT_THAT(choices(define), HasSubstr("no; each update of the count is used"));
  EXPECT_THAT(choices(define, {}, &kOnAFile), Not(HasSubstr("yes; equal keys")));
}

TEST(Planner, KeepsTheOrderOfCountsForATableOfTheLastOne) {
  const auto define = [](const Words& words) {
    words.count("counts")
        .to_stream()
        .select_key([](std::int64_t /*count*/) { return Text("all"); })
        .to_table(KvStore<Text, std::int64_t>{"last"});
  };
  EXPECT_THAT(choices(define), HasSubstr("no; a later operator depends on the order"));
}

TEST(Planner, LeavesTheCopyOfAUsersTopicToItsReadersChecks) {
  StreamBuilder builder;
  count(builder.from(Topic<Text, Text>{"in"}).group_by_key());
  const Topology copying =
      internal::repartition_inputs(std::move(builder).build(), "repartition:in");
  const Text text = internal::explain({copying}, {});
  EXPECT_THAT(text, HasSubstr("in memory for in-by-key-repartition"));
  EXPECT_THAT(text, Not(::testing::AnyOf(HasSubstr("combined"), HasSubstr("omitted"))));
}

TEST(Planner, SharesPanesOnlyBetweenHeldObjects) {
  EXPECT_THAT(choices(hop), HasSubstr("panes for counts: yes"));
  AppOptions options;
  options.passes = options.passes.without(internal::Pass::kHeldObjects);
  EXPECT_THAT(choices(hop, options), HasSubstr("panes for counts: no; the aggregates are not"));
}

TEST(Planner, TakesNoPassThatIsTurnedOff) {
  AppOptions options;
  options.passes = internal::PassSet::none();
  for (const auto define : {count, hop}) {
    EXPECT_THAT(choices(define, options), Not(HasSubstr(": yes")));
    EXPECT_THAT(choices(define, options, &kOnAFile), Not(HasSubstr(": yes")));
  }
}

}  // namespace
}  // namespace weir::test::planner_test
