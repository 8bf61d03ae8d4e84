#include "state/schemas/schema_source.h"

#include <weir/state/schemas/parsed_schema.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

namespace weir {
namespace {

// Fetches the references of one schema, depth first.
class ReferenceCollector {
 public:
  ReferenceCollector(const SchemaDefinition& root, const SchemaResolver& resolver)
      : format_(root.format), resolver_(resolver), bytes_(root.text.size()) {}

  Status collect(const SchemaDefinition& definition, int depth) {
    if (bytes_ > ParsedSchema::kTextBytesMax) {
      return invalid(fmt::format("it has more than {} bytes, including its references",
                                 ParsedSchema::kTextBytesMax));
    }
    for (const SchemaReference& reference : definition.references) {
      if (!collected_.contains({reference.name, reference.subject, reference.version})) {
        WEIR_TRY(add(reference, depth + 1));
      }
    }
    return {};
  }

  state::SchemaSources sources() const { return sources_; }

 private:
  static Error invalid(std::string_view cause) {
    return Error(Errc::kInvalidArgument, fmt::format("invalid schema: {}", cause));
  }

  Status add(const SchemaReference& reference, int depth) {
    if (depth > ParsedSchema::kReferenceDepthMax) {
      return invalid(fmt::format("its references form a cycle or are nested more than {} deep",
                                 ParsedSchema::kReferenceDepthMax));
    }
    if (++fetched_ > ParsedSchema::kReferencesMax) {
      return invalid(fmt::format("it has more than {} references", ParsedSchema::kReferencesMax));
    }
    const Result<SchemaHandle> found =
        resolver_ ? resolver_(reference) : Error(Errc::kNotFound, "no registry");
    if (!found.ok() && found.error().code() != Errc::kNotFound) {
      return found.status();
    }
    if (!found.ok() || (*found)->definition.format != format_) {
      return invalid(fmt::format(
          "the reference {} names version {} of subject {}, which {}; register it first",
          reference.name, reference.version, reference.subject,
          found.ok() ? "has another schema type" : "does not exist"));
    }
    const SchemaDefinition& definition = (*found)->definition;
    bytes_ += definition.text.size();
    WEIR_TRY(collect(definition, depth));
    collected_.emplace(reference.name, reference.subject, reference.version);
    // A name has one meaning. Of two versions of it, the first is used, as in other clients.
    if (std::ranges::count(sources_, reference.name, &state::SchemaSource::name) == 0) {
      sources_.push_back({reference.name, definition.text});
    }
    return {};
  }

  const SchemaFormat format_;
  const SchemaResolver& resolver_;
  std::size_t bytes_;
  std::size_t fetched_ = 0;
  std::set<std::tuple<std::string, std::string, std::int32_t>> collected_;
  std::vector<state::SchemaSource> sources_;
};

}  // namespace

Result<ParsedSchemaHandle> ParsedSchema::parse(const SchemaDefinition& definition,
                                               const SchemaResolver& resolver) {
  ReferenceCollector references(definition, resolver);
  WEIR_TRY(references.collect(definition, 0));
  switch (definition.format) {
    case SchemaFormat::kProtobuf:
      return state::parse_protobuf_format(definition.text, references.sources());
    case SchemaFormat::kJsonSchema:
      return state::parse_json_format(definition.text, references.sources());
    case SchemaFormat::kAvro:
      break;
  }
  return state::parse_avro_format(definition.text, references.sources());
}

Result<ParsedSchemaHandle> ParsedSchema::parse(const SchemaDefinition& definition,
                                               SchemaRegistry& registry) {
  return parse(definition, [&registry](const SchemaReference& reference) {
    return registry.schema_version(reference.subject, reference.version);
  });
}

}  // namespace weir
