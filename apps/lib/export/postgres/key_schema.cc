#include "apps/lib/export/postgres/key_schema.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::exporting {
namespace {

bool has_fields(const ExportField& key) {
  return key.whole.kind == ExportValue::Kind::kObject && !key.schema.empty();
}

bool has_schema(const ExportField& key) {
  return key.schema_format || has_fields(key);
}

void describe(const ExportRecord& record, std::string& out) {
  out.clear();
  append_integer(record.key_schema_id, out);
  char separator = ':';
  for (const SchemaField& field : record.key.schema) {
    out.append(1, std::exchange(separator, ',')).append(field.name);
  }
}

// Only Avro's names are used, which contain no separator.
std::vector<std::string> names_in(std::string_view description) {
  std::vector<std::string> names;
  for (const char byte : description) {
    if (byte == ':' || byte == ',') {
      names.emplace_back();
    } else if (!names.empty()) {
      names.back() += byte;
    }
  }
  return names;
}

}  // namespace

KeySchema::KeySchema(std::string topic, std::string stored)
    : topic_(std::move(topic)), text_(std::move(stored)), names_(names_in(text_)) {}

bool KeySchema::is_first(const ExportRecord& record) const {
  return text_.empty() && has_schema(record.key);
}

// Release 0.3 did not store the schema. Only Avro writes all fields in every key. The sample is
// bounded, so that a large table does not exceed the timeout.
Status KeySchema::adopt(const ExportRecord& record, Connection& connection, const TableName& table,
                        const RowMapper& mapper) {
  describe(record, text_);
  names_ = names_in(text_);
  const std::optional<std::size_t> column = mapper.column_of(RowMapper::kKey);
  if (!column || !has_fields(record.key) || record.key.schema_format != SchemaFormat::kAvro) {
    return {};
  }
  WEIR_TRY_ASSIGN(
      const Rows other,
      connection.query(
          fmt::format(
              "SELECT array_to_string(fields, ',') FROM (SELECT to_jsonb({}) AS key FROM {} "
              "LIMIT 10000) sample, string_to_array($1, ',') AS wanted, LATERAL (SELECT "
              "array_agg(name) FROM jsonb_object_keys(CASE jsonb_typeof(key) WHEN 'object' "
              "THEN key END) AS name) found (fields) "
              "WHERE NOT (fields @> wanted AND fields <@ wanted) LIMIT 1",
              column_list(mapper.layout(), {*column}), table.sql()),
          {text_.substr(text_.find(':') + 1)}));
  if (other.size() > 0) {
    warn("?:" + other.text(0, 0));
  }
  return {};
}

const ExportField& KeySchema::spell(const ExportRecord& record) {
  const ExportField& key = record.key;
  if (!has_schema(key)) {
    return key;
  }
  describe(record, scratch_);
  if (scratch_ == text_) {
    return key;
  }
  warn(scratch_);
  if (key.schema_format != SchemaFormat::kAvro || !has_fields(key) || names_.empty()) {
    return key;
  }
  // The whole key identifies the row, and key.members may have been converted for their columns.
  TextArena arena;
  std::vector<ExportMember> members;
  if (!JsonSplitter(arena).split(key.whole.json, members).ok()) {
    return key;
  }
  std::map<std::string_view, std::string_view> rest;
  for (const ExportMember& member : members) {
    if (member.value.kind != ExportValue::Kind::kNull) {
      rest.emplace(member.name, member.value.json);
    }
  }
  scratch_.clear();
  const auto append = [this](std::string_view name, std::string_view json) {
    scratch_ += fmt::format("{}{}:{}", scratch_.empty() ? '{' : ',', json_string(name), json);
  };
  for (const std::string& name : names_) {
    const auto found = rest.extract(name);
    append(name, found.empty() ? "null" : found.mapped());
  }
  for (const auto& [name, json] : rest) {
    append(name, json);
  }
  scratch_ += '}';
  spelled_ = key;
  spelled_.whole = {ExportValue::Kind::kObject, scratch_, scratch_};
  return spelled_;
}

void KeySchema::warn(std::string_view other) {
  constexpr std::size_t kShownBytesMax = 200;
  if (!std::exchange(has_warned_, true)) {
    WEIR_WARN(
        "topic {} has keys of several schemas, with the ids and fields {} and {}. A record or "
        "tombstone "
        "can miss the row that another schema wrote, if the key has another partition or a field "
        "with a value was added or removed. Write all keys with one schema, to a new topic",
        topic_, json_string(std::string_view(text_).substr(0, kShownBytesMax)),
        json_string(other.substr(0, kShownBytesMax)));
  }
}

}  // namespace weir::exporting
