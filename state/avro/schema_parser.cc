#include "state/avro/schema_parser.h"

#include "state/avro/json_encoder.h"
#include "state/avro/schema_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>

namespace weir::avro::detail {
namespace {

constexpr std::size_t kNameBytesMax = 1024;
constexpr std::size_t kBranchesMax = 1024;
constexpr int kPrecisionMax = 1000;
// A short schema can describe huge defaults, because those of fields combine.
constexpr std::size_t kExpansionMax = std::size_t{4} << 20U;

bool is_name_byte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80U;  // Java accepts any letter
}

bool is_simple_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && (name[0] < '0' || name[0] > '9') &&
         std::ranges::all_of(name, is_name_byte);
}

// Connectors derive namespaces from topic names, which can contain hyphens.
bool is_full_name(std::string_view name) {
  return name.size() <= kNameBytesMax && is_simple_name(short_name(name)) &&
         std::ranges::all_of(name, [](char c) { return is_name_byte(c) || c == '.' || c == '-'; });
}

std::string qualify(std::string_view name, std::string_view space) {
  if (space.empty() || name.find('.') != std::string_view::npos) {
    return std::string(name.substr(name.starts_with('.') ? 1 : 0));
  }
  return fmt::format("{}.{}", space, name);
}

std::string_view namespace_of(std::string_view full_name) {
  const std::size_t dot = full_name.rfind('.');
  return full_name.substr(0, dot == std::string_view::npos ? 0 : dot);
}

std::optional<Type> type_called(std::string_view name, Type first, Type last) {
  for (int i = static_cast<int>(first); i <= static_cast<int>(last); ++i) {
    if (type_name(static_cast<Type>(i)) == name) {
      return static_cast<Type>(i);
    }
  }
  return std::nullopt;
}

std::optional<Type> primitive_called(std::string_view name) {
  return type_called(name, Type::kNull, Type::kString);
}

// `absent` if there is no such member, and -1 if it is not an int.
int int_member(const JsonTree& json, std::string_view key, int absent) {
  const JsonTree* member = json.find(key);
  if (member == nullptr) {
    return absent;
  }
  int number = 0;
  const char* const last = member->text.data() + member->text.size();
  const auto [end, error] = std::from_chars(member->text.data(), last, number);
  return error == std::errc() && end == last ? number : -1;
}

void apply_decimal(const JsonTree& json, Node& node) {
  const int precision = int_member(json, "precision", -1);
  const int scale = int_member(json, "scale", 0);
  const bool fits = node.type != Type::kFixed ||
                    precision <= (8 * static_cast<double>(node.size) - 1) * std::log10(2.0);
  if (precision > 0 && precision <= kPrecisionMax && scale >= 0 && scale <= precision && fits) {
    node.logical = Logical::kDecimal;
    node.precision = precision;
    node.scale = scale;
  }
}

// The specification requires that an invalid logical type is ignored.
void apply_logical(const JsonTree& json, Node& node) {
  const std::string_view name = json.string_at("logicalType");
  for (const LogicalName& known : logical_names()) {
    if (known.name != name || known.type != node.type) {
      continue;
    }
    if (known.logical == Logical::kDecimal) {
      apply_decimal(json, node);
    } else if (node.type != Type::kFixed ||
               node.size == (known.logical == Logical::kUuid ? 16U : 12U)) {
      node.logical = known.logical;
      node.ticks_per_second = known.ticks_per_second;
    }
  }
}

}  // namespace

Error SchemaParser::invalid(std::string_view problem) const {
  return {Errc::kInvalidArgument,
          place_.empty() ? std::string(problem) : fmt::format("{}: {}", place_, problem)};
}

Result<const Node*> SchemaParser::parse(std::string_view json) {
  WEIR_TRY_ASSIGN(const JsonTree tree, JsonTree::parse(json));
  WEIR_TRY_ASSIGN(const Node* root, parse_type(tree, {}));
  WEIR_TRY(encode_defaults());
  return root;
}

Result<const Node*> SchemaParser::parse_type(const JsonTree& json, std::string_view space) {
  switch (json.kind) {
    case JsonTree::Kind::kString:
      return find_type(json.text, space);
    case JsonTree::Kind::kArray:
      return parse_union(json, space);
    case JsonTree::Kind::kObject:
      return parse_object(json, space);
    default:
      return invalid(
          fmt::format("a type is a name in quotes, an object or an array, not {}", json.excerpt()));
  }
}

