#include "state/avro/schema_parser.h"
#include "state/avro/schema_text.h"

#include <fmt/format.h>

#include <set>

namespace weir::avro {
namespace {

// Of a schema and its references together.
constexpr std::size_t kSchemaBytesMax = std::size_t{4} << 20U;

Result<const Node*> parse_with_references(detail::SchemaParser& parser, std::string_view json,
                                          std::span<const std::string> references) {
  std::size_t bytes = json.size();
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < references.size(); ++i) {
    if (!seen.insert(references[i]).second) {
      continue;
    }
    bytes += references[i].size();
    if (bytes > kSchemaBytesMax) {
      break;
    }
    if (Status parsed = parser.parse(references[i]).status(); !parsed.ok()) {
      return std::move(parsed).error().with_context(fmt::format("reference {}", i + 1));
    }
  }
  if (bytes > kSchemaBytesMax) {
    return Error(Errc::kInvalidArgument, fmt::format("it has more than {} bytes", kSchemaBytesMax));
  }
  return parser.parse(json);
}

}  // namespace

struct Schema::Data {
  Status parse(std::string_view text, std::span<const std::string> references) {
    detail::SchemaParser parser(nodes);
    WEIR_TRY_ASSIGN(root, parse_with_references(parser, text, references));
    invalid_default = parser.invalid_default();
    WEIR_TRY_ASSIGN(canonical_form, detail::print_schema(*root, detail::SchemaForm::kCanonical));
    WEIR_TRY_ASSIGN(const std::string meaning,
                    detail::print_schema(*root, detail::SchemaForm::kWithLogicalTypes));
    fingerprint = detail::fingerprint_of(canonical_form);
    id = detail::fingerprint_of(meaning);
    json = text;
    if (!references.empty()) {
      WEIR_TRY_ASSIGN(json, detail::print_schema(*root, detail::SchemaForm::kComplete));
    }
    return {};
  }

  std::deque<Node> nodes;
  const Node* root = nullptr;
  std::string json;
  std::string canonical_form;
  std::string invalid_default;
  std::uint64_t fingerprint = 0;
  std::uint64_t id = 0;
};

std::string_view type_name(Type type) {
  constexpr std::string_view kNames[] = {"null",   "boolean", "int",    "long",   "float",
                                         "double", "bytes",   "string", "record", "enum",
                                         "array",  "map",     "union",  "fixed"};
  return kNames[static_cast<std::size_t>(type)];
}

std::string describe(const Node& node) {
  constexpr std::size_t kBranchesShown = 8;
  std::string text(type_name(node.type));
  if (!node.name.empty()) {
    text.append(" ").append(node.name);
  }
  if (node.type == Type::kUnion) {
    text += " [";
    for (std::size_t i = 0; i < node.branches.size() && i < kBranchesShown; ++i) {
      text.append(i == 0 ? "" : ", ").append(detail::branch_name(*node.branches[i]));
    }
    text += node.branches.size() > kBranchesShown ? ", ...]" : "]";
  } else if (node.logical == Logical::kDecimal) {
    text += fmt::format(" (decimal {},{})", node.precision, node.scale);
  } else if (node.logical != Logical::kNone) {
    text += fmt::format(" ({})", detail::logical_name(node));
  }
  return text;
}

Schema::Schema() {
  static const Schema& null = *new Schema(parse(R"("null")").value());  // outlives a static App
  data_ = null.data_;
}

Result<Schema> Schema::parse(std::string_view json, std::span<const std::string> references) {
  auto data = std::make_shared<Data>();
  if (Status parsed = data->parse(json, references); !parsed.ok()) {
    return std::move(parsed).error().with_context("invalid Avro schema");
  }
  return Schema(std::move(data));
}

const Node& Schema::root() const {
  return *data_->root;
}

const std::string& Schema::json() const {
  return data_->json;
}

const std::string& Schema::canonical_form() const {
  return data_->canonical_form;
}

std::uint64_t Schema::fingerprint() const {
  return data_->fingerprint;
}

std::uint64_t Schema::id() const {
  return data_->id;
}

Status Schema::check_defaults() const {
  if (data_->invalid_default.empty()) {
    return {};
  }
  return Error(Errc::kInvalidArgument, "invalid Avro schema: " + data_->invalid_default);
}

}  // namespace weir::avro
