#include "state/avro/json_tree.h"
#include "state/avro/schema_text.h"

#include <weir/state/schemas/avro_shape.h>

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>

namespace weir::avro::detail {
namespace {

// From "... [with T = shop::Box<int>]" to "Box". Compilers spell template arguments differently.
std::string name_in_signature(std::string_view signature) {
  signature.remove_prefix(signature.find("T = ") + 4);
  signature.remove_suffix(1);
  std::string name;
  int open = 0;
  for (const char c : signature) {
    open += c == '<' ? 1 : 0;
    if (open == 0 && c == ':') {
      name.clear();
    } else if (open == 0) {
      name += c;
    }
    open -= c == '>' ? 1 : 0;
  }
  return name;
}

MemberOptions options_of(const Shape& shape, std::string_view member) {
  const auto found = std::ranges::find(shape.options, member, &MemberOptions::member);
  MemberOptions options = found == shape.options.end() ? MemberOptions() : *found;
  options.name = options.name.empty() ? member : options.name;
  return options;
}

// Builds nodes to print. Parsing the text then validates them and encodes the defaults.
class ShapeNodes {
 public:
  Result<const Node*> node_of(const Shape& shape) {
    if (const auto found = named_.find(&shape); found != named_.end()) {
      return found->second;
    }
    Node& node = nodes_.emplace_back();
    node.type = shape.type;
    node.logical = shape.logical;
    node.ticks_per_second = shape.ticks_per_second;
    node.precision = shape.precision;
    node.scale = shape.scale;
    if (is_named(shape.type)) {
      WEIR_TRY(add_name(shape, node));
      WEIR_TRY(shape.type == Type::kEnum ? add_symbols(shape, node) : add_fields(shape, node));
    } else if (shape.element != nullptr) {
      WEIR_TRY_ASSIGN(node.element, node_of(shape.element()));
    } else {
      for (const ShapeMember& branch : shape.members) {
        WEIR_TRY_ASSIGN(node.branches.emplace_back(), node_of(branch.shape()));
      }
    }
    return &node;
  }

 private:
  static Error invalid(const Node& node, std::string_view problem) {
    return {Errc::kInvalidArgument, fmt::format("avro::Traits of {}: {}", node.name, problem)};
  }

  Status add_name(const Shape& shape, Node& node) {
    node.name = shape.name.empty() ? name_in_signature(shape.signature) : std::string(shape.name);
    if (std::ranges::any_of(named_,
                            [&](const auto& one) { return one.second->name == node.name; })) {
      return invalid(node, "two types have this name; set kName for one of them");
    }
    named_.emplace(&shape, &node);
    if (!shape.alias.empty()) {
      node.aliases.emplace_back(shape.alias);
    }
    for (const MemberOptions& options : shape.options) {
      if (std::ranges::count(shape.members, options.member, &ShapeMember::name) == 0 &&
          std::ranges::count(shape.symbols, options.member, &ShapeSymbol::name) == 0) {
        return invalid(node, fmt::format("kMembers names '{}', which the Boost.Describe "
                                         "declaration does not list",
                                         options.member));
      }
      if (std::ranges::count(shape.options, options.member, &MemberOptions::member) > 1) {
        return invalid(node, fmt::format("kMembers names '{}' twice", options.member));
      }
    }
    return {};
  }

  static Status add_symbols(const Shape& shape, Node& node) {
    for (const ShapeSymbol& symbol : shape.symbols) {
      const MemberOptions options = options_of(shape, symbol.name);
      if (!options.alias.empty() || !options.default_json.empty()) {
        return invalid(node, fmt::format("the symbol {} can have only a name", symbol.name));
      }
      if (options.name == shape.default_symbol) {
        node.default_symbol = node.symbols.size();
      }
      node.symbols.emplace_back(options.name);
    }
    if (!shape.default_symbol.empty() && !node.default_symbol) {
      return invalid(node, fmt::format("kDefault '{}' is not a symbol", shape.default_symbol));
    }
    return {};
  }

  Status add_fields(const Shape& shape, Node& node) {
    for (const ShapeMember& member : shape.members) {
      const MemberOptions options = options_of(shape, member.name);
      Field field;
      field.name = options.name;
      if (!options.alias.empty()) {
        field.aliases.emplace_back(options.alias);
      }
      WEIR_TRY_ASSIGN(field.type, node_of(member.shape()));
      WEIR_TRY_ASSIGN(field.default_json, default_of(node, field, options.default_json));
      node.fields.push_back(std::move(field));
    }
    return {};
  }

  // Other members have no implicit default, which would hide a misspelled name behind zeros.
  static Result<std::string> default_of(const Node& node, const Field& field,
                                        std::string_view declared) {
    const std::vector<const Node*>& branches = field.type->branches;
    const bool is_optional = !branches.empty() && branches[0]->type == Type::kNull;
    if (declared.empty() || (is_optional && declared == "null")) {
      return std::string(is_optional ? "null" : "");
    }
    if (is_optional) {
      return invalid(node, fmt::format("the default of the optional {} must be null", field.name));
    }
    const Result<JsonTree> json = JsonTree::parse(declared);
    if (!json.ok()) {
      return invalid(node, fmt::format("the default of {} is not JSON; a string needs quotes: {}",
                                       field.name, declared));
    }
    return json->dump();
  }

  std::deque<Node> nodes_;
  std::map<const Shape*, const Node*> named_;
};

}  // namespace

Result<Schema> shape_schema(const Shape& shape) {
  ShapeNodes nodes;
  WEIR_TRY_ASSIGN(const Node* root, nodes.node_of(shape));
  WEIR_TRY_ASSIGN(const std::string json, print_schema(*root, SchemaForm::kComplete));
  WEIR_TRY_ASSIGN(Schema schema, Schema::parse(json));
  WEIR_TRY(schema.check_defaults());
  return schema;
}

}  // namespace weir::avro::detail