Result<const Node*> SchemaParser::find_type(std::string_view name, std::string_view space) {
  if (const std::optional<Type> primitive = primitive_called(name)) {
    Node& node = nodes_.emplace_back();
    node.type = *primitive;
    return &node;
  }
  auto found = named_.find(qualify(name, space));
  if (found == named_.end()) {
    found = named_.find(name);
  }
  if (found == named_.end()) {
    return invalid(fmt::format(
        "the type '{}' is unknown; define it before this use, or supply it as a reference",
        name.substr(0, kNameBytesMax)));
  }
  expansion_ += found->first.size();
  return found->second;
}

Result<const Node*> SchemaParser::parse_union(const JsonTree& json, std::string_view space) {
  if (json.children.size() > kBranchesMax) {
    return invalid(fmt::format("a union has more than {} branches", kBranchesMax));
  }
  Node& node = nodes_.emplace_back();
  node.type = Type::kUnion;
  std::set<std::string_view> names;
  for (const JsonTree& child : json.children) {
    WEIR_TRY_ASSIGN(const Node* branch, parse_type(child, space));
    if (branch->type == Type::kUnion) {
      return invalid("a union cannot directly contain a union; merge their branches");
    }
    if (!names.insert(branch_name(*branch)).second) {
      return invalid(fmt::format("a union has two branches of type {}; put one in a record",
                                 branch_name(*branch)));
    }
    node.branches.push_back(branch);
  }
  return &node;
}

Result<const Node*> SchemaParser::parse_object(const JsonTree& json, std::string_view space) {
  const std::string_view name = json.string_at("type");
  if (name.empty()) {
    return invalid(R"(the object of a type needs a "type" that is a string)");
  }
  const std::optional<Type> type =
      name == "error" ? Type::kRecord : type_called(name, Type::kNull, Type::kFixed);
  if (!type || type == Type::kUnion) {
    return find_type(name, space);
  }
  Node& node = nodes_.emplace_back();
  node.type = *type;
  if (is_named(node.type)) {
    WEIR_TRY(define(json, space, node));
  } else if (node.type == Type::kArray || node.type == Type::kMap) {
    const std::string_view key = node.type == Type::kArray ? "items" : "values";
    const JsonTree* element = json.find(key);
    if (element == nullptr) {
      return invalid(fmt::format(R"(the {} has no "{}")", name, key));
    }
    WEIR_TRY_ASSIGN(node.element, parse_type(*element, space));
  }
  apply_logical(json, node);
  return &node;
}

Status SchemaParser::define(const JsonTree& json, std::string_view space, Node& node) {
  const JsonTree* declared = json.find("namespace");
  const bool has_own = declared != nullptr && declared->kind == JsonTree::Kind::kString;
  node.name = qualify(json.string_at("name"), has_own ? std::string_view(declared->text) : space);
  if (!is_full_name(node.name) || primitive_called(short_name(node.name))) {
    return invalid(fmt::format(
        R"(the {} needs a "name" of letters, digits and _ that is not a primitive type, not '{}')",
        type_name(node.type), node.name.substr(0, kNameBytesMax)));
  }
  if (!named_.emplace(node.name, &node).second) {
    return invalid(fmt::format("the type {} is defined twice; refer to it by name", node.name));
  }
  std::string outer = std::exchange(place_, describe(node));
  WEIR_TRY_ASSIGN(node.aliases, parse_strings(json, "aliases"));
  expansion_ += node.name.size() * (1 + node.aliases.size());
  if (expansion_ > kExpansionMax) {
    return invalid("the names of the schema are too long in total");
  }
  for (std::string& alias : node.aliases) {
    alias = qualify(alias, namespace_of(node.name));
  }
  if (node.type == Type::kFixed) {
    const int size = int_member(json, "size", -1);
    if (size < 0) {
      return invalid(R"("size" must be an integer that is not negative)");
    }
    node.size = static_cast<std::size_t>(size);
  } else {
    WEIR_TRY(node.type == Type::kRecord ? parse_fields(json, node) : parse_symbols(json, node));
  }
  place_ = std::move(outer);
  return {};
}

