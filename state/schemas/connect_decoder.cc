#include "state/avro/logical_text.h"
#include "state/schemas/avro_format.h"
#include "state/schemas/column_watch.h"
#include "state/schemas/connect_value.h"
#include "state/schemas/warnings_given.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/schemas/connect_decoder.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace weir::internal {

using avro::detail::JsonTree;

namespace {

Result<JsonTree> parse_connect_json(std::string_view json) {
  Result<JsonTree> tree = JsonTree::parse(json);
  if (!tree.ok()) {
    return Error(Errc::kCorrupt, tree.error().message());
  }
  return tree;
}

// Requires: the member exists.
JsonTree take_member(JsonTree& object, std::string_view name) {
  return std::move(*std::ranges::find(object.children, name, &JsonTree::key));
}

bool is_connect_wrapper(const JsonTree& json) {
  const JsonTree* const schema = json.find("schema");
  return json.children.size() == 2 && schema != nullptr && json.find("payload") != nullptr &&
         (schema->kind == JsonTree::Kind::kNull || !schema->string_at("type").empty());
}

// The text of a schema, and those of all that it references, which ParsedSchema has bounded.
Result<std::vector<JsonTree>> avro_texts(const SchemaHandle& schema, SchemaRegistry& registry) {
  std::vector<JsonTree> texts;
  std::vector<SchemaHandle> schemas = {schema};
  std::set<std::pair<std::string, std::int32_t>> seen;
  while (!schemas.empty()) {
    const SchemaHandle next = std::move(schemas.back());
    schemas.pop_back();
    WEIR_TRY_ASSIGN(JsonTree text, parse_connect_json(next->definition.text));
    texts.push_back(std::move(text));
    for (const SchemaReference& used : next->definition.references) {
      if (seen.emplace(used.subject, used.version).second) {
        WEIR_TRY_ASSIGN(SchemaHandle found, registry.schema_version(used.subject, used.version));
        schemas.push_back(std::move(found));
      }
    }
  }
  return texts;
}

// Returns whether the event has a row, as opposed to deleting one.
Result<bool> check_change_event(const JsonTree& event) {
  const std::string_view operation = event.string_at("op");
  if (operation == "d" || event.kind == JsonTree::Kind::kNull) {
    return false;
  }
  if (operation == "t") {
    return Error(Errc::kCorrupt,
                 "the source table was truncated, which an event in one partition cannot apply; "
                 "copy the table again from a new snapshot in a new topic, or skip the event to "
                 "keep the old rows");
  }
  const JsonTree* const after = event.find("after");
  if ((operation != "c" && operation != "r" && operation != "u") || after == nullptr ||
      after->kind != JsonTree::Kind::kObject) {
    return Error(Errc::kCorrupt,
                 "it is not a Debezium event with the op c, r, u or d and a row in after; read a "
                 "relational table's topic, written without the ExtractNewRecordState transform");
  }
  return true;
}

std::int64_t transaction_of(const JsonTree& event) {
  const JsonTree* const source = event.find("source");
  for (const char* name : {"txId", "ts_ms"}) {
    const JsonTree* const field = source != nullptr ? source->find(name) : nullptr;
    if (field != nullptr && field->kind == JsonTree::Kind::kNumber) {
      return avro::detail::parse_integer(field->text).value_or(0);
    }
  }
  return 0;
}

// Only the columns that are read matter.
Status check_available(const JsonTree& row, const JsonShape* shape) {
  for (const JsonTree& column : row.children) {
    const bool is_read = shape == nullptr || shape->kind != JsonShape::Kind::kObject ||
                         state::shape_of_member(*shape, column.key) != nullptr;
    if (is_read && state::is_unavailable_value(column)) {
      return Error(Errc::kCorrupt,
                   fmt::format("the event lacks the unchanged TOAST value of column {}; set the "
                               "source table's REPLICA IDENTITY to FULL, take a new snapshot, and "
                               "skip the events that lack values",
                               json_string(column.key)));
    }
  }
  return {};
}

std::vector<ConnectDecoder::Document> exact_documents(const JsonTree& row,
                                                      const state::ConnectType& type) {
  std::vector<ConnectDecoder::Document> documents;
  for (const auto& [name, member] : type.members) {
    const JsonTree* const value =
        member->encoding == state::ConnectType::Encoding::kExactJsonText ? row.find(name) : nullptr;
    if (value != nullptr && value->kind == JsonTree::Kind::kString) {
      documents.push_back({name, value->text});
    }
  }
  return documents;
}

std::vector<std::string_view> absent_members(const JsonTree& row, const state::ConnectType* type,
                                             const JsonShape& shape) {
  std::vector<std::string_view> names;
  for (const JsonMember& member : shape.members) {
    if (member.shape().kind == JsonShape::Kind::kOptional && row.find(member.name) == nullptr &&
        (type == nullptr || type->member(member.name) == nullptr)) {
      names.push_back(member.name);
    }
  }
  return names;
}

bool has_optional_default(const state::ConnectType& row, const JsonShape& shape) {
  return std::ranges::any_of(shape.members, [&row](const JsonMember& member) {
    return member.shape().kind == JsonShape::Kind::kOptional &&
           std::find(row.members_with_default.begin(), row.members_with_default.end(),
                     member.name) != row.members_with_default.end();
  });
}

// A key type without one of the columns would merge different rows.
Status select_key(JsonTree& key, const state::ConnectType*& type, const JsonShape& shape) {
  if (key.kind != JsonTree::Kind::kObject) {
    return {};
  }
  const bool is_struct = shape.kind == JsonShape::Kind::kObject;
  if (!is_struct && key.children.size() == 1) {
    JsonTree column = std::move(key.children.front());
    type = type != nullptr ? type->member(column.key) : nullptr;
    key = std::move(column);
    return {};
  }
  for (const JsonTree& column : key.children) {
    if (!is_struct || state::shape_of_member(shape, column.key) == nullptr) {
      return Error(Errc::kCorrupt,
                   fmt::format("the key type has no member for the column {}; declare a struct "
                               "with all columns of the primary key",
                               json_string(column.key)));
    }
  }
  return {};
}

}  // namespace

