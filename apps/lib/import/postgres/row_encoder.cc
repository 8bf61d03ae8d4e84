#include "apps/lib/import/postgres/row_encoder.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::importing {

Result<ValueType> ValueTypes::of(std::uint32_t oid) {
  if (const auto found = known_.find(oid); found != known_.end()) {
    return found->second;
  }
  ValueType type{ValueType::kind_of(oid)};
  if (type.kind == ValueType::Kind::kText) {
    WEIR_TRY_ASSIGN(
        const Rows inner,
        sql_.query("SELECT typbasetype, typelem FROM pg_type WHERE oid = $1 AND (typtype = "
                   "'d' OR typoutput = 'array_out'::regproc AND typdelim = ',')",
                   {std::to_string(oid)}));
    if (inner.size() == 1) {
      const bool is_domain = inner.integer(0, 0) != 0;
      WEIR_TRY_ASSIGN(type, of(static_cast<std::uint32_t>(inner.integer(0, is_domain ? 0 : 1))));
      type = is_domain ? type : ValueType{type.is_array ? ValueType::Kind::kText : type.kind, true};
    }
  }
  return known_[oid] = type;
}

Result<std::optional<RowEncoder>> RowEncoder::make(std::span<const SourceColumn> columns,
                                                   std::span<const std::string> key,
                                                   ValueTypes& types) {
  RowEncoder encoder;
  std::vector<std::string> fields;
  for (const SourceColumn& column : columns) {
    WEIR_TRY_ASSIGN(const ValueType type, types.of(column.type));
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
  encoder.event_start_ =
      fmt::format(R"({{"schema":{{"type":"struct","fields":[{{"field":"op","type":"string"}},)"
                  R"({{"field":"after","type":"struct","fields":[{}]}}]}},"payload":{{"op":")",
                  fmt::join(fields, ","));
  return std::optional(std::move(encoder));
}

void RowEncoder::append_member(std::size_t column, const SourceRow& row, std::string& out) const {
  out += columns_[column].label;
  if (row[column]) {
    columns_[column].type.append_json(*row[column], out);
  } else {
    out += "null";
  }
  out += ',';
}

bool RowEncoder::append_key(const SourceRow& row, std::string& out) const {
  out.append(key_start_) += '{';
  for (const std::size_t column : key_) {
    if (!row[column]) {
      return false;
    }
    append_member(column, row, out);
  }
  out.back() = '}';
  out.append(key_start_.empty() ? 0 : 1, '}');
  return true;
}

void RowEncoder::append_event(char operation, const SourceRow& row, std::string& out) const {
  out.append(event_start_).append(1, operation).append(R"(","after":{)");
  for (std::size_t column = 0; column < columns_.size(); ++column) {
    append_member(column, row, out);
  }
  out.back() = '}';
  out += "}}";
}

}  // namespace weir::importing
