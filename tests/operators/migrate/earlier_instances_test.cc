#include "operators/migrate/earlier_instances.h"

#include <gtest/gtest.h>

namespace weir::internal::earlier_instances_test {
namespace {

// Its store has no field that version 0.7 added.
RecordedPlan table_plan() {
  RecordedPlan plan;
  plan.stores = {{"rows", "string", "string", "a-rows-changelog"}};
  plan.inputs["in"].is_table = true;
  return plan;
}

RecordedPlan window_plan() {
  RecordedPlan plan = table_plan();
  plan.stores[0].emit = RecordedEmit::kOnClose;
  return plan;
}

RecordedPlan in_earlier_format(RecordedPlan plan) {
  plan.has_earlier_format = true;
  return plan;
}

OrderPlan order_with_origins() {
  OrderPlan order;
  order.parts.resize(1);
  order.parts[0].has_origins = true;
  return order;
}

TEST(EarlierInstances, CannotRunWithoutAPlanOrUnderTheCurrentFormat) {
  EXPECT_FALSE(may_be_of_earlier_release({}, window_plan(), order_with_origins()));
  EXPECT_FALSE(may_be_of_earlier_release(table_plan(), window_plan(), order_with_origins()));
}

TEST(EarlierInstances, UpToRelease5RecordNoInputs) {
  RecordedPlan recorded = in_earlier_format(table_plan());
  EXPECT_FALSE(may_be_of_earlier_release(recorded, table_plan(), {}));
  recorded.inputs.clear();
  EXPECT_TRUE(may_be_of_earlier_release(recorded, table_plan(), {}));
}

TEST(EarlierInstances, OfRelease6DoNotRecordWhenAWindowEmits) {
  RecordedPlan recorded = in_earlier_format(table_plan());
  EXPECT_TRUE(may_be_of_earlier_release(recorded, window_plan(), {}));
  recorded.stores[0].name = "other";  // the program adds the window
  EXPECT_FALSE(may_be_of_earlier_release(recorded, window_plan(), {}));
}

TEST(EarlierInstances, MustBeRuledOutBeforeOriginsBegin) {
  const OrderPlan order = order_with_origins();
  EXPECT_TRUE(may_be_of_earlier_release(in_earlier_format(table_plan()), table_plan(), order));
  EXPECT_TRUE(may_be_of_earlier_release(in_earlier_format(window_plan()), window_plan(), order));
  EXPECT_FALSE(may_be_of_earlier_release(in_earlier_format(window_plan()), window_plan(), {}));
}

}  // namespace
}  // namespace weir::internal::earlier_instances_test