Status SchemaParser::parse_fields(const JsonTree& json, Node& node) {
  const JsonTree* fields = json.find("fields");
  if (fields == nullptr || fields->kind != JsonTree::Kind::kArray) {
    return invalid(R"("fields" must be an array)");
  }
  std::set<std::string_view> names;
  for (const JsonTree& field : fields->children) {
    const std::string_view name = field.string_at("name");
    place_ = fmt::format("field '{}' of {}", name.substr(0, kNameBytesMax), node.name);
    if (!is_simple_name(name)) {
      return invalid(R"(it needs a "name" of letters, digits and _)");
    }
    if (!names.insert(name).second) {
      return invalid("the record has two fields with this name");
    }
    WEIR_TRY(parse_field(field, node));
  }
  return {};
}

Status SchemaParser::parse_field(const JsonTree& json, Node& node) {
  const JsonTree* type = json.find("type");
  if (type == nullptr) {
    return invalid(R"(it has no "type")");
  }
  Field field;
  field.name = json.string_at("name");
  WEIR_TRY_ASSIGN(field.aliases, parse_strings(json, "aliases"));
  WEIR_TRY_ASSIGN(field.type, parse_type(*type, namespace_of(node.name)));
  if (const JsonTree* value = json.find("default")) {
    field.default_json = value->dump();
    defaults_.push_back({&node, node.fields.size(), value});
  }
  node.fields.push_back(std::move(field));
  return {};
}

Status SchemaParser::parse_symbols(const JsonTree& json, Node& node) const {
  if (json.find("symbols") == nullptr) {
    return invalid(R"(it has no "symbols")");
  }
  WEIR_TRY_ASSIGN(node.symbols, parse_strings(json, "symbols"));
  std::set<std::string_view> seen;
  for (const std::string& symbol : node.symbols) {
    if (!is_simple_name(symbol) || !seen.insert(symbol).second) {
      return invalid(fmt::format("the symbol '{}' is repeated or not of letters, digits and _",
                                 symbol.substr(0, kNameBytesMax)));
    }
  }
  if (const JsonTree* fallback = json.find("default")) {
    const auto found = std::ranges::find(node.symbols, json.string_at("default"));
    if (found == node.symbols.end()) {
      return invalid(fmt::format("the default {} is not one of the symbols", fallback->excerpt()));
    }
    node.default_symbol = static_cast<std::size_t>(found - node.symbols.begin());
  }
  return {};
}

Result<std::vector<std::string>> SchemaParser::parse_strings(const JsonTree& json,
                                                             std::string_view key) const {
  std::vector<std::string> strings;
  const JsonTree* array = json.find(key);
  if (array == nullptr) {
    return strings;
  }
  for (const JsonTree& child : array->children) {
    if (child.kind == JsonTree::Kind::kString) {
      strings.push_back(child.text);
    }
  }
  if (array->kind != JsonTree::Kind::kArray || strings.size() != array->children.size()) {
    return invalid(fmt::format(R"("{}" must be an array of strings)", key));
  }
  return strings;
}

// Registries hold schemas with invalid defaults. They do not matter for reading such a schema's
// values, so they are only noted.
Status SchemaParser::encode_defaults() {
  for (const DeclaredDefault& declared : std::exchange(defaults_, {})) {
    if (expansion_ > kExpansionMax) {
      break;
    }
    Field& field = declared.record->fields[declared.field];
    const std::size_t budget = kExpansionMax - expansion_ + 1;
    JsonEncoder encoder(JsonEncoder::Dialect::kDefault, {.bytes = budget, .steps = budget});
    if (encoder.encode(*field.type, *declared.value)) {
      field.default_bytes = encoder.bytes();
    } else if (invalid_default_.empty()) {
      invalid_default_ = fmt::format("the default of field '{}' of {} does not fit: {}", field.name,
                                     declared.record->name, encoder.failure());
    }
    expansion_ += encoder.bytes().size() + encoder.steps();
  }
  return expansion_ > kExpansionMax ? invalid("its names and defaults are too large in total")
                                    : Status();
}

}  // namespace weir::avro::detail