class ConnectDecoder::Impl {
 public:
  Impl(ConnectContent content, SchemaRegistry* registry, const JsonShape* shape)
      : content_(content), registry_(registry), shape_(shape) {}

  Result<const state::ConnectSchema*> avro_schema(
      const std::shared_ptr<const WriterSchema>& writer) {
    auto known = avro_.find(writer);
    if (known == avro_.end()) {
      if (writer->parsed->format() != SchemaFormat::kAvro) {
        return Error(Errc::kCorrupt,
                     "its schema is not Avro; use Connect's JsonConverter or an Avro converter");
      }
      WEIR_TRY_ASSIGN(const std::vector<JsonTree> texts,
                      avro_texts(writer->registered, *registry_));
      known =
          avro_.try_emplace(writer, state::avro_schema_of(*writer->parsed).root(), texts, names())
              .first;
    }
    return &known->second;
  }

  Result<Row> read(std::string_view json, const std::shared_ptr<const WriterSchema>& writer,
                   std::string& out) {
    WEIR_TRY_ASSIGN(Typed value, writer != nullptr ? parse_avro(json, writer) : parse_json(json));
    Row row;
    if (content_ == ConnectContent::kChangeEvent) {
      WEIR_TRY_ASSIGN(const bool has_row, check_change_event(value.json));
      row.notes.transaction = transaction_of(value.json);
      if (!has_row) {
        row.is_deleted = true;
        row.notes.is_deleted = true;
        return row;
      }
      const state::ConnectType* const after =
          value.type != nullptr ? value.type->member("after") : nullptr;
      columns_.observe(after, value.json);
      row.notes.is_insert = value.json.string_at("op") != "u";
      value = {take_member(value.json, "after"), after};
      if (shape_ != nullptr) {
        row.notes.absent_members = absent_members(value.json, after, *shape_);
        row.notes.has_default = after != nullptr && has_optional_default(*after, *shape_);
      }
    } else if (shape_ != nullptr) {
      WEIR_TRY(select_key(value.json, value.type, *shape_));
    }
    warn_of_default(value.type, &value.json);
    if (value.type != nullptr) {
      warn_of_bits(*value.type);
      row.has_schema = true;
      row.fields = value.type->fields;
      if (shape_ == nullptr) {
        row.documents = exact_documents(value.json, *value.type);
      }
    }
    row.notes.misfit =
        convert(value, {.is_avro = writer != nullptr, .keeps_documents = shape_ == nullptr});
    if (shape_ == nullptr) {
      WEIR_TRY(Status(row.notes.misfit));
    }
    out += value.json.dump();
    return row;
  }

