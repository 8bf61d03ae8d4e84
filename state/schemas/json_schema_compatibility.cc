#include "state/schemas/json_schema_compatibility.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::state {
namespace {

using nlohmann::json;

// Beyond these, the comparison is undecided. A step is about one node that is visited or stored.
constexpr std::size_t kComparisonStepsMax = 10'000'000;
constexpr std::size_t kStepsPerQuestion = 40;
constexpr int kComparisonDepthMax = 300;
constexpr std::size_t kReasonsMax = 20;

void append_reasons(std::vector<std::string>& to, const std::vector<std::string>& reasons,
                    std::string_view path) {
  for (const std::string& reason : reasons) {
    std::string placed = std::string(path) + reason;
    if (to.size() < kReasonsMax && std::ranges::count(to, placed) == 0) {
      to.push_back(std::move(placed));
    }
  }
}

bool is_json_number_type(JsonType type) {
  return type == JsonType::kInteger || type == JsonType::kFraction;
}

void compare_json_numbers(const JsonSchemaNode& reader, const JsonValues& written, JsonType type,
                          JsonFindings& findings) {
  for (const auto which : {&JsonSchemaNode::minimum, &JsonSchemaNode::negated_maximum}) {
    if (tightened_json_bound(reader.*which, type) > written.bound(which, type)) {
      findings.problem(which == &JsonSchemaNode::minimum ? "the reader has a stricter minimum"
                                                         : "the reader has a stricter maximum");
    }
  }
  if (!reader.multiple_of) {
    return;
  }
  const json& step = *reader.multiple_of;
  const auto implies_step = [&](const JsonSchemaNode* node) {
    return node->multiple_of && is_json_multiple(*node->multiple_of, step);
  };
  if ((type != JsonType::kInteger || !is_json_multiple(1, step)) &&
      std::ranges::none_of(written.all, implies_step)) {
    findings.problem("the reader has a stricter multipleOf");
  }
}

void compare_json_counts(JsonCountRange read, JsonCountRange written, std::string_view suffix,
                         JsonFindings& findings) {
  if (read.min > written.min) {
    findings.problem(fmt::format("the reader has a stricter min{}", suffix));
  }
  if (read.max < written.max) {
    findings.problem(fmt::format("the reader has a stricter max{}", suffix));
  }
}

void compare_json_patterns(const JsonPattern& read, const JsonValues& written,
                           JsonFindings& findings) {
  bool has_pattern = false;
  for (const JsonSchemaNode* node : written.all) {
    if (node->pattern != nullptr && node->pattern->source() == read.source()) {
      return;
    }
    has_pattern = has_pattern || node->pattern != nullptr;
  }
  if (has_pattern) {
    findings.doubt("pattern");
  } else {
    findings.problem("only the reader has a pattern");
  }
}

}  // namespace

void JsonFindings::add(const JsonFindings& inner, std::string_view path) {
  append_reasons(problems, inner.problems, path);
  append_reasons(undecided, inner.undecided, path);
}

void JsonFindings::problem(std::string_view text) {
  append_reasons(problems, {std::string(text)}, ": ");
}

void JsonFindings::doubt(std::string_view keyword) {
  append_reasons(undecided, {fmt::format("the effect of the change in {} is unknown", keyword)},
                 ": ");
}

JsonFindings JsonSchemaComparison::too_large() {
  return {{.undecided = {": the schemas are too large to compare"}}};
}

bool JsonSchemaComparison::spend(std::size_t steps) {
  steps_ += steps;
  return steps_ <= kComparisonStepsMax;
}

JsonFindings JsonSchemaComparison::compare(const Node& reader, const JsonValues& written) {
  JsonFindings findings;
  for (const JsonType type : kJsonTypes) {
    findings.add(answer({reader, written, type}));
  }
  return findings;
}

JsonFindings JsonSchemaComparison::answer(const Question& at) {
  if (at.reader.signature.empty() || !at.written.allows(at.type)) {
    return {};
  }
  if (!spend(kStepsPerQuestion + at.written.all.size() + at.written.none.size()) ||
      depth_ > kComparisonDepthMax) {
    return too_large();
  }
  Key key(&at.reader, at.type, at.written);
  if (const auto known = failed_.find(key); known != failed_.end()) {
    return known->second;
  }
  const auto [entry, is_new] = proven_.insert(key);
  if (!is_new) {
    return {};
  }
  const std::size_t proven_before = proof_order_.size();
  proof_order_.push_back(entry);
  ++depth_;
  JsonFindings findings = decide(at);
  --depth_;
  if (!findings.is_compatible()) {
    for (; proof_order_.size() > proven_before; proof_order_.pop_back()) {
      proven_.erase(proof_order_.back());
    }
    for (const auto* reasons : {&findings.problems, &findings.undecided}) {
      for (const std::string& reason : *reasons) {
        spend(reason.size() / sizeof(Node*));
      }
    }
    failed_.emplace(std::move(key), findings);
  }
  return findings;
}

