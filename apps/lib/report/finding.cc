#include "apps/lib/report/finding.h"

#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

namespace weir::report {

std::string object_of(const Finding& finding) {
  const FindingTarget& target = finding.target;
  if (!finding.object.empty() || target.name.empty()) {
    return finding.object.empty() ? "cluster" : finding.object;
  }
  if (target.view == "topic" || target.view == "deadLetters") {
    return "topic " + target.name;
  }
  return (target.view == "group" ? "group " : "application ") + target.name;
}

const char* severity_name(Severity severity) {
  constexpr std::array<const char*, 3> kSeverities = {"critical", "warning", "notice"};
  return kSeverities.at(static_cast<std::size_t>(severity));
}

Json finding_json(const Finding& finding) {
  return {{"severity", severity_name(finding.severity)},
          {"kind", finding.kind},
          {"object", object_of(finding)},
          {"since", wide(finding.since)},
          {"firstSeen", wide(finding.first_seen)},
          {"text", finding.text},
          {"advice", null_if_empty(finding.advice)},
          {"target",
           {{"view", finding.target.view},
            {"name", null_if_empty(finding.target.name)},
            {"partition", or_null(finding.target.partition)}}}};
}

std::vector<Finding> rank_findings(std::vector<Finding> findings) {
  constexpr std::size_t kOfOneKindMax = 5;
  std::ranges::sort(findings, {}, [](const Finding& one) {
    return std::tie(one.severity, one.kind, one.target.name, one.text);
  });
  std::map<std::string, std::size_t> totals;
  for (const Finding& finding : findings) {
    ++totals[finding.kind];
  }
  std::map<std::string, std::size_t> seen;
  std::vector<Finding> ranked;
  for (Finding& finding : findings) {
    const std::size_t number = ++seen[finding.kind];
    if (number > kOfOneKindMax) {
      continue;
    }
    if (const std::size_t total = totals[finding.kind]; number == kOfOneKindMax && total > number) {
      finding.text += fmt::format(" ({} more of this kind not shown.)", total - number);
    }
    ranked.push_back(std::move(finding));
  }
  return ranked;
}

}  // namespace weir::report
