#pragma once

#include "apps/lib/report/json.h"

#include <weir/runtime/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// The most severe comes first.
enum class Severity {
  kCritical,  // data is unavailable, or processing has stopped
  kWarning,   // degraded, or falling behind
  kNotice,    // a risk in the configuration, or a check that could not be made
};

// The view that explains a finding.
struct FindingTarget {
  // "cluster", "topic", "group", "topology", "time", "sessions" or "deadLetters".
  std::string view = {};
  std::string name = {};  // of the topic, group or application; empty for the cluster
  std::optional<std::int32_t> partition = {};
};

// What remains of a finding that another one explains.
struct Symptom {
  std::string kind = {};
  std::string object = {};
  std::string text = {};
};

// Something that needs attention. The console, `weir status` and the alert rules show it.
struct Finding {
  Severity severity = Severity::kWarning;
  std::string kind = {};    // a stable identifier, such as "offlinePartitions"
  std::string text = {};    // one sentence that names the object and what is wrong
  std::string advice = {};  // the next step; may be empty
  FindingTarget target = {};
  // What it is about, such as "node 2". If it is empty, object_of() takes it from the target.
  // With the kind, it identifies the finding from one reading to the next.
  std::string object = {};
  std::optional<Timestamp> since = {};       // when the condition began, if that is known
  std::optional<Timestamp> first_seen = {};  // by this process; FindingHistory sets it
  // It explains each finding that depends on something that it holds up. Both lists have names like
  // those of object_of().
  std::vector<std::string> holds_up = {};
  std::vector<std::string> depends_on = {};
  // fold_symptoms() sets these two.
  std::vector<Symptom> symptoms = {};
  std::size_t causes = 0;  // the length of the chain of findings that explain it
};

// "topic orders", "group billing", "application totals", "node 2" or "cluster".
std::string object_of(const Finding& finding);

const char* severity_name(Severity severity);
Json finding_json(const Finding& finding);

// Moves each finding that one of at least its severity explains into the symptoms of that one, or of
// what explains that in turn. A critical finding stays, because it names what is unavailable.
void fold_symptoms(std::vector<Finding>& findings);

// Sorts by severity, with causes first, and keeps five of each kind. The last of them says how many
// were left out.
std::vector<Finding> rank_findings(std::vector<Finding> findings);

}  // namespace weir::report