// Each question that this asks about the same value is smaller: it replaces the reader, a choice or
// an excluded schema with schemas within it.
JsonFindings JsonSchemaComparison::decide(const Question& at) {
  const JsonValues& written = at.written;
  if (std::ranges::any_of(written.all,
                          [&](const Node* node) { return are_same({&at.reader}, {node}); })) {
    return {};
  }
  if (const std::optional<std::vector<json>> candidates = written.candidates(at.type)) {
    return check_candidates(at, *candidates);
  }
  JsonFindings findings = compare_keywords(at);
  if (findings.is_compatible() ||
      (&at.reader == &nothing_ ? is_contradictory(written, at.type) : is_empty(written, at.type))) {
    return {};
  }
  if (written.choices.empty()) {
    // What the writer excludes can be exactly what the reader rejects.
    if (std::ranges::any_of(written.all, [](const Node* node) { return node->negated; })) {
      append_reasons(findings.undecided, std::exchange(findings.problems, {}), "");
    }
    return findings;
  }
  for (std::size_t i = 0; i < written.case_count(); ++i) {
    spend(written.case_count());
    findings = answer({at.reader, written.select_case(i), at.type});
    if (!findings.is_compatible()) {
      break;
    }
  }
  return findings;
}

bool JsonSchemaComparison::is_empty(const JsonValues& values, JsonType type) {
  return holds({nothing_, values, type});
}

bool JsonSchemaComparison::is_contradictory(const JsonValues& values, JsonType type) {
  if (is_json_number_type(type)) {
    const JsonBound low = values.bound(&Node::minimum, type);
    const JsonBound high = values.bound(&Node::negated_maximum, type);
    if (!low.admits(-high.value) || !high.admits(-low.value)) {
      return true;
    }
  } else if (const JsonCountRange counts = values.counts(type);
             counts.min > counts.max || lacks_a_child(values, type)) {
    return true;
  }
  const JsonValues matching{.all = values.all, .none = {}, .choices = {}};
  return std::ranges::any_of(values.none, [&](const Node* excluded) {
    return excluded->allows(type) && holds({*excluded, matching, type});
  });
}

std::optional<bool> JsonSchemaComparison::verdict(const Node& schema, const json& value) {
  if (!spend(1)) {
    return std::nullopt;
  }
  const Result<bool> accepted = validator_.accepts(schema, value);
  spend(accepted.ok() ? 0 : kStepsPerLimit);
  return accepted.ok() ? std::optional(*accepted) : std::nullopt;
}

JsonFindings JsonSchemaComparison::check_candidates(const Question& at,
                                                    const std::vector<json>& candidates) {
  JsonFindings findings;
  for (const json& value : candidates) {
    const auto rejects = [&](const Node* node) { return !verdict(*node, value).value_or(true); };
    const auto matches = [&](const Node* node) { return verdict(*node, value).value_or(false); };
    const std::optional<bool> is_accepted = verdict(at.reader, value);
    if (is_accepted.value_or(false) || std::ranges::any_of(at.written.all, rejects) ||
        std::ranges::any_of(at.written.none, matches)) {
      continue;
    }
    if (!at.reader.allows(at.type)) {
      return compare_keywords(at);
    }
    if (!is_accepted) {
      return {{.undecided = {fmt::format(": the reader cannot check the value {}", value.dump())}}};
    }
    findings.problem(fmt::format("the reader does not accept the value {}", value.dump()));
    break;
  }
  return findings;
}

JsonFindings JsonSchemaComparison::compare_keywords(const Question& at) {
  const Node& reader = at.reader;
  JsonFindings findings;
  if (!reader.allows(at.type)) {
    findings.problem(reader.types == 0 ? "the writer can write it, but the reader does not allow it"
                                       : fmt::format("the reader does not accept the type {}",
                                                     json_type_name(at.type)));
    return findings;
  }
  if (!reader.defect.empty()) {
    return {{.undecided = {": " + reader.defect}}};
  }
  if (reader.values) {
    findings.problem("the reader accepts only the values that it lists");
  }
  if (is_json_number_type(at.type)) {
    compare_json_numbers(reader, at.written, at.type, findings);
  } else if (at.type == JsonType::kString) {
    compare_json_counts(reader.length, at.written.counts(at.type), "Length", findings);
    if (reader.pattern != nullptr) {
      compare_json_patterns(*reader.pattern, at.written, findings);
    }
  } else if (at.type == JsonType::kArray) {
    compare_json_counts(reader.item_count, at.written.counts(at.type), "Items", findings);
    compare_arrays(at, findings);
  } else {
    compare_json_counts(reader.property_count, at.written.counts(at.type), "Properties", findings);
    compare_objects(at, findings);
  }
  for (const Node* part : reader.all_of) {
    findings.add(answer({*part, at.written, at.type}));
  }
  findings.add(choose_branch(at, reader.any_of));
  findings.add(choose_branch(at, reader.one_of));
  findings.add(compare_condition(at));
  if (reader.negated != nullptr && !is_empty(at.written.with(reader.negated), at.type)) {
    findings.doubt("not");
  }
  return findings;
}

