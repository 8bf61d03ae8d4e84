#include <weir/runtime/http_status.h>
#include <weir/runtime/memory_budget.h>

#include <utility>

namespace weir {

HttpAnswer health_answer(const std::vector<std::string>& problems) {
  HttpAnswer answer{.body = problems.empty() ? "ok\n" : ""};
  for (const std::string& problem : problems) {
    answer.status = 503;
    answer.body += problem.ends_with('\n') ? problem : problem + "\n";
  }
  return answer;
}

HttpAnswer metrics_answer(std::vector<MetricSample> samples) {
  return {.content_type = "text/plain; version=0.0.4; charset=utf-8",
          .body = prometheus_text(std::move(samples))};
}

HttpAnswer metrics_answer(const MetricsRegistry& registry) {
  std::vector<MetricSample> samples = registry.read();
  MemoryBudget::process().collect(samples);
  return metrics_answer(std::move(samples));
}

}  // namespace weir
