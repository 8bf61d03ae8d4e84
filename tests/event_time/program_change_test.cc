#include "tests/event_time/deployment.h"
#include "tests/event_time/model/reference.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"
#include "tests/support/succeeds.h"

#include <gtest/gtest.h>

namespace weir::test::event_time::program_change_test {
namespace {

using testing::succeeds;

// The last record closes the windows of all partitions, so most stores have not seen its time.
TEST(RenamedStore, EmitsNoClosedWindowAgain) {
  const Step window{
      .rekey = Rekey::kExplicit, .keys = 12, .partitions = 4, .size = 50, .advance = 50};
  Scenario scenario{.steps = {window}, .inputs = {}};
  for (std::int64_t value = 0; value < 10; ++value) {
    scenario.inputs.push_back({0, "k", value, kMidnight + value});
  }
  scenario.inputs.back().time = kMidnight + 60;
  Program program;
  Deployment deployment({}, [&] { return build_topology(scenario, program); });
  ScenarioTopics topics(scenario, deployment.log());
  Settings settings{{"application.id", scenario.application_id()}};
  ASSERT_TRUE(succeeds(topics.create()));
  ASSERT_TRUE(
      succeeds(topics.store(0, scenario.inputs.size(), ScenarioTopics::Storing::kTogether)));
  ASSERT_TRUE(succeeds(deployment.start("a", settings)));
  ASSERT_TRUE(succeeds(deployment.step(100)));
  ASSERT_TRUE(succeeds(deployment.stop("a")));

  program.has_new_names = true;
  settings["weir.upgrade.accept"] = renames(scenario).front();
  ASSERT_TRUE(succeeds(deployment.start("a", settings)));
  ASSERT_TRUE(succeeds(deployment.finish_input()));

  EXPECT_EQ(find_difference(scenario, serial_results(scenario), topics.read_results().value(),
                            Repeats::kRefused),
            "");
}

}  // namespace
}  // namespace weir::test::event_time::program_change_test