  // A NULL in that column shows that the converter keeps them.
  void warn_of_default(const state::ConnectType* row, const JsonTree* values = nullptr) {
    if (row == nullptr || row->defaulted_member.empty() || std::exchange(has_warned_, true)) {
      return;
    }
    const JsonTree* const value = values != nullptr ? values->find(row->defaulted_member) : nullptr;
    if (value == nullptr || value->kind != JsonTree::Kind::kNull) {
      WEIR_WARN(
          "the optional column {} has a default, which Kafka Connect writes in place of NULL "
          "unless the JsonConverter has replace.null.with.default=false, or the AvroConverter "
          "ignore.default.for.nullables=true",
          json_string(row->defaulted_member));
    }
  }

  void trim_cache() {
    constexpr std::size_t kSchemasMax = 1000;
    if (avro_.size() + embedded_.size() > kSchemasMax) {
      avro_.clear();
      embedded_.clear();
      last_ = nullptr;
      columns_.forget_types();
    }
  }

  state::ColumnWatch& columns() { return columns_; }

 private:
  struct Typed {
    JsonTree json;
    const state::ConnectType* type = nullptr;
  };

  Status convert(Typed& value, state::ConnectConversion how) const {
    const bool is_event = content_ == ConnectContent::kChangeEvent;
    WEIR_TRY(is_event ? check_available(value.json, shape_) : Status());
    WEIR_TRY(state::convert_connect_value(value.json, value.type, shape_, how));
    return is_event ? check_available(value.json, shape_) : Status();  // in arrays of decimals
  }

  void warn_of_bits(const state::ConnectType& row) {
    for (const std::string& name : row.varying_bit_members) {
      if ((shape_ == nullptr || state::shape_of_member(*shape_, name) != nullptr) &&
          bit_warnings_.is_new(name)) {
        WEIR_WARN(
            "if the column {} is a varbit, its values have lost their lengths, because Debezium "
            "writes 01 and 1 alike; use weir import or a text column. For a fixed length, name the "
            "column in the connector's column.propagate.source.type to end this warning",
            json_string(name));
      }
    }
  }

  state::ConnectSchema::Names names() const {
    using Names = state::ConnectSchema::Names;
    if (content_ == ConnectContent::kRow) {
      return Names::kOfKeys;
    }
    return content_ == ConnectContent::kUnits ? Names::kOfUnits : Names::kAll;
  }

  Result<Typed> parse_avro(std::string_view json,
                           const std::shared_ptr<const WriterSchema>& writer) {
    WEIR_TRY_ASSIGN(const state::ConnectSchema* const schema, avro_schema(writer));
    WEIR_TRY_ASSIGN(JsonTree value, parse_connect_json(json));
    return Typed{std::move(value), &schema->root()};
  }

  Result<Typed> parse_json(std::string_view json) {
    // The schema is most of a record, and nearly always that of the previous one.
    if (last_ != nullptr && json.starts_with(last_->first) && json.ends_with('}')) {
      const std::string_view rest = json.substr(last_->first.size());
      if (Result<JsonTree> payload = JsonTree::parse(rest.substr(0, rest.size() - 1));
          payload.ok()) {
        return Typed{std::move(*payload), &last_->second.root()};
      }
    }
    WEIR_TRY_ASSIGN(JsonTree value, parse_connect_json(json));
    if (!is_connect_wrapper(value)) {
      return Typed{std::move(value)};
    }
    const JsonTree schema = take_member(value, "schema");
    if (schema.kind == JsonTree::Kind::kNull) {
      return Typed{take_member(value, "payload")};
    }
    last_ =
        &*embedded_.try_emplace(R"({"schema":)" + schema.dump() + R"(,"payload":)", schema, names())
              .first;
    return Typed{take_member(value, "payload"), &last_->second.root()};
  }

