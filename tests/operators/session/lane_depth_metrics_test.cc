#include <weir/operators/session_status.h>

#include <gmock/gmock.h>

namespace weir::lane_depth_metrics_test {
namespace {

TEST(LaneDepthMetrics, ExportsGauges) {
  SessionStatus status;
  status.group = "g";
  for (const std::uint32_t depth : {1U, 4U, 5U, 900U}) {
    status.report.signals.depths.add(depth);
  }
  std::vector<MetricSample> samples;
  collect_session_metrics(status, samples);

  for (const std::string line :
       {"# TYPE weir_lanes_by_depth gauge", R"(weir_lanes_by_depth{group="g",depth_max="2"} 1)",
        R"(weir_lanes_by_depth{group="g",depth_max="5"} 3)",
        R"(weir_lanes_by_depth{group="g",depth_max="+Inf"} 4)",
        R"(weir_lane_queued_records{group="g"} 910)"}) {
    EXPECT_THAT(prometheus_text(samples), ::testing::HasSubstr(line + "\n"));
  }
}

}  // namespace
}  // namespace weir::lane_depth_metrics_test
