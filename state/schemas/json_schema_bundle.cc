#include "state/schemas/json_schema_bundle.h"

#include "state/schemas/json_schema_keywords.h"
#include "state/schemas/json_schema_resources.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

using nlohmann::json;

// Schemas within each other, including through references.
constexpr int kBundleDepthMax = 256;
constexpr std::size_t kBundleSchemasMax = 100'000;
// The anchors of all dynamic scopes together.
constexpr std::size_t kBundleScopedAnchorsMax = 100'000;

Error invalid_json_schema(std::string_view cause) {
  return Error(Errc::kInvalidArgument, fmt::format("invalid JSON Schema: {}", cause));
}

Error invalid_json_keyword(std::string_view keyword) {
  return invalid_json_schema(fmt::format("the keyword {} has an invalid value", keyword));
}

}  // namespace

class JsonSchemaBundle::Builder {
 public:
  // With a `dynamic_defect`, dynamic references get it and are not followed.
  Builder(JsonSchemaBundle& bundle, std::string dynamic_defect)
      : bundle_(bundle), dynamic_defect_(std::move(dynamic_defect)) {}

  Status run(const json& schema, SchemaSources references) {
    WEIR_TRY_ASSIGN(const JsonSchemaPlace root, resources_.load(schema, references));
    WEIR_TRY_ASSIGN(bundle_.root_, build({root, &scopes_.emplace_back(), 0}));
    std::map<const Node*, int> uses;
    for (const Node& node : bundle_.nodes_) {
      for (const Node* child : node.children) {
        ++uses[child];
      }
    }
    for (Node& node : bundle_.nodes_) {
      node.is_shared = uses[&node] > 1;
      WEIR_TRY(check_cycles(node, 0));
      if (bundle_.defect_.empty()) {
        bundle_.defect_ = node.defect;
      }
    }
    return {};
  }

  bool has_dynamic_references() const { return has_dynamic_references_; }

 private:
  using Node = JsonSchemaNode;
  // The outermost schema with each dynamic anchor.
  using Scope = std::map<std::string, JsonSchemaPlace>;

  struct Context {
    JsonSchemaPlace place;
    const Scope* scope = nullptr;
    int depth = 0;
  };

  Result<const Node*> build(Context at) {
    const json& schema = *at.place.schema;
    const JsonSchemaResource& resource = *at.place.resource;
    at.scope = scope_within(at.scope, resource);
    if (const auto known = built_.find({&schema, at.scope}); known != built_.end()) {
      return known->second;
    }
    if (at.depth > kBundleDepthMax || built_.size() > kBundleSchemasMax ||
        scoped_anchors_ > kBundleScopedAnchorsMax) {
      return invalid_json_schema(
          "it is too large or nested too deeply, or a $ref refers to itself");
    }
    if (!schema.is_object() && !schema.is_boolean()) {
      return invalid_json_schema(
          fmt::format("found a {} where an object or a boolean is required", schema.type_name()));
    }
    const std::vector<std::string> keywords = effective_json_keywords(schema, resource);
    if (keywords.size() == 1 && keywords.front() == "$ref" && resource.defect.empty()) {
      WEIR_TRY_ASSIGN(const Node* const target, follow("$ref", at));
      return built_[{&schema, at.scope}] = target;
    }
    Node& node = bundle_.nodes_.emplace_back();
    built_[{&schema, at.scope}] = &node;
    node.signature = node.defect = resource.defect;
    if (schema == false) {
      forbid(node);
    }
    for (const std::string& keyword : keywords) {
      WEIR_TRY(add_keyword(node, keyword, at));
    }
    return &node;
  }

  static void forbid(Node& node) {
    node.types = 0;
    node.signature += "false";
  }

  const Scope* scope_within(const Scope* outer, const JsonSchemaResource& resource) {
    if (resource.dynamic_anchors.empty() || !has_scopes()) {
      return outer;
    }
    const auto [entry, is_new] = inner_scopes_.emplace(std::pair(outer, &resource), outer);
    if (is_new) {
      Scope inner = *outer;
      for (const auto& [name, schema] : resource.dynamic_anchors) {
        inner.emplace(name, JsonSchemaPlace{&resource, schema});
      }
      scoped_anchors_ += inner.size();
      if (inner.size() > outer->size()) {
        entry->second = &scopes_.emplace_back(std::move(inner));
      }
      has_dynamic_references_ = true;
    }
    return entry->second;
  }