JsonFindings JsonSchemaComparison::choose_branch(const Question& at, const Node::List& branches) {
  const bool is_one_of = &branches == &at.reader.one_of;
  if (branches.empty() || std::ranges::any_of(at.written.all, [&](const Node* node) {
        return are_same(branches, node->one_of) || (!is_one_of && are_same(branches, node->any_of));
      })) {
    return {};
  }
  Node::List typed;
  std::ranges::copy_if(branches, std::back_inserter(typed),
                       [&](const Node* branch) { return branch->allows(at.type); });
  const auto is_possible = [&](const Node* branch) {
    if (at.type == JsonType::kObject && spend(1) && at.written.has_other_tag_than(*branch)) {
      return false;
    }
    return !is_empty(at.written.with(branch), at.type);
  };
  Node::List possible;  // the first two
  for (std::size_t i = 0; i < typed.size() && possible.size() < 2; ++i) {
    if (typed.size() == 1 || is_possible(typed[i])) {
      possible.push_back(typed[i]);
    }
  }
  if (possible.size() == 1) {
    return answer({*possible.front(), at.written, at.type});
  }
  JsonFindings findings;
  const char* const keyword = is_one_of ? "oneOf" : "anyOf";
  if (typed.empty()) {
    findings.problem(
        fmt::format("the reader does not accept the type {}", json_type_name(at.type)));
  } else if (possible.empty()) {
    findings.problem(fmt::format("the writer has values that match no schema in {}", keyword));
  } else if (is_one_of || std::ranges::none_of(typed, [&](const Node* branch) {
               return holds({*branch, at.written, at.type});
             })) {
    // A value that matches two branches violates oneOf.
    findings.doubt(is_one_of ? "oneOf, whose schemas can overlap," : keyword);
  }
  return findings;
}

JsonFindings JsonSchemaComparison::compare_condition(const Question& at) {
  const Node& reader = at.reader;
  JsonFindings findings;
  if (reader.condition == nullptr) {
    return findings;
  }
  JsonValues matching = at.written.with(reader.condition);
  JsonValues others = at.written;
  others.exclude(reader.condition);
  // The writer's choices with the same condition go the same way.
  for (const auto [node, kind] : at.written.choices) {
    if (kind == JsonChoice::Kind::kCondition && are_same({reader.condition}, {node->condition})) {
      std::erase(matching.choices, JsonChoice{node, kind});
      std::erase(others.choices, JsonChoice{node, kind});
      matching.add(node->then);
      others.add(node->otherwise);
    }
  }
  if (reader.then != nullptr) {
    findings.add(answer({*reader.then, matching, at.type}));
  }
  if (reader.otherwise != nullptr) {
    findings.add(answer({*reader.otherwise, others, at.type}));
  }
  return findings;
}

// Structural equality through references. A null pointer equals only itself.
bool JsonSchemaComparison::are_same(const Node::List& readers, const Node::List& writers) {
  using Pair = std::pair<const Node*, const Node*>;
  if (readers.size() != writers.size()) {
    return false;
  }
  std::vector<Pair> pending;
  const auto pair_up = [&](const Node::List& a, const Node::List& b) {
    std::ranges::transform(a, b, std::back_inserter(pending),
                           [](const Node* one, const Node* two) { return Pair(one, two); });
  };
  pair_up(readers, writers);
  std::set<Pair> seen;
  while (!pending.empty()) {
    const auto [one, two] = pending.back();
    pending.pop_back();
    if (one == two || same_.contains({one, two})) {
      continue;
    }
    if (one == nullptr || two == nullptr || !spend(1) || one->signature != two->signature ||
        one->children.size() != two->children.size() || !one->defect.empty()) {
      return false;
    }
    if (seen.emplace(one, two).second) {
      pair_up(one->children, two->children);
    }
  }
  same_.merge(seen);
  return true;
}

SchemaCompatibility compare_json_schemas(const JsonSchemaNode& reader,
                                         const JsonSchemaNode& writer) {
  JsonFindings findings;
  findings.add(JsonSchemaComparison().compare(reader, JsonValues::of(&writer)), "#");
  return {std::move(findings.problems), std::move(findings.undecided)};
}

}  // namespace weir::state
