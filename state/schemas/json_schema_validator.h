#pragma once

#include "state/schemas/json_schema_node.h"

#include <tuple>

namespace weir::state {

// Checks values against schemas. All calls on one object share a limit of steps, which grows with
// the size of the value; the depth has a limit too.
//
// Alternatives that share a schema for an object or an array do not repeat its check. Otherwise a
// recursive schema would take exponential time whenever an alternative fails only after it has
// descended.
class JsonSchemaValidator {
 public:
  // Errors: kInvalidArgument at a limit or at a node with a defect.
  Result<bool> accepts(const JsonSchemaNode& schema, const nlohmann::json& value);
  // Errors: those of accepts(); kInvalidArgument with the first member that violates the schema.
  Status validate(const JsonSchemaNode& schema, const nlohmann::json& value);

 private:
  using Node = JsonSchemaNode;
  // For each item or member, whether a keyword has evaluated it. Null if no keyword asks.
  using Evaluated = std::vector<bool>;

  // It becomes text only if it is the last one, so a failed alternative costs no allocation.
  struct Violation {
    const Node* schema = nullptr;
    const nlohmann::json* value = nullptr;
    std::string_view keyword;
    std::string_view name;  // of the member that it concerns
  };

  struct Verdict {
    bool is_valid = false;
    Violation violation;
    Evaluated evaluated;
  };
  // The last element tells whether the verdict must have `evaluated`.
  using Question = std::tuple<const Node*, const nlohmann::json*, bool>;

  bool check(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_once(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_fully(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_keywords(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_number(const Node& schema, const nlohmann::json& value);
  bool check_string(const Node& schema, const nlohmann::json& value);
  bool check_array(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_contains(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_object(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_member(const Node& schema, const std::string& name, const nlohmann::json& member,
                    bool& is_evaluated);
  bool check_in_place(const Node& schema, const nlohmann::json& value, Evaluated* evaluated);
  bool check_branches(const Node& schema, const Node::List& branches, const nlohmann::json& value,
                      Evaluated* evaluated);
  bool check_unevaluated(const Node& rest, const nlohmann::json& value, const Evaluated& evaluated);
  bool matches(const JsonPattern& pattern, const std::string& text);
  bool can_continue(const Node& schema);
  bool fail(const Node& schema, const nlohmann::json& value, std::string_view keyword,
            std::string_view name = {});
  std::string describe_violation() const;

  const nlohmann::json* document_ = nullptr;
  std::map<Question, Verdict> verdicts_;  // about parts of `document_`
  Violation violation_;
  std::string stop_reason_;  // if it is set, the results of check() mean nothing
  std::size_t steps_ = 0;
  std::size_t extra_steps_ = 0;
  int depth_ = 0;
};

}  // namespace weir::state
