#include "state/schemas/connect_type.h"

#include "state/avro/logical_text.h"

#include <algorithm>

namespace weir::state {
namespace {

using avro::detail::JsonTree;

struct ConnectName {
  using Type = SchemaField::Type;
  using Encoding = ConnectType::Encoding;

  std::string_view name;
  Type type;
  Encoding encoding = Encoding::kPlain;
  std::int64_t ticks_per_second = 0;

  bool has_unit() const {
    return type == Type::kString ? encoding == Encoding::kDuration
                                 : type != Type::kJson && type != Type::kUuid;
  }

  // The primitive types of Connect and of Avro, and the names that refine them.
  static const ConnectName* find(std::string_view wanted) {
    constexpr std::int64_t kMilli = 1'000;
    constexpr std::int64_t kMicro = 1'000'000;
    constexpr std::int64_t kNano = 1'000'000'000;
    static constexpr ConnectName kNames[] = {
        {"boolean", Type::kBoolean},
        {"int8", Type::kInt32},
        {"int16", Type::kInt32},
        {"int32", Type::kInt32},
        {"int", Type::kInt32},
        {"int64", Type::kInt64},
        {"long", Type::kInt64},
        {"float", Type::kFloat},
        {"double", Type::kDouble},
        {"string", Type::kString},
        {"enum", Type::kString},
        {"bytes", Type::kBytes},
        {"fixed", Type::kBytes},
        {"org.apache.kafka.connect.data.Date", Type::kDate, Encoding::kTicks},
        {"org.apache.kafka.connect.data.Time", Type::kTime, Encoding::kTicks, kMilli},
        {"org.apache.kafka.connect.data.Timestamp", Type::kTimestamp, Encoding::kTicks, kMilli},
        {"org.apache.kafka.connect.data.Decimal", Type::kDecimal, Encoding::kDecimal},
        {"io.debezium.data.VariableScaleDecimal", Type::kDecimal, Encoding::kVariableDecimal},
        {"io.debezium.data.Json", Type::kJson, Encoding::kJsonText},
        {"weir.Decimal", Type::kDecimal},
        {"weir.Json", Type::kJson, Encoding::kExactJsonText},
        {"io.debezium.data.Bits", Type::kString, Encoding::kBits},
        {"io.debezium.time.Interval", Type::kString, Encoding::kPlain, kMicro},
        {"io.debezium.data.Uuid", Type::kUuid},
        {"io.debezium.time.Date", Type::kDate, Encoding::kTicks},
        {"io.debezium.time.Time", Type::kTime, Encoding::kTicks, kMilli},
        {"io.debezium.time.MicroTime", Type::kTime, Encoding::kTicks, kMicro},
        {"io.debezium.time.NanoTime", Type::kTime, Encoding::kTicks, kNano},
        {"io.debezium.time.Timestamp", Type::kLocalTimestamp, Encoding::kTicks, kMilli},
        {"io.debezium.time.MicroTimestamp", Type::kLocalTimestamp, Encoding::kTicks, kMicro},
        {"io.debezium.time.NanoTimestamp", Type::kLocalTimestamp, Encoding::kTicks, kNano},
        {"io.debezium.time.ZonedTimestamp", Type::kTimestamp},
        {"io.debezium.time.IsoDate", Type::kDate, Encoding::kUtcText},
        {"io.debezium.time.IsoTime", Type::kTime, Encoding::kUtcText},
        {"io.debezium.time.IsoTimestamp", Type::kLocalTimestamp, Encoding::kUtcText},
        {"io.debezium.time.MicroDuration", Type::kString, Encoding::kDuration, kMicro},
        {"io.debezium.time.NanoDuration", Type::kString, Encoding::kDuration, kNano}};
    const auto* const found = std::ranges::find(kNames, wanted, &ConnectName::name);
    return found == std::end(kNames) ? nullptr : found;
  }
};

// 0 unless the length is fixed. Debezium omits leading zeros, so other bit strings stay bytes.
std::int32_t bit_count(const JsonTree* parameters) {
  constexpr std::int64_t kBitsMax = 83'886'080;  // PostgreSQL's
  const JsonTree* const length = parameters != nullptr ? parameters->find("length") : nullptr;
  const std::int64_t bits =
      length != nullptr ? avro::detail::parse_integer(length->text).value_or(0) : 0;
  return bits > 0 && bits <= kBitsMax ? static_cast<std::int32_t>(bits) : 0;
}

bool may_be_varbit(std::string_view name, const JsonTree* parameters) {
  return name == "io.debezium.data.Bits" &&
         (parameters == nullptr || parameters->string_at("__debezium.source.column.type") != "BIT");
}

void apply_connect_name(std::string_view name, const JsonTree* parameters, ConnectType& type) {
  const ConnectName* const known = ConnectName::find(name);
  if (known == nullptr) {
    return;
  }
  type.type = known->type;
  type.encoding = known->encoding;
  type.ticks_per_second = known->ticks_per_second;
  if (type.encoding == ConnectType::Encoding::kBits) {
    type.precision = bit_count(parameters);
  }
  if (type.type == SchemaField::Type::kString && type.ticks_per_second > 0) {
    type.scale = std::ssize(std::to_string(type.ticks_per_second)) - 1;
  }
  if (type.encoding == ConnectType::Encoding::kDecimal) {
    const JsonTree* const scale = parameters != nullptr ? parameters->find("scale") : nullptr;
    // The conversion refuses a scale that is out of range.
    type.scale =
        scale != nullptr ? avro::detail::parse_integer(scale->text).value_or(INT32_MAX) : INT32_MAX;
  }
}

// Avro's own logical types have been converted when Connect's names are applied.
SchemaField::Type converted_avro_type(avro::Logical logical) {
  using Type = SchemaField::Type;
  constexpr std::pair<avro::Logical, Type> kTypes[] = {
      {avro::Logical::kDecimal, Type::kDecimal},
      {avro::Logical::kUuid, Type::kUuid},
      {avro::Logical::kDate, Type::kDate},
      {avro::Logical::kTime, Type::kTime},
      {avro::Logical::kTimestamp, Type::kTimestamp},
      {avro::Logical::kLocalTimestamp, Type::kLocalTimestamp},
      {avro::Logical::kElapsed, Type::kInt64}};
  const auto* const found =
      std::ranges::find(kTypes, logical, &std::pair<avro::Logical, Type>::first);
  return found == std::end(kTypes) ? Type::kJson : found->second;
}

void add_connect_member(ConnectType& record, std::string_view name, const ConnectType* type,
                        bool is_nullable, const JsonTree* default_value) {
  if (default_value != nullptr && default_value->kind != JsonTree::Kind::kNull) {
    record.members_with_default.emplace_back(name);
    record.defaulted_member = is_nullable ? name : record.defaulted_member;
  }
  if (type->may_be_varbit || (type->element != nullptr && type->element->may_be_varbit)) {
    record.varying_bit_members.emplace_back(name);
  }
  record.members.push_back({std::string(name), type});
  record.fields.push_back({.name = std::string(name),
                           .type = type->type,
                           .is_nullable = is_nullable,
                           .precision = type->precision,
                           .scale = static_cast<std::int32_t>(type->scale)});
}

const JsonTree& member_or_null(const JsonTree& json, std::string_view name) {
  static const JsonTree null;
  const JsonTree* const member = json.find(name);
  return member != nullptr ? *member : null;
}

}  // namespace

const ConnectType* ConnectType::member(std::string_view name) const {
  const auto found = std::ranges::find(members, name, &Member::name);
  return found == members.end() ? nullptr : found->type;
}

ConnectSchema::ConnectSchema(const JsonTree& embedded, Names names) : names_(names) {
  root_ = add_embedded(&embedded);
}

ConnectSchema::ConnectSchema(const avro::Node& root, std::span<const JsonTree> texts, Names names)
    : names_(names) {
  for (const JsonTree& text : texts) {
    find_records(text, "");
  }
  root_ = add_avro(root, texts.front());
  records_.clear();
}

void ConnectSchema::find_records(const JsonTree& json, std::string_view space) {
  std::string name(json.string_at("name"));
  if (json.find("fields") != nullptr) {
    space = json.find("namespace") != nullptr ? json.string_at("namespace") : space;
    if (name.find('.') == std::string::npos && !space.empty()) {
      name.insert(0, ".").insert(0, space);
    }
    space =
        std::string_view(name).substr(0, name.find('.') == std::string::npos ? 0 : name.rfind('.'));
    records_.emplace(name, &json);
  }
  for (const JsonTree& child : json.children) {
    find_records(child, space);
  }
}

bool ConnectSchema::applies(std::string_view name, const JsonTree* parameters) const {
  const ConnectName* const known =
      name.find('.') != std::string_view::npos ? ConnectName::find(name) : nullptr;
  if (known != nullptr && known->encoding == ConnectType::Encoding::kBits) {
    return names_ == Names::kAll && bit_count(parameters) > 0;
  }
  return known != nullptr && (names_ != Names::kOfUnits || known->has_unit());
}

const ConnectType* ConnectSchema::add_embedded(const JsonTree* json) {
  if (json == nullptr) {
    return nullptr;
  }
  ConnectType& type = types_.emplace_back();
  apply_connect_name(json->string_at("type"), nullptr, type);
  if (type.type == SchemaField::Type::kBytes) {
    type.encoding = ConnectType::Encoding::kBase64;
  }
  if (const std::string_view name = json->string_at("name");
      applies(name, json->find("parameters"))) {
    apply_connect_name(name, json->find("parameters"), type);
  }
  type.may_be_varbit = may_be_varbit(json->string_at("name"), json->find("parameters"));
  for (const JsonTree& field : member_or_null(*json, "fields").children) {
    add_connect_member(type, field.string_at("field"), add_embedded(&field),
                       member_or_null(field, "optional").text == "true", field.find("default"));
  }
  type.key = add_embedded(json->find("keys"));
  type.element = add_embedded(json->find(type.key != nullptr ? "values" : "items"));
  return &type;
}

// Connect writes a union only for an optional value.
const ConnectType* ConnectSchema::add_avro_union(const avro::Node& node, const JsonTree& json) {
  std::vector<const ConnectType*> branches;
  for (std::size_t i = 0; i < node.branches.size() && i < json.children.size(); ++i) {
    if (node.branches[i]->type != avro::Type::kNull) {
      branches.push_back(add_avro(*node.branches[i], json.children[i]));
    }
  }
  return branches.size() == 1 ? branches.front() : &types_.emplace_back();
}

const ConnectType* ConnectSchema::add_avro(const avro::Node& node, const JsonTree& json) {
  if (const auto known = named_.find(&node); known != named_.end()) {
    return known->second;
  }
  if (const JsonTree& inner = member_or_null(json, "type");
      !inner.children.empty() && json.find("fields") == nullptr) {
    return add_avro(node, inner);
  }
  if (const auto record = records_.find(node.name);
      record != records_.end() && json.find("fields") == nullptr) {
    return add_avro(node, *record->second);
  }
  if (node.type == avro::Type::kUnion) {
    return add_avro_union(node, json);
  }
  ConnectType& type = types_.emplace_back();
  if (!node.name.empty()) {
    named_.emplace(&node, &type);
  }
  if (node.logical != avro::Logical::kNone) {
    type.type = converted_avro_type(node.logical);
    type.precision = node.precision;
    type.scale = node.scale;
    return &type;
  }
  apply_connect_name(avro::type_name(node.type), nullptr, type);
  const std::string_view name = json.string_at("connect.name");
  type.may_be_varbit = may_be_varbit(name, json.find("connect.parameters"));
  if (applies(name, json.find("connect.parameters"))) {
    has_names_ = true;
    apply_connect_name(name, json.find("connect.parameters"), type);
  }
  const std::vector<JsonTree>& fields = member_or_null(json, "fields").children;
  for (std::size_t i = 0; i < node.fields.size() && i < fields.size(); ++i) {
    const avro::Node& of_field = *node.fields[i].type;
    add_connect_member(
        type, node.fields[i].name, add_avro(of_field, member_or_null(fields[i], "type")),
        std::ranges::count(of_field.branches, avro::Type::kNull, &avro::Node::type) > 0,
        fields[i].find("default"));
  }
  if (names_ == Names::kOfUnits && name.empty()) {
    type.defaulted_member.clear();  // Connect did not write this record
  }
  if (node.element != nullptr) {
    const bool is_map = node.type == avro::Type::kMap;
    type.element = add_avro(*node.element, member_or_null(json, is_map ? "values" : "items"));
  }
  return &type;
}

}  // namespace weir::state
