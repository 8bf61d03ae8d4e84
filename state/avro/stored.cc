#include "state/avro/binary.h"
#include "state/avro/plan.h"
#include "state/avro/schema_text.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/schemas/avro_shape.h>
#include <weir/state/schemas/avro_stored.h>
#include <weir/state/serde.h>
#include <weir/state/stored_schemas.h>

#include <fmt/format.h>

#include <map>
#include <set>

namespace weir::avro {
namespace detail {
namespace {

using weir::internal::StoredSchemas;

constexpr char kStoredMarker = '\xa1';
constexpr std::size_t kStoredPrefixBytes = 1 + sizeof(std::uint64_t);
// A thread forgets all its plans when it has this many.
constexpr std::size_t kThreadPlansMax = 1024;

std::string id_text(std::uint64_t id) {
  return fmt::format("{:016x}", id);
}

void put_stored_prefix(std::uint64_t id, std::string& out) {
  char prefix[kStoredPrefixBytes] = {kStoredMarker};
  store_be(prefix + 1, id);
  out.append(prefix, sizeof(prefix));
}

// Removes the prefix.
Result<std::uint64_t> take_stored_id(ByteView& bytes) {
  if (bytes.size() < kStoredPrefixBytes || bytes.front() != kStoredMarker) [[unlikely]] {
    return Error(Errc::kCorrupt,
                 bytes.starts_with('\0')
                     ? "cannot read stored Avro: the bytes have a schema registry's prefix, so "
                       "read them with a SerdeContext that has the registry"
                     : "cannot read stored Avro: another serde wrote these bytes");
  }
  const auto id = load_be<std::uint64_t>(bytes.data() + 1);
  bytes.remove_prefix(kStoredPrefixBytes);
  return id;
}

Result<Schema> stored_schema(std::string_view id) {
  WEIR_TRY_ASSIGN(const std::string text, StoredSchemas::instance().find(id));
  Result<Schema> schema = Schema::parse(text);
  if (!schema.ok() || id_text(schema->id()) != id) {
    return Error(Errc::kCorrupt, fmt::format("schema {} in the topic __weir_plans is damaged", id));
  }
  return schema;
}

// The field may be one that a newer instance has added, or that was renamed without an alias.
void warn_of_dropped_field(const Schema& reader, const Schema& writer) {
  const std::string field =
      StepGraph(reader.root(), writer.root(), Rules::kConverting).dropped_field();
  if (!field.empty()) {
    WEIR_WARN(
        "stored values have a field that this program's type lacks, and lose it when they are "
        "written again; if it was renamed, add an alias field={} schema={}",
        field, id_text(writer.id()));
  }
}

// `reader` has static storage duration, or is null to keep the writer's schema. The result is valid
// until this thread's next call.
Result<const Resolver*> stored_resolver(const Schema* reader, std::uint64_t writer_id) {
  thread_local std::map<std::pair<const Node*, std::uint64_t>, Resolver> plans;
  const std::pair key(reader != nullptr ? &reader->root() : nullptr, writer_id);
  if (const auto found = plans.find(key); found != plans.end()) {
    return &found->second;
  }
  WEIR_TRY_ASSIGN(const Schema writer, stored_schema(id_text(writer_id)));
  Result<Resolver> resolver = Resolver::create(reader != nullptr ? *reader : writer, writer);
  if (!resolver.ok()) {
    return Error(Errc::kCorrupt,
                 fmt::format("cannot read stored Avro of schema {}, which another version of the "
                             "program wrote: {}",
                             id_text(writer_id), resolver.error().message()));
  }
  if (reader != nullptr) {
    warn_of_dropped_field(*reader, writer);
  }
  if (plans.size() >= kThreadPlansMax) {
    plans.clear();
  }
  return &plans.emplace(key, *std::move(resolver)).first->second;
}

Status declare_stored(const Schema& schema) {
  enable_stored_text();
  return StoredSchemas::instance().use(id_text(schema.id()), schema.json(),
                                       StoredSchemas::IfKnown::kReplace);
}

Result<Resolver> own_resolver(const Result<Schema>& schema) {
  WEIR_TRY(schema.status());
  WEIR_TRY(declare_stored(*schema));
  return Resolver(*schema);
}

std::string stored_obstacle(std::string_view stored_id, std::string_view current_id) {
  const Result<Schema> stored = stored_schema(stored_id);
  const Result<Schema> current = stored_schema(current_id);
  if (!stored.ok() || !current.ok()) {
    return (stored.ok() ? current : stored).error().message();
  }
  const StepGraph plan(current->root(), stored->root(), Rules::kConverting);
  std::string text;
  for (const std::string& problem : plan.problems) {
    text.append(text.empty() ? "" : ". Also, ").append(problem);
  }
  // Avro allows this, but a count of seconds would become one of milliseconds.
  if (const std::string type = plan.reinterpreted_type(); text.empty() && !type.empty()) {
    return fmt::format("reading {} could change its unit", type);
  }
  return text;
}

std::optional<std::string> stored_to_json(ByteView bytes) {
  const Result<Value> value = StoredValueSerde::read(bytes);
  return value.ok() ? std::optional(value->to_json()) : std::nullopt;
}

std::optional<std::string> stored_to_text(ByteView bytes) {
  const Result<Value> value = StoredValueSerde::read(bytes);
  return value.ok() ? std::optional(value->view().to_text()) : std::nullopt;
}

Result<std::string> stored_from_text(std::string_view id, std::string_view text) {
  const Result<Schema> schema = stored_schema(id);
  if (!schema.ok()) {
    return Error(Errc::kInvalidArgument, schema.error().message());
  }
  const Result<Value> plain = Value::from_json(*schema, text);
  const Result<Value> quoted = plain.ok() ? plain : Value::from_json(*schema, json_string(text));
  if (!quoted.ok()) {
    return plain.error();
  }
  std::string bytes;
  put_stored_prefix(schema->id(), bytes);
  return bytes.append(quoted->bytes());
}

}  // namespace

StoredType::StoredType(const Shape& shape, const Result<Schema>& schema)
    : shape_(shape), own_(own_resolver(schema)) {}

std::string StoredType::layout() const {
  if (!own_.ok()) {
    weir::internal::throw_serde_error(own_.error().message());
  }
  const Schema& schema = own_->reader();
  // Another type with the same id but other defaults may have been declared since.
  declare_stored(schema).ignore("the constructor has added it");
  return fmt::format("avro<{},{}>", branch_name(schema.root()), id_text(schema.id()));
}

void StoredType::write(const void* value, std::string& out) const {
  if (!own_.ok()) [[unlikely]] {
    weir::internal::throw_serde_error(own_.error().message());
  }
  put_stored_prefix(own_->reader().id(), out);
  if (const Status written = write_shaped(shape_, value, out); !written.ok()) {
    out.resize(out.size() - kStoredPrefixBytes);
    weir::internal::throw_serde_error(written.error().message());
  }
}

Status StoredType::read(ByteView bytes, void* value) const {
  WEIR_TRY(own_.status());
  WEIR_TRY_ASSIGN(const std::uint64_t id, take_stored_id(bytes));
  const Resolver* resolver = &*own_;
  if (id != own_->reader().id()) {
    WEIR_TRY_ASSIGN(resolver, stored_resolver(&own_->reader(), id));
  }
  return read_shaped(*resolver, bytes, shape_, value);
}

}  // namespace detail

void enable_stored_text() {
  static constexpr weir::internal::AvroFormat kFormat{
      detail::stored_obstacle, detail::stored_to_json, detail::stored_to_text,
      detail::stored_from_text};
  weir::internal::StoredSchemas::instance().set_avro(kFormat);
}

std::string StoredValueSerde::type_layout() {
  enable_stored_text();
  return std::string(kName);
}

void StoredValueSerde::write(const Value& value, std::string& out) {
  using weir::internal::StoredSchemas;
  thread_local std::set<std::uint64_t> used;  // bounded like StoredSchemas
  const Schema& schema = value.schema();
  if (!used.contains(schema.id())) [[unlikely]] {
    const Status added = StoredSchemas::instance().use(detail::id_text(schema.id()), schema.json(),
                                                       StoredSchemas::IfKnown::kKeep);
    if (!added.ok()) {
      weir::internal::throw_serde_error(added.error().message());
    }
    used.insert(schema.id());
  }
  detail::put_stored_prefix(schema.id(), out);
  out += value.bytes();
}

Result<Value> StoredValueSerde::read(ByteView bytes) {
  WEIR_TRY_ASSIGN(const std::uint64_t id, detail::take_stored_id(bytes));
  WEIR_TRY_ASSIGN(const Resolver* resolver, detail::stored_resolver(nullptr, id));
  return Value::decode(*resolver, bytes);
}

}  // namespace weir::avro
