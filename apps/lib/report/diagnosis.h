#pragma once

#include "apps/lib/report/finding.h"
#include "apps/lib/report/json.h"

#include <weir/runtime/metrics.h>

#include <optional>
#include <vector>

namespace weir::report {

// The state of a log and its applications at one moment. A count is absent if it is unknown.
struct Diagnosis {
  Timestamp sampled_at = 0;
  std::optional<std::size_t> nodes = {};
  std::optional<std::size_t> topics = {};
  std::optional<std::size_t> partitions = {};
  std::optional<std::size_t> groups = {};
  std::vector<Finding> findings = {};  // all of them, in any order

  std::size_t count(Severity severity) const;
};

// Both name only the findings that rank_findings() keeps, and count all of them.
Json diagnosis_json(const Diagnosis& found);
std::vector<MetricSample> diagnosis_metrics(const Diagnosis& found);

}  // namespace weir::report