  bool has_scopes() const { return dynamic_defect_.empty(); }

  Result<const Node*> follow(const std::string& keyword, const Context& at) {
    const json& reference = (*at.place.schema)[keyword];
    const std::string text = reference.is_string() ? reference.get<std::string>() : "";
    std::optional<JsonSchemaPlace> target = resources_.resolve(*at.place.resource, text);
    if (!target || !reference.is_string()) {
      return invalid_json_schema(
          fmt::format("the {} {} is neither in the schema nor among its references", keyword,
                      reference.dump()));
    }
    if (keyword != "$ref") {
      const std::size_t hash = text.find('#');
      const std::string name =
          hash == std::string::npos ? "" : weir::internal::percent_decoded(text.substr(hash + 1));
      if (name.empty() == (keyword == "$recursiveRef") &&
          target->resource->dynamic_anchors.contains(name) && at.scope->contains(name)) {
        target = at.scope->at(name);
      }
    }
    return build({*target, at.scope, at.depth + 1});
  }

  Status add_child(Node& node, const Node*& slot, const json& schema, const Context& at) {
    WEIR_TRY_ASSIGN(slot,
                    build({resources_.enter(*at.place.resource, schema), at.scope, at.depth + 1}));
    node.children.push_back(slot);
    return {};
  }

  Status add_keyword(Node& node, const std::string& keyword, const Context& at) {
    const json& schema = *at.place.schema;
    const json& value = schema[keyword];
    const JsonDraft draft = at.place.resource->draft;
    node.signature += keyword + ":";
    if (keyword.starts_with('$')) {
      return add_reference(node, keyword, at);
    }
    if (const Node** slot = json_schema_slot(node, keyword, value)) {
      if (keyword == "contains" && draft == JsonDraft::k2019) {
        node.contains_evaluates = false;
        node.signature += "2019";
      }
      return add_child(node, *slot, value, at);
    }
    if (Node::List* list = json_schema_list(node, keyword)) {
      return add_list(node, *list, keyword, at);
    }
    if (keyword == "properties" || keyword == "patternProperties" ||
        keyword.starts_with("dependen")) {
      return add_named_schemas(node, keyword, at);
    }
    node.signature += value.dump() + ",";
    if (keyword == "pattern" && value.is_string()) {
      node.pattern = add_pattern(node, value.get<std::string>());
      return {};
    }
    return set_json_assertion(node, keyword, schema) ? Status() : invalid_json_keyword(keyword);
  }

  Status add_reference(Node& node, const std::string& keyword, const Context& at) {
    if (keyword != "$ref") {
      has_dynamic_references_ = true;
      if (!has_scopes()) {
        node.defect = dynamic_defect_;
        return {};
      }
    }
    WEIR_TRY_ASSIGN(const Node* const target, follow(keyword, at));
    node.all_of.push_back(target);
    node.children.push_back(target);
    return {};
  }

  Status add_list(Node& node, Node::List& list, const std::string& keyword, const Context& at) {
    const json& schemas = (*at.place.schema)[keyword];
    if (!schemas.is_array() && keyword == "prefixItems") {  // release 0.3 registered this
      node.defect = "prefixItems is not an array; use items for one schema";
      return {};
    }
    if (!schemas.is_array()) {
      return invalid_json_keyword(keyword);
    }
    if (schemas.empty() && (keyword == "anyOf" || keyword == "oneOf")) {
      forbid(node);
    }
    if (&list == &node.prefix_items && !list.empty()) {
      node.defect = "items is an array beside prefixItems; make it one schema";
    }
    node.signature += std::to_string(schemas.size());
    for (const json& schema : schemas) {
      WEIR_TRY(add_child(node, list.emplace_back(), schema, at));
    }
    return {};
  }

