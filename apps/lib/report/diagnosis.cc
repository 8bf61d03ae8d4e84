#include "apps/lib/report/diagnosis.h"

#include "apps/lib/report/json_values.h"

#include <algorithm>

namespace weir::report {

std::size_t Diagnosis::count(Severity severity) const {
  return static_cast<std::size_t>(std::ranges::count(findings, severity, &Finding::severity));
}

Json diagnosis_json(const Diagnosis& found) {
  const char* const status = found.count(Severity::kCritical) > 0  ? "critical"
                             : found.count(Severity::kWarning) > 0 ? "warning"
                                                                   : "ok";
  return {{"sampledAt", wide(found.sampled_at)},
          {"status", status},
          {"nodes", or_null(found.nodes)},
          {"topics", or_null(found.topics)},
          {"partitions", or_null(found.partitions)},
          {"groups", or_null(found.groups)},
          {"findings", array_of(rank_findings(found.findings), finding_json)}};
}

std::vector<MetricSample> diagnosis_metrics(const Diagnosis& found) {
  std::vector<MetricSample> samples;
  for (const Severity severity : {Severity::kCritical, Severity::kWarning, Severity::kNotice}) {
    const std::string labels = metric_labels({{"severity", severity_name(severity)}});
    samples.push_back({"weir_findings", labels, static_cast<double>(found.count(severity)),
                       MetricKind::kGauge, "The number of findings."});
  }
  for (const Finding& finding : rank_findings(found.findings)) {
    const std::string labels = metric_labels({{"kind", finding.kind},
                                              {"object", object_of(finding)},
                                              {"severity", severity_name(finding.severity)}});
    samples.push_back({"weir_finding", labels, 1, MetricKind::kGauge,
                       "The findings of one kind about one object, for at most five of a kind."});
  }
  return samples;
}

}  // namespace weir::report
