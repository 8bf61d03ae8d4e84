#include "apps/lib/report/finding.h"

#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

namespace weir::report {
namespace {

Json symptom_json(const Symptom& symptom) {
  return {{"kind", symptom.kind}, {"object", symptom.object}, {"text", symptom.text}};
}

// The index of the finding that explains each one, or its own index. The result has no cycle.
std::vector<std::size_t> direct_causes(const std::vector<Finding>& findings) {
  std::map<std::string, std::vector<std::size_t>> holders;
  std::vector<std::size_t> causes(findings.size());
  for (std::size_t i = 0; i < findings.size(); ++i) {
    causes[i] = i;
    for (const std::string& object : findings[i].holds_up) {
      holders[object].push_back(i);
    }
  }
  const auto root_of = [&causes](std::size_t i) {
    while (causes[i] != i) {
      i = causes[i];
    }
    return i;
  };
  for (std::size_t i = 0; i < findings.size(); ++i) {
    for (const std::string& object : findings[i].depends_on) {
      for (const std::size_t holder : holders[object]) {
        if (causes[i] == i && findings[holder].severity <= findings[i].severity &&
            root_of(holder) != i) {
          causes[i] = holder;
        }
      }
    }
  }
  return causes;
}

}  // namespace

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
          {"symptoms", array_of(finding.symptoms, symptom_json)},
          {"target",
           {{"view", finding.target.view},
            {"name", null_if_empty(finding.target.name)},
            {"partition", or_null(finding.target.partition)}}}};
}

void fold_symptoms(std::vector<Finding>& findings) {
  const std::vector<std::size_t> causes = direct_causes(findings);
  const auto stays = [&](std::size_t i) {
    return causes[i] == i || findings[i].severity == Severity::kCritical;
  };
  std::map<std::size_t, std::vector<Finding>> folded;  // by the finding that takes them
  for (std::size_t i = 0; i < findings.size(); ++i) {
    for (std::size_t link = i; causes[link] != link; link = causes[link]) {
      ++findings[i].causes;
    }
    std::size_t taker = i;
    while (!stays(taker)) {
      taker = causes[taker];
    }
    if (taker != i) {
      folded[taker].push_back(findings[i]);
    }
  }
  std::vector<Finding> kept;
  for (std::size_t i = 0; i < findings.size(); ++i) {
    if (stays(i)) {
      Finding& finding = kept.emplace_back(std::move(findings[i]));
      for (const Finding& symptom : rank_findings(std::move(folded[i]))) {
        finding.symptoms.push_back({symptom.kind, object_of(symptom), symptom.text});
      }
    }
  }
  findings = std::move(kept);
}

std::vector<Finding> rank_findings(std::vector<Finding> findings) {
  constexpr std::size_t kOfOneKindMax = 5;
  std::ranges::sort(findings, {}, [](const Finding& one) {
    return std::tie(one.severity, one.causes, one.kind, one.target.name, one.text);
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