  Status add_named_schemas(Node& node, const std::string& keyword, const Context& at) {
    const json& schemas = (*at.place.schema)[keyword];
    if (!schemas.is_object()) {
      return invalid_json_keyword(keyword);
    }
    for (const auto& [name, schema] : schemas.get_ref<const json::object_t&>()) {
      node.signature += fmt::format("{}:{}", name.size(), name);
      if (keyword == "properties") {
        WEIR_TRY(add_child(node, node.properties[name], schema, at));
      } else if (keyword == "patternProperties") {
        auto& entry = node.pattern_properties.emplace_back(add_pattern(node, name), nullptr);
        WEIR_TRY(add_child(node, entry.second, schema, at));
      } else {
        WEIR_TRY(add_dependency(node, name, schema, at));
      }
    }
    return {};
  }

  // As {"if": {"type": "object", "required": [name]}, "then": dependency}.
  Status add_dependency(Node& node, const std::string& name, const json& dependency,
                        const Context& at) {
    Node& rule = bundle_.nodes_.emplace_back();
    node.all_of.push_back(&rule);
    node.children.push_back(&rule);
    rule.signature = "if:then:";
    WEIR_TRY_ASSIGN(rule.condition, object_with(json::array({name})));
    rule.children.push_back(rule.condition);
    if (!dependency.is_array()) {
      return add_child(rule, rule.then, dependency, at);
    }
    WEIR_TRY_ASSIGN(rule.then, object_with(dependency));
    rule.children.push_back(rule.then);
    return {};
  }

  Result<const Node*> object_with(const json& names) {
    Node& node = bundle_.nodes_.emplace_back();
    node.types = json_type_bit(JsonType::kObject);
    node.signature = fmt::format(R"(required:{},type:"object",)", names.dump());
    if (!set_json_assertion(node, "required", json{{"required", names}})) {
      return invalid_json_schema("a dependency lists something other than names");
    }
    return &node;
  }

  const JsonPattern* add_pattern(Node& node, const std::string& source) {
    const JsonPattern& pattern = bundle_.patterns_.try_emplace(source, source).first->second;
    if (!pattern.defect().empty()) {
      node.defect = fmt::format("the pattern {} is not supported: {}", source.substr(0, 200),
                                pattern.defect());
    }
    return &pattern;
  }

  // Visits the schemas that apply to the same value. A cycle among them exceeds the depth.
  Status check_cycles(const Node& node, int depth) {
    if (depth > kBundleDepthMax) {
      return invalid_json_schema("a $ref refers to itself, or too many follow each other");
    }
    if (acyclic_.contains(&node)) {
      return {};
    }
    for (const Node* inner : json_schemas_in_place(node)) {
      WEIR_TRY(check_cycles(*inner, depth + 1));
    }
    if (node.negated != nullptr) {
      WEIR_TRY(check_cycles(*node.negated, depth + 1));
    }
    acyclic_.insert(&node);
    return {};
  }

  JsonSchemaBundle& bundle_;
  const std::string dynamic_defect_;
  JsonSchemaResources resources_;
  std::map<std::pair<const json*, const Scope*>, const Node*> built_;
  std::deque<Scope> scopes_;
  std::map<std::pair<const Scope*, const JsonSchemaResource*>, const Scope*> inner_scopes_;
  std::size_t scoped_anchors_ = 0;
  std::set<const Node*> acyclic_;
  bool has_dynamic_references_ = false;
};

Result<std::unique_ptr<const JsonSchemaBundle>> JsonSchemaBundle::create(const json& schema,
                                                                         SchemaSources references) {
  auto bundle = std::make_unique<JsonSchemaBundle>();
  Builder builder(*bundle, "");
  const Status built = builder.run(schema, references);
  if (!built.ok()) {
    if (!builder.has_dynamic_references()) {
      return built.error();
    }
    // Release 0.3 registered schemas without following their dynamic references.
    bundle = std::make_unique<JsonSchemaBundle>();
    WEIR_TRY(Builder(*bundle, built.error().message()).run(schema, references));
  }
  return std::unique_ptr<const JsonSchemaBundle>(std::move(bundle));
}

}  // namespace weir::state
