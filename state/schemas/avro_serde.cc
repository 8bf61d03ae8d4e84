#include "state/avro/plan.h"
#include "state/schemas/avro_format.h"
#include "state/schemas/serde_cache.h"

#include <weir/runtime/logger.h>
#include <weir/state/schemas/avro_serde.h>

#include <fmt/format.h>

#include <atomic>

namespace weir {
namespace {

using state::OutputSchema;
using state::SerdeCache;
using state::WriterSchemas;

// Covers all topics of the process, because a serde does not know which of them are joined.
void warn_if_key_schemas_differ(const avro::Schema& schema, std::string_view topic) {
  static std::atomic<std::uint64_t> last_id{0};
  if (const std::uint64_t id = last_id.exchange(schema.id()); id != 0 && id != schema.id()) {
    WEIR_WARN(
        "generic Avro keys of different schemas are never equal; read them as a struct to join "
        "or aggregate them topic={}",
        topic);
  }
}

// Converts from the serde's own schema to the latest version.
struct AvroConversion {
  avro::Resolver resolver;
  mutable std::string converted = {};
};

Result<const OutputSchema*> open_latest_avro(SerdeCache& cache, const avro::Schema& own,
                                             const std::string& subject, std::string_view key) {
  WEIR_TRY_ASSIGN(const SerdeCache::Latest latest, cache.latest(subject));
  const avro::Schema& target = state::avro_schema_of(*latest.parsed);
  const std::string context = fmt::format("cannot write {} with the latest version of subject {}",
                                          avro::describe(own.root()), subject);
  const Result<avro::Resolver> resolver = avro::Resolver::create(target, own);
  if (!resolver.ok()) {
    return state::as_setup_error(resolver.error(), context);
  }
  const avro::detail::StepGraph plan(target.root(), own.root(), avro::Rules::kConverting);
  if (const std::string field = plan.dropped_field(); !field.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{}: it has no field {}; register a version with that field, or "
                             "remove the member",
                             context, field));
  }
  return cache.add_output(*latest.registered, {},
                          std::make_shared<AvroConversion>(AvroConversion{*resolver}), key);
}

Result<const OutputSchema*> open_avro_output(SerdeCache& cache, const avro::Schema& schema,
                                             std::string_view key) {
  if (const OutputSchema* const output = cache.find_output(key)) [[likely]] {
    return output;
  }
  WEIR_TRY_ASSIGN(const std::string subject, cache.subjects().subject(schema.root().name));
  if (cache.settings().uses_latest_version) {
    return open_latest_avro(cache, schema, subject, key);
  }
  WEIR_TRY_ASSIGN(const SchemaHandle registered,
                  cache.subjects().enroll(subject, {SchemaFormat::kAvro, schema.json(), {}}));
  return cache.add_output(*registered, {}, nullptr, key);
}

Status write_avro_encoding(const OutputSchema& output, const avro::Schema& schema,
                           ByteView encoding, std::string& out, SerdeContext& context) {
  const auto* const conversion = static_cast<const AvroConversion*>(output.plan.get());
  if (conversion == nullptr) {
    SerdeCache::write(output, state::avro_payload_of_encoding(schema, encoding), out, context);
    return {};
  }
  conversion->converted.clear();
  if (const Status status = conversion->resolver.convert(encoding, conversion->converted);
      !status.ok()) {
    return Error(Errc::kInvalidArgument,
                 "the value does not fit the latest schema: " + status.error().message());
  }
  SerdeCache::write(
      output, state::avro_payload_of_encoding(conversion->resolver.reader(), conversion->converted),
      out, context);
  return {};
}

Result<SerdeCache*> open_avro_cache(SerdeContext& context,
                                    const internal::AvroSchemaResult& schema) {
  if (!schema.ok()) [[unlikely]] {
    return state::as_setup_error(schema.error(), "the type has no Avro schema");
  }
  return SerdeCache::of(context, SchemaFormat::kAvro);
}

