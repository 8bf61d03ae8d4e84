#pragma once

#include "state/avro/json_tree.h"

#include <weir/state/schemas/avro_schema.h>

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::avro::detail {

// Builds the nodes of schemas that share their named types. Do not use it after an error.
class SchemaParser {
 public:
  explicit SchemaParser(std::deque<Node>& nodes) : nodes_(nodes) {}

  // Errors: kInvalidArgument.
  Result<const Node*> parse(std::string_view json);
  // Empty if every default fits its field.
  const std::string& invalid_default() const { return invalid_default_; }

 private:
  struct DeclaredDefault {
    Node* record;
    std::size_t field;
    const JsonTree* value;
  };

  // `space` is the enclosing namespace.
  Result<const Node*> parse_type(const JsonTree& json, std::string_view space);
  Result<const Node*> find_type(std::string_view name, std::string_view space);
  Result<const Node*> parse_union(const JsonTree& json, std::string_view space);
  Result<const Node*> parse_object(const JsonTree& json, std::string_view space);
  Status define(const JsonTree& json, std::string_view space, Node& node);
  Status parse_fields(const JsonTree& json, Node& node);
  Status parse_field(const JsonTree& json, Node& node);
  Status parse_symbols(const JsonTree& json, Node& node) const;
  Result<std::vector<std::string>> parse_strings(const JsonTree& json, std::string_view key) const;
  Status encode_defaults();
  Error invalid(std::string_view problem) const;

  std::deque<Node>& nodes_;
  std::map<std::string, const Node*, std::less<>> named_;
  std::vector<DeclaredDefault> defaults_;  // inner records first
  std::string place_;
  std::string invalid_default_;
  std::size_t expansion_ = 0;  // bytes of full names and defaults, and the work on the latter
};

}  // namespace weir::avro::detail