  const ConnectContent content_;
  SchemaRegistry* const registry_;
  const JsonShape* const shape_;
  std::map<std::shared_ptr<const WriterSchema>, state::ConnectSchema> avro_;
  // By the text that precedes the payload.
  std::map<std::string, state::ConnectSchema> embedded_;
  const std::pair<const std::string, state::ConnectSchema>* last_ = nullptr;
  state::ColumnWatch columns_;
  state::WarningsGiven bit_warnings_;
  bool has_warned_ = false;
};

ConnectDecoder::ConnectDecoder(ConnectContent content, SchemaRegistry* registry,
                               const JsonShape* shape)
    : impl_(std::make_unique<Impl>(content, registry, shape)) {}
ConnectDecoder::ConnectDecoder(ConnectDecoder&&) noexcept = default;
ConnectDecoder& ConnectDecoder::operator=(ConnectDecoder&&) noexcept = default;
ConnectDecoder::~ConnectDecoder() = default;

Result<bool> ConnectDecoder::names_units(const std::shared_ptr<const WriterSchema>& writer) {
  if (writer->parsed->format() != SchemaFormat::kAvro) {
    return false;
  }
  WEIR_TRY_ASSIGN(const state::ConnectSchema* const schema, impl_->avro_schema(writer));
  impl_->warn_of_default(&schema->root());
  return schema->has_names();
}

Result<ConnectDecoder::Row> ConnectDecoder::read(std::string_view json,
                                                 const std::shared_ptr<const WriterSchema>& writer,
                                                 std::string& out) {
  return impl_->read(json, writer, out);
}

void ConnectDecoder::trim_cache() {
  impl_->trim_cache();
}

const SourceColumns& ConnectDecoder::source_columns() const {
  return impl_->columns().newest();
}

void ConnectDecoder::continue_with(const SourceColumns& columns) {
  impl_->columns().continue_with(columns);
}

std::string_view special_number(std::string_view text) {
  if (text == "NaN" || text == "NAN") {
    return "NaN";
  }
  if (text == "Infinity" || text == "POSITIVE_INFINITY") {
    return "Infinity";
  }
  return text == "-Infinity" || text == "NEGATIVE_INFINITY" ? "-Infinity" : "";
}

Result<ChangeNotes> read_change_field(ByteView bytes, SerdeContext* context, ConnectContent content,
                                      const JsonShape& shape, void* value) {
  struct Cache {
    ConnectDecoder rows;
    std::optional<RecordDecoder> records = {};
  };
  SerdeContext none;
  SerdeContext& used = context != nullptr ? *context : none;
  SchemaRegistry* const registry =
      used.environment != nullptr ? used.environment->schema_registry.get() : nullptr;
  if (used.cache == nullptr) {
    used.cache = std::make_shared<Cache>(Cache{ConnectDecoder(content, registry, &shape)});
  }
  Cache& cache = *static_cast<Cache*>(used.cache.get());
  const RecordPart part = content == ConnectContent::kRow ? RecordPart::kKey : RecordPart::kValue;
  std::shared_ptr<const WriterSchema> writer;
  std::string decoded;
  if (has_schema_id(bytes, used.headers, part)) {
    if (registry == nullptr) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the change events of topic {} have schema ids, but the application "
                               "has no schema registry; set schema_registry in its options",
                               used.topic));
    }
    if (!cache.records) {
      cache.records.emplace(*registry, part, used.topic);
    }
    WEIR_TRY_ASSIGN(writer, cache.records->to_json(bytes, used.headers, decoded));
    bytes = decoded;
  }
  cache.rows.trim_cache();
  std::string json;
  WEIR_TRY_ASSIGN(ConnectDecoder::Row row, cache.rows.read(bytes, writer, json));
  ChangeNotes notes = std::move(row.notes);
  notes.has_schema = row.has_schema;
  if (!notes.is_deleted && notes.misfit.ok()) {
    notes.misfit = read_shaped_json(json, shape, value);
  }
  if (part == RecordPart::kKey) {
    notes.json = std::move(json);
  }
  return notes;
}

}  // namespace weir::internal