const avro::Resolver& resolver_of(const WriterSchemas::Payload& payload) {
  return *static_cast<const avro::Resolver*>(payload.entry->plan.get());
}

}  // namespace

Status internal::read_registry_avro(ByteView bytes, SerdeContext& context,
                                    const AvroSchemaResult& schema,
                                    const avro::detail::Shape& shape, void* value) {
  const auto prepare = [&schema](WriterSchemas::Entry& entry) -> Status {
    const Result<avro::Resolver> resolver =
        avro::Resolver::create(*schema, state::avro_schema_of(*entry.schema->parsed));
    if (!resolver.ok()) {
      return Error(
          Errc::kCorrupt,
          fmt::format("cannot read {} as {}: {}", state::schema_title(*entry.schema->registered),
                      avro::describe(schema->root()), resolver.error().message()));
    }
    entry.plan = std::make_shared<avro::Resolver>(*resolver);
    return {};
  };
  WEIR_TRY_ASSIGN(SerdeCache* const cache, open_avro_cache(context, schema));
  WEIR_TRY_ASSIGN(const auto payload, cache->read(bytes, context.headers, prepare));
  const avro::Resolver& resolver = resolver_of(payload);
  const ByteView encoding =
      state::avro_encoding_of_payload(resolver.writer(), payload.bytes, cache->scratch());
  Status status = avro::detail::read_shaped(resolver, encoding, shape, value);
  // A mismatch in a union, a container or an enum shows only in the values that reach it.
  if (!status.ok() && !cache->settings().is_mismatch_bad_record &&
      avro::detail::is_schema_mismatch(resolver, encoding)) [[unlikely]] {
    return cache->apply_mismatch_setting(std::move(status));
  }
  return status;
}

Status internal::write_registry_avro(const void* value, const avro::detail::Shape& shape,
                                     const AvroSchemaResult& schema, std::string& out,
                                     SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, open_avro_cache(context, schema));
  WEIR_TRY_ASSIGN(const OutputSchema* const output, open_avro_output(*cache, *schema, {}));
  cache->scratch().clear();
  WEIR_TRY(avro::detail::write_shaped(shape, value, cache->scratch()));
  return write_avro_encoding(*output, *schema, cache->scratch(), out, context);
}

Status internal::prepare_registry_avro(const AvroSchemaResult& schema, SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, open_avro_cache(context, schema));
  return open_avro_output(*cache, *schema, {}).status();
}

Result<avro::Value> Serde<avro::Value>::read(ByteView bytes, SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kAvro));
  const auto prepare = [&](WriterSchemas::Entry& entry) {
    const avro::Schema& schema = state::avro_schema_of(*entry.schema->parsed);
    if (context.is_key) {
      warn_if_key_schemas_differ(schema, context.topic);
    }
    entry.plan = std::make_shared<avro::Resolver>(schema);
    return Status();
  };
  WEIR_TRY_ASSIGN(const auto payload, cache->read(bytes, context.headers, prepare));
  const avro::Resolver& resolver = resolver_of(payload);
  const ByteView encoding =
      state::avro_encoding_of_payload(resolver.writer(), payload.bytes, cache->scratch());
  Result<avro::Value> value = avro::Value::decode(resolver, encoding);
  if (!value.ok()) [[unlikely]] {
    return state::with_registry_hint(value.error());
  }
  return value;
}

Status Serde<avro::Value>::write(const avro::Value& value, std::string& out,
                                 SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kAvro));
  char key[sizeof(std::uint64_t)];
  store_be(key, value.schema().id());
  WEIR_TRY_ASSIGN(const OutputSchema* const output,
                  open_avro_output(*cache, value.schema(), {key, sizeof(key)}));
  return write_avro_encoding(*output, value.schema(), value.bytes(), out, context);
}

Status Serde<avro::Value>::prepare_output(SerdeContext& context) {
  return SerdeCache::of(context, SchemaFormat::kAvro).status();
}

}  // namespace weir
