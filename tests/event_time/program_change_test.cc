#include "tests/event_time/deployment.h"
#include "tests/event_time/graphs/topics.h"
#include "tests/support/succeeds.h"

#include <gtest/gtest.h>

#include <chrono>

namespace weir::test::graphs::program_change_test {
namespace {

using testing::succeeds;

// The last record closes the windows of all partitions, so most stores have not seen its time.
TEST(RenamedStore, EmitsNoClosedWindowAgain) {
  Graph graph{.nodes = {{},
                        {.op = Op::kMap, .inputs = {0}, .by = By::kUser, .salt = 1},
                        {.op = Op::kRepartition, .inputs = {1}},
                        {.op = Op::kWindow, .inputs = {2}, .size = 50, .advance = 50}},
              .inputs = {},
              .has_record_times = true};
  for (const Millis time : {0, 1, 2, 3, 4, 5, 6, 7, 8, 60}) {
    graph.inputs.push_back(
        {0, {"u", "s", time, Instant(std::chrono::milliseconds(kOrigin + time))}});
  }
  Style style;
  event_time::Deployment deployment({}, [&] { return build_program(graph, style).topology; });
  GraphTopics topics(graph, deployment.log());
  event_time::Settings settings{{"application.id", "renamed"}};
  ASSERT_TRUE(succeeds(topics.create(4)));
  ASSERT_TRUE(succeeds(topics.store(0, graph.inputs.size())));
  ASSERT_TRUE(succeeds(deployment.start("a", settings)));
  ASSERT_TRUE(succeeds(deployment.step(100)));
  ASSERT_TRUE(succeeds(deployment.stop("a")));

  style.has_new_names = true;
  settings["weir.upgrade.accept"] = renames(graph).front();
  ASSERT_TRUE(succeeds(deployment.start("a", settings)));
  ASSERT_TRUE(succeeds(deployment.finish_input()));

  EXPECT_EQ(
      find_difference(expected_results(graph, style, interpret(graph)), topics.results().value()),
      "");
}

}  // namespace
}  // namespace weir::test::graphs::program_change_test
