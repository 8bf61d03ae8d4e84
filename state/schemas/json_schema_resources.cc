#include "state/schemas/json_schema_resources.h"

#include <weir/runtime/internal/text.h>
#include <weir/state/json_document.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::state {
namespace {

using nlohmann::json;

constexpr std::pair<std::string_view, JsonDraft> kJsonDraftUris[] = {
    {"/draft-04", JsonDraft::k4},         {"/draft-05", JsonDraft::k4},
    {"/draft-06", JsonDraft::k6},         {"/draft-07", JsonDraft::k7},
    {"/draft/2019-09", JsonDraft::k2019}, {"/draft/20", JsonDraft::k2020}};

// Keywords with a schema or an array of schemas, and those with an object of schemas.
constexpr std::string_view kKeywordsWithSchemas =
    " additionalItems additionalProperties allOf anyOf contains contentSchema else if items not"
    " oneOf prefixItems propertyNames then unevaluatedItems unevaluatedProperties ";
constexpr std::string_view kKeywordsWithNamedSchemas =
    " $defs definitions dependencies dependentSchemas patternProperties properties ";
constexpr std::string_view kJsonVocabularies =
    " core applicator unevaluated validation meta-data format format-annotation content ";

bool has_spaced_word(std::string_view words, const std::string& word) {
  return words.find(" " + word + " ") != std::string_view::npos;
}

std::string string_member(const json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

std::string without_fragment(const std::string& uri) {
  return uri.substr(0, uri.find('#'));
}

std::string fragment_of(const std::string& uri) {
  const std::size_t hash = uri.find('#');
  return hash == std::string::npos ? "" : weir::internal::percent_decoded(uri.substr(hash + 1));
}

std::string without_dot_segments(std::string_view path) {
  std::string result;
  while (!path.empty()) {
    const std::string_view segment = path.substr(0, std::min(path.find('/'), path.size() - 1) + 1);
    path.remove_prefix(segment.size());
    if (segment == "../" || segment == "..") {
      result.resize(result.size() < 2 ? result.size() : result.rfind('/', result.size() - 2) + 1);
    } else if (segment != "./" && segment != ".") {
      result += segment;
    }
  }
  return result;
}

// The length of "scheme:"; 0 if there is none.
std::size_t uri_scheme_size(const std::string& uri) {
  const std::size_t end = uri.find_first_of(":/?");
  return end != std::string::npos && uri[end] == ':' ? end + 1 : 0;
}

// RFC 3986, section 5.2. Neither has a fragment, and `base` can be relative.
std::string resolve_uri(const std::string& base, const std::string& reference) {
  if (reference.empty() || uri_scheme_size(reference) != 0) {
    return reference.empty() ? base : reference;
  }
  const std::string plain = base.substr(0, base.find('?'));
  const std::size_t scheme = uri_scheme_size(plain);
  if (reference.starts_with("//") || reference.starts_with('?')) {
    return (reference.starts_with('?') ? plain : plain.substr(0, scheme)) + reference;
  }
  const bool has_host = plain.compare(scheme, 2, "//") == 0;
  const std::size_t start = has_host ? std::min(plain.find('/', scheme + 2), plain.size()) : scheme;
  const std::string path = has_host && start == plain.size() ? "/" : plain.substr(start);
  const std::string directory =
      reference.starts_with('/') ? "" : path.substr(0, path.rfind('/') + 1);
  return plain.substr(0, start) + without_dot_segments(directory + reference);
}

// The first object anywhere within `node` that has this member.
const json* find_named_schema(const json& node, const char* keyword, const std::string& name) {
  if (string_member(node, keyword) == name) {
    return &node;
  }
  if (node.is_structured()) {
    for (const json& child : node) {
      if (const json* found = find_named_schema(child, keyword, name)) {
        return found;
      }
    }
  }
  return nullptr;
}

// One step of a JSON pointer.
const json* find_pointer_token(const json& node, std::string token) {
  for (std::size_t at = token.find('~'); at != std::string::npos; at = token.find('~', at + 1)) {
    token.replace(at, 2, token[at + 1] == '1' ? "/" : "~");
  }
  if (!node.is_array()) {
    const auto found = node.find(token);
    return found == node.end() ? nullptr : &*found;
  }
  std::size_t index = SIZE_MAX;
  std::from_chars(token.data(), token.data() + token.size(), index);
  return index < node.size() && std::to_string(index) == token ? &node[index] : nullptr;
}

void read_vocabularies(const json& vocabularies, JsonSchemaResource& resource) {
  resource.vocabularies = std::set<std::string>{"core"};
  for (const auto& [uri, is_required] : vocabularies.get_ref<const json::object_t&>()) {
    const std::string name =
        uri.starts_with("https://json-schema.org/") ? uri.substr(uri.rfind('/') + 1) : uri;
    resource.vocabularies->insert(name);
    if (is_required == true && !has_spaced_word(kJsonVocabularies, name)) {
      resource.defect = fmt::format("the vocabulary {} is not supported; make it optional", uri);
    }
  }
}

}  // namespace

Result<JsonSchemaPlace> JsonSchemaResources::load(const json& root, SchemaSources references) {
  for (const SchemaSource& source : references) {
    Result<json> document = weir::internal::parse_json_document(source.text);
    if (!document.ok()) {
      return Error(Errc::kInvalidArgument, fmt::format("invalid JSON Schema: {}: {}", source.name,
                                                       document.error().message()));
    }
    documents_[source.name] = *std::move(document);
  }
  const JsonSchemaResource& first = add_document(root, "", JsonDraft::kUndeclared);
  for (const auto& [name, document] : documents_) {
    add_document(document, name, first.draft);
  }
  return JsonSchemaPlace{&first, &root};
}

JsonSchemaResource& JsonSchemaResources::add_document(const json& document, const std::string& name,
                                                      JsonDraft draft) {
  JsonSchemaResource& resource = resources_.emplace_back(
      JsonSchemaResource{.root = &document, .document = &document, .draft = draft});
  read_dialect(resource);
  std::string id = string_member(document, "$id");
  id = id.empty() && resource.draft == JsonDraft::k4 ? string_member(document, "id") : id;
  resource.uri = resolve_uri(without_fragment(name), without_fragment(id));
  by_uri_.emplace(resource.uri, &resource);
  by_uri_[name] = &resource;
  by_root_.emplace(&document, &resource);
  index(document, resource);
  return resource;
}

void JsonSchemaResources::read_dialect(JsonSchemaResource& resource) const {
  std::string uri = without_fragment(string_member(*resource.root, "$schema"));
  if (uri.empty()) {
    return;
  }
  for (const auto& [name, meta] : documents_) {
    if (name == uri || string_member(meta, "$id") == uri) {
      if (meta.contains("$vocabulary") && meta["$vocabulary"].is_object()) {
        read_vocabularies(meta["$vocabulary"], resource);
      }
      uri = string_member(meta, "$schema");
      break;
    }
  }
  const auto* const known = std::ranges::find_if(kJsonDraftUris, [&](const auto& draft) {
    return uri.find(draft.first) != std::string::npos;
  });
  resource.draft = known == std::end(kJsonDraftUris) ? JsonDraft::kUndeclared : known->second;
  if (resource.draft == JsonDraft::kUndeclared &&
      uri.find("json-schema.org/draft-0") != std::string::npos) {
    resource.defect = fmt::format("{} is not supported; declare draft 4 or later in $schema", uri);
  }
}

void JsonSchemaResources::index(const json& schema, JsonSchemaResource& outer) {
  if (!schema.is_object()) {
    return;
  }
  JsonSchemaResource* resource = &outer;
  const std::string id = schema.contains("$ref") && !outer.applies_beside_ref()
                             ? ""
                             : string_member(schema, outer.draft == JsonDraft::k4 ? "id" : "$id");
  if (&schema != outer.root && !without_fragment(id).empty()) {
    resource = &resources_.emplace_back(
        JsonSchemaResource{.root = &schema,
                           .document = outer.document,
                           .uri = resolve_uri(outer.uri, without_fragment(id)),
                           .draft = outer.draft,
                           .vocabularies = outer.vocabularies});
    read_dialect(*resource);
    by_uri_.emplace(resource->uri, resource);
    by_root_.emplace(&schema, resource);
  }
  const std::string dynamic = string_member(schema, "$dynamicAnchor");
  for (const std::string& anchor : {fragment_of(id), string_member(schema, "$anchor"), dynamic}) {
    if (!anchor.empty()) {
      resource->anchors.emplace(anchor, &schema);
    }
  }
  if (!dynamic.empty()) {
    resource->dynamic_anchors.emplace(dynamic, &schema);
  }
  if (&schema == resource->root && schema.contains("$recursiveAnchor") &&
      schema["$recursiveAnchor"] == true) {
    resource->dynamic_anchors.emplace("", &schema);
  }
  index_children(schema, *resource);
}

void JsonSchemaResources::index_children(const json& schema, JsonSchemaResource& resource) {
  for (const auto& [keyword, value] : schema.get_ref<const json::object_t&>()) {
    const bool has_schemas = has_spaced_word(kKeywordsWithSchemas, keyword);
    if (has_schemas && !value.is_array()) {
      index(value, resource);
    } else if (has_schemas || has_spaced_word(kKeywordsWithNamedSchemas, keyword)) {
      for (const json& child : value) {
        index(child, resource);
      }
    }
  }
}

JsonSchemaPlace JsonSchemaResources::enter(const JsonSchemaResource& outer,
                                           const json& schema) const {
  const auto own = by_root_.find(&schema);
  return {own == by_root_.end() ? &outer : own->second, &schema};
}

const JsonSchemaResource* JsonSchemaResources::find_resource(const std::string& uri) {
  if (const auto found = by_uri_.find(uri); found != by_uri_.end()) {
    return found->second;
  }
  std::optional<json> meta = json_meta_schema(uri);
  if (!meta) {
    return nullptr;
  }
  documents_[uri] = *std::move(meta);
  return &add_document(documents_[uri], uri, JsonDraft::kUndeclared);
}

std::optional<JsonSchemaPlace> JsonSchemaResources::find_fragment(
    JsonSchemaPlace place, const std::string& fragment) const {
  if (!fragment.empty() && !fragment.starts_with('/')) {
    const auto anchor = place.resource->anchors.find(fragment);
    const json* found = anchor == place.resource->anchors.end() ? nullptr : anchor->second;
    found = found != nullptr ? found : find_named_schema(*place.schema, "$anchor", fragment);
    found = found != nullptr ? found : find_named_schema(*place.schema, "$id", "#" + fragment);
    return found == nullptr ? std::nullopt : std::optional(enter(*place.resource, *found));
  }
  for (std::size_t at = 0; at < fragment.size();) {
    const std::size_t end = std::min(fragment.find('/', at + 1), fragment.size());
    const json* const child =
        find_pointer_token(*place.schema, fragment.substr(at + 1, end - at - 1));
    if (child == nullptr) {
      return std::nullopt;
    }
    place = enter(*place.resource, *child);
    at = end;
  }
  return place;
}

std::optional<JsonSchemaPlace> JsonSchemaResources::resolve(const JsonSchemaResource& from,
                                                            const std::string& reference) {
  const std::string uri = without_fragment(reference);
  const std::string fragment = fragment_of(reference);
  // Where the specification finds nothing, schemas in registries mean the whole document or the
  // name of a reference.
  const JsonSchemaResource& document = *by_root_.at(from.document);
  const std::string in_document = resolve_uri(document.uri, uri);
  const JsonSchemaResource* const candidates[] = {
      uri.empty() ? &from : find_resource(resolve_uri(from.uri, uri)),
      uri.empty() ? &document : find_resource(uri), find_resource(in_document)};
  for (const JsonSchemaResource* resource : candidates) {
    if (auto found = resource != nullptr ? find_fragment({resource, resource->root}, fragment)
                                         : std::nullopt) {
      return found;
    }
  }
  if (uri.empty()) {
    return std::nullopt;
  }
  // An `$id` as it is written, also one that identifies nothing according to its draft.
  for (const JsonSchemaResource& resource : resources_) {
    for (const std::string& id : {uri, in_document}) {
      if (const json* found = resource.root == resource.document && !id.empty()
                                  ? find_named_schema(*resource.root, "$id", id)
                                  : nullptr) {
        return find_fragment(enter(resource, *found), fragment);
      }
    }
  }
  return std::nullopt;
}

}  // namespace weir::state
