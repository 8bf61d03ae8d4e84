#include "apps/lib/import/postgres/row_encoder.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::importing {

Result<ValueType> ValueTypes::of(std::uint32_t oid) {
  if (const auto found = known_.find(oid); found != known_.end()) {
    return found->second;
  }
  ValueType type{ValueType::kind_of(oid)};
  if (type.kind == ValueType::Kind::kMoney) {
    WEIR_TRY_ASSIGN(const Rows scale, sql_.query("SELECT scale(1::money::numeric)"));
    type.money_scale = static_cast<std::uint8_t>(scale.integer(0, 0));
  } else if (type.kind == ValueType::Kind::kText) {
    WEIR_TRY_ASSIGN(
        const Rows inner,
        sql_.query("SELECT typbasetype, typelem, typtype = 'e' FROM pg_type WHERE oid = $1 AND "
                   "(typtype IN ('d', 'e') OR typoutput = 'array_out'::regproc AND typdelim = ',')",
                   {std::to_string(oid)}));
    const bool is_enum = inner.size() == 1 && inner.is_true(0, 2);
    if (inner.size() == 1 && !is_enum) {
      const bool is_domain = inner.integer(0, 0) != 0;
      WEIR_TRY_ASSIGN(type, of(static_cast<std::uint32_t>(inner.integer(0, is_domain ? 0 : 1))));
      if (!is_domain && std::exchange(type.is_array, true)) {
        type.kind = ValueType::Kind::kText;
      }
    }
    type.is_enum = is_enum;
  }
  return known_[oid] = type;
}

Result<std::optional<RowEncoder>> RowEncoder::make(std::span<const SourceColumn> columns,
                                                   std::span<const std::string> key,
                                                   KeyText key_text, ValueTypes& types) {
  RowEncoder encoder;
  encoder.key_text_ = key_text;
  std::vector<std::string> fields;
  for (const SourceColumn& column : columns) {
    if (column.is_hidden) {
      encoder.columns_.emplace_back();
      fields.emplace_back();
      continue;
    }
    WEIR_TRY_ASSIGN(const ValueType type, types.of(column.type));
    if (type.is_enum) {
      encoder.enums_.push_back(fields.size());
    }
    const std::string name = json_string(column.name);
    encoder.columns_.push_back({name + ":", type});
    fields.push_back(fmt::format(R"({{"field":{},{},"optional":true}})", name, type.schema()));
  }
  std::vector<std::string> key_fields;
  bool is_key_encoded = false;
  for (const std::string& name : key) {
    const auto index = static_cast<std::size_t>(
        std::ranges::find(columns, name, &SourceColumn::name) - columns.begin());
    if (index == columns.size()) {
      return std::optional<RowEncoder>();
    }
    encoder.key_.push_back(index);
    key_fields.push_back(fields[index]);
    const ValueType::Kind kind = encoder.columns_[index].type.kind;
    is_key_encoded |= kind == ValueType::Kind::kBytes || kind == ValueType::Kind::kJson;
  }
  if (is_key_encoded) {
    encoder.key_start_ = fmt::format(R"({{"schema":{{"type":"struct","fields":[{}]}},"payload":)",
                                     fmt::join(key_fields, ","));
  }
  std::erase(fields, "");
  encoder.event_start_ =
      fmt::format(R"({{"schema":{{"type":"struct","fields":[{{"field":"op","type":"string"}},)"
                  R"({{"field":"after","type":"struct","fields":[{}]}}]}},"payload":{{"op":")",
                  fmt::join(fields, ","));
  return std::optional(std::move(encoder));
}

void RowEncoder::append_member(std::size_t column, std::optional<std::string_view> text,
                               std::string& out) const {
  out += columns_[column].label;
  if (text) {
    columns_[column].type.append_json(*text, out);
  } else {
    out += "null";
  }
  out += ',';
}

bool RowEncoder::append_key(const SourceRow& row, std::string& out) const {
  if (key_.empty()) {
    return true;
  }
  out.append(key_start_) += '{';
  for (const std::size_t column : key_) {
    if (!row[column]) {
      return false;
    }
    append_member(column,
                  key_text_ == KeyText::kCanonical ? columns_[column].type.canonical(*row[column])
                                                   : *row[column],
                  out);
  }
  out.back() = '}';
  out.append(key_start_.empty() ? 0 : 1, '}');
  return true;
}

void RowEncoder::append_event(char operation, const SourceRow& row, std::string& out) const {
  out.append(event_start_).append(1, operation).append(R"(","after":{)");
  for (std::size_t column = 0; column < columns_.size(); ++column) {
    if (!columns_[column].label.empty()) {
      append_member(column, row[column], out);
    }
  }
  if (out.back() == ',') {
    out.pop_back();
  }
  out += "}}}";
}

}  // namespace weir::importing
