#include <weir/runtime/metrics.h>

#include <gtest/gtest.h>

namespace weir::metrics_help_test {
namespace {

TEST(MetricsHelp, EscapesBackslashAndNewlineButNotQuotes) {
  EXPECT_EQ(prometheus_text({{"a", "", 1, MetricKind::kGauge, "In \"C:\\tmp\".\nb 2"}}),
            "# HELP a In \"C:\\\\tmp\".\\nb 2\n# TYPE a gauge\na 1\n");
}

}  // namespace
}  // namespace weir::metrics_help_test
