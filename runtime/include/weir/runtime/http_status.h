#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/metrics.h>

#include <string>
#include <vector>

/// @file
/// The responses of `/health` and `/metrics`, which servers and applications share.

namespace weir {

/// Returns status 200 and `ok` if there are no problems, or else 503 and one line for each problem.
HttpAnswer health_answer(const std::vector<std::string>& problems);

/// Returns the samples in the Prometheus text format.
HttpAnswer metrics_answer(std::vector<MetricSample> samples);

/// Returns the current samples of a registry, and those of the process's MemoryBudget, in the
/// Prometheus text format.
HttpAnswer metrics_answer(const MetricsRegistry& registry);

}  // namespace weir
