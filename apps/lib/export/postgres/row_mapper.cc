#include "apps/lib/export/postgres/row_mapper.h"

#include "apps/lib/export/core/cell_text.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::exporting {
namespace {

using NewMembers = PostgresDestinationOptions::NewMembers;

// Stands for a member without a column in the index, which is emptied when it has too many names.
constexpr std::size_t kNoColumn = SIZE_MAX;
constexpr std::size_t kIndexedNamesMax = 4096;
// A schema or a record with more members cannot fit any table.
constexpr std::size_t kTableColumnsMax = 1600;

char lower_case(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
}

std::string folded(std::string name) {
  std::ranges::transform(name, name.begin(), lower_case);
  return name;
}

bool is_null_cell(const Cell& cell) {
  return cell.value == nullptr || cell.value->kind == ExportValue::Kind::kNull;
}

bool is_member_for(std::string_view member, const Column& column) {
  return std::ranges::equal(
      member, column.name, [](char from, char to) { return from == to || lower_case(from) == to; });
}

const SchemaField* declaration_of(const ExportField& field, const ExportMember& member) {
  const auto found = std::ranges::find(field.schema, member.name, &SchemaField::name);
  return found != field.schema.end() ? &*found : nullptr;
}

bool is_bit_string(const SchemaField* declared) {
  return declared != nullptr && declared->type == SchemaField::Type::kString &&
         declared->precision > 0;
}

// A member, and the form of the key or value that it belongs to.
struct Source {
  const ExportField& field;
  const ExportMember& member;

  // The same member in another form, if there is one.
  Source in(const ExportField* other) const {
    const auto place = static_cast<std::size_t>(&member - field.members.data());
    const bool has_it = other != nullptr && place < other->members.size() &&
                        other->members[place].name == member.name;
    return has_it ? Source{*other, other->members[place]} : *this;
  }
  Source converted() const { return in(field.converted); }
  Source unconverted() const { return in(field.unconverted); }
};

Cell bytes_cell(Source source) {
  const auto& [field, member] = source;
  const SchemaField* const declared = declaration_of(field, member);
  if (declared == nullptr || declared->type != SchemaField::Type::kBytes) {
    return {&member.value, is_bit_string(declared) ? CellForm::kBits : CellForm::kText};
  }
  if (member.value.kind == ExportValue::Kind::kObject) {
    return {&member.value, CellForm::kHexObject};
  }
  return {&member.value,
          field.schema_format == SchemaFormat::kProtobuf ? CellForm::kBase64 : CellForm::kText};
}

// Protobuf and JSON Schema give their times no unit.
Cell number_cell(Source source) {
  const auto& [field, member] = source;
  using Type = SchemaField::Type;
  const bool may_have_unit =
      member.value.kind == ExportValue::Kind::kString &&
      field.schema_format.value_or(SchemaFormat::kAvro) == SchemaFormat::kAvro;
  const SchemaField* const declared = may_have_unit ? declaration_of(field, member) : nullptr;
  if (is_bit_string(declared)) {
    return {&member.value, CellForm::kBits};
  }
  const bool is_time =
      declared != nullptr &&
      (declared->type == Type::kDate || declared->type == Type::kTime ||
       declared->type == Type::kTimestamp || declared->type == Type::kLocalTimestamp);
  return {&member.value, is_time ? CellForm::kTicks : CellForm::kText};
}

// A key without a schema is text by default, even if it is JSON.
bool looks_like_json(const ExportField& key) {
  const std::string_view text = key.whole.text;
  return key.whole.kind == ExportValue::Kind::kString && !key.schema_format &&
         ((text.starts_with('{') && text.ends_with('}')) ||
          (text.starts_with('"') && text.ends_with('"')));
}

Error key_error(const Column& column, const ExportField& key, std::string problem) {
  if (looks_like_json(key)) {
    problem += "; the key was read as text, so if it is JSON, pass --key-format json";
  }
  return column_error(column.name, problem);
}

}  // namespace

RowMapper::RowMapper(const PostgresDestinationOptions& options, TableLayout layout)
    : options_(options), layout_(std::move(layout)) {
  for (std::size_t i = 0; i < metadata_.size(); ++i) {
    metadata_[i] = find_exact(metadata_name(i));
  }
  if (metadata_[kKey]) {
    key_columns_.push_back(*metadata_[kKey]);
    return;
  }
  for (std::size_t i = 0; i < layout_.columns.size() && is_upsert(); ++i) {
    if (layout_.columns[i].is_in_primary_key) {
      key_columns_.push_back(i);
    }
  }
}

std::string RowMapper::metadata_name(std::size_t which) const {
  return options_.metadata_prefix + std::string(kMetadataColumns[which]);
}

std::optional<std::size_t> RowMapper::find_exact(std::string_view name) const {
  const auto found = std::ranges::find(layout_.columns, name, &Column::name);
  if (found == layout_.columns.end()) {
    return std::nullopt;
  }
  return static_cast<std::size_t>(found - layout_.columns.begin());
}

// Someone who writes CREATE TABLE without quotes gets "orderid" for orderId.
Result<std::optional<std::size_t>> RowMapper::find_column(std::string_view member) const {
  const Result<std::string> name = column_name_for(member);
  if (!name.ok()) {
    if (options_.new_members == NewMembers::kIgnore && layout_.exists) {
      return std::optional<std::size_t>();
    }
    return name.error();
  }
  std::optional<std::size_t> column = find_exact(*name);
  if (!column && !layout_.was_created_by_export) {
    column = find_exact(folded(*name));
  }
  for (std::size_t i = 0; i < metadata_.size(); ++i) {
    if (column ? column == metadata_[i] : *name == metadata_name(i)) {
      return metadata_name_error(member);
    }
  }
  if (column && layout_.columns[*column].is_generated) {
    return column_error(member, "the column is generated, so it cannot take the member's value");
  }
  return column;
}

std::vector<NewColumn> RowMapper::metadata_columns(const ExportRecord& record) const {
  const ExportField& key = record.key;
  const bool is_declared = key.schema.size() == 1 && key.whole.kind != ExportValue::Kind::kObject;
  return {{metadata_name(kKey), is_declared ? type_for(key.schema[0]) : type_for(key.whole.kind),
           is_upsert() ? "PRIMARY KEY" : ""},
          {metadata_name(kPartition), "integer"},
          {metadata_name(kOffset), "bigint"},
          {metadata_name(kTimestamp), "timestamptz"}};
}

Result<std::vector<NewColumn>> RowMapper::missing_columns(const ExportRecord& record) const {
  if (layout_.exists && options_.new_members != NewMembers::kAdd) {
    return std::vector<NewColumn>();
  }
  std::vector<NewColumn> missing;
  if (!layout_.exists) {
    missing = metadata_columns(record);
  }
  const auto add = [&](std::string_view member, std::string_view type) -> Status {
    WEIR_TRY_ASSIGN(const std::optional<std::size_t> column, find_column(member));
    WEIR_TRY_ASSIGN(std::string name, column_name_for(member));
    if (!column && std::ranges::find(missing, name, &NewColumn::name) == missing.end()) {
      if (missing.size() + layout_.columns.size() >= kTableColumnsMax) {
        return column_error(member, "a table has at most 1600 columns");
      }
      missing.push_back({std::move(name), type});
    }
    return {};
  };
  for (const SchemaField& field : record.value.schema) {
    WEIR_TRY(add(field.name, type_for(field)));
  }
  // A null says nothing about the type, and needs no column.
  for (const ExportMember& member : record.value.members) {
    if (member.value.kind != ExportValue::Kind::kNull) {
      WEIR_TRY(add(member.name, type_for(member.value.kind)));
    }
  }
  return missing;
}

Result<bool> RowMapper::bind(const ExportRecord& record, const ExportField& key) {
  cells_.assign(layout_.columns.size(), Cell());
  WEIR_TRY_ASSIGN(const bool has_columns, bind_members(record.value));
  if (has_columns) {
    bind_metadata(record);
    WEIR_TRY(bind_key(key));
  }
  return has_columns;
}

Cell RowMapper::cell_of(std::size_t column, const ExportField& field, const ExportMember& member) {
  const Source source{field, member};
  const ColumnKind kind = layout_.columns[column].kind;
  switch (kind) {
    case ColumnKind::kBytes:
      return bytes_cell(source.unconverted());
    case ColumnKind::kInteger:
    case ColumnKind::kNumeric:
    case ColumnKind::kReal:
    case ColumnKind::kDouble: {
      // A time keeps its number, but the bytes of a decimal need their conversion.
      const ExportValue& plain = source.unconverted().member.value;
      const Cell cell = number_cell(source.converted());
      if (cell.form == CellForm::kTicks) {
        warn_of_mixed_units(column, cell.value->text);
      }
      if (plain.kind == ExportValue::Kind::kNumber) {
        return {&plain};
      }
      const bool has_ticks = kind == ColumnKind::kInteger || kind == ColumnKind::kNumeric;
      return has_ticks || cell.form != CellForm::kTicks ? cell : Cell{cell.value};
    }
    case ColumnKind::kDate:
    case ColumnKind::kLocalTimestamp:
    case ColumnKind::kTimestamp:
    case ColumnKind::kInterval:
    case ColumnKind::kLocalTime:
    case ColumnKind::kTime:
      return {&source.converted().member.value};
    case ColumnKind::kArray:
      return {&source.converted().member.value,
              field.schema_format == SchemaFormat::kAvro ? CellForm::kHexObject : CellForm::kText};
    default:
      return {&member.value};
  }
}

// The text of a time has one number of fractional digits for each unit.
void RowMapper::warn_of_mixed_units(std::size_t column, std::string_view time) {
  if (time.ends_with("infinity")) {
    return;
  }
  const std::size_t unit = 1 + time.size() - std::min(time.find('.'), time.size());
  const std::size_t previous = std::exchange(time_units_[column], unit);
  if (previous != 0 && previous != unit && !has_warned_of_unit_[column]) {
    has_warned_of_unit_[column] = true;
    WEIR_WARN(
        "column {} gets times with different units, so its numbers cannot be compared; use a "
        "column of a date or time type",
        json_string(layout_.columns[column].name));
  }
}

Result<bool> RowMapper::bind_members(const ExportField& value) {
  std::size_t place = 0;
  for (const ExportMember& member : value.members) {
    std::optional<std::size_t> column = index_.find(place++, member.name);
    if (!column) {
      WEIR_TRY_ASSIGN(column, find_column(member.name));
      if (++indexed_ > kIndexedNamesMax) {
        index_.clear();
        indexed_ = 0;
      }
      column = column.value_or(kNoColumn);
      index_.add(member.name, *column);
    }
    if (*column != kNoColumn) {
      if (cells_[*column].value != nullptr) {
        return column_error(layout_.columns[*column].name, "the value has two members for it");
      }
      cells_[*column] = cell_of(*column, value, member);
    } else if (member.value.kind != ExportValue::Kind::kNull &&
               options_.new_members != NewMembers::kIgnore) {
      if (options_.new_members == NewMembers::kAdd) {
        return false;
      }
      return column_error(member.name,
                          "the table has no such column; add it, or set --new-members to add or "
                          "ignore");
    }
  }
  return true;
}

void RowMapper::bind_metadata(const ExportRecord& record) {
  const std::array<std::int64_t, 4> numbers = {0, record.partition.value(), record.offset.value(),
                                               record.timestamp};
  for (std::size_t i = kPartition; i < numbers.size(); ++i) {
    if (!metadata_[i] || numbers[i] < 0) {
      continue;
    }
    const ColumnKind kind = layout_.columns[*metadata_[i]].kind;
    std::string& text = metadata_texts_[i];
    text.clear();
    if (i == kTimestamp && kind != ColumnKind::kInteger && kind != ColumnKind::kNumeric) {
      append_iso_time(numbers[i], text);
    } else {
      append_integer(numbers[i], text);
    }
    metadata_values_[i] = {ExportValue::Kind::kNumber, text, text};
    cells_[*metadata_[i]] = {&metadata_values_[i]};
  }
}

// A key that is an object fills the primary key by its members' names.
Result<Cell> RowMapper::key_cell(std::size_t column, const ExportField& key) {
  const Column& target = layout_.columns[column];
  const bool is_only_column = key_columns_.size() == 1;
  if (key.whole.kind != ExportValue::Kind::kObject) {
    return is_only_column && !key.members.empty() ? cell_of(column, key, key.members[0]) : Cell();
  }
  if (metadata_[kKey] || (is_only_column && target.kind == ColumnKind::kJson)) {
    return Cell{&key.whole};
  }
  const auto member = std::ranges::find_if(
      key.members, [&](const ExportMember& one) { return is_member_for(one.name, target); });
  if (!options_.allow_partial_key && key.members.size() > key_columns_.size()) {
    WEIR_TRY(check_key_members(key));
  }
  return member != key.members.end() ? cell_of(column, key, *member) : Cell();
}

Status RowMapper::check_key_members(const ExportField& key) const {
  const auto unused = std::ranges::find_if(key.members, [this](const ExportMember& member) {
    return member.value.kind != ExportValue::Kind::kNull &&
           std::ranges::none_of(key_columns_, [&](std::size_t column) {
             return is_member_for(member.name, layout_.columns[column]);
           });
  });
  if (unused == key.members.end()) {
    return {};
  }
  return Error(Errc::kInvalidRecord,
               fmt::format("the key's member {} is not in the table's primary key, so keys that "
                           "differ only in it would replace and delete each other's row; add it to "
                           "the primary key, or use --allow-partial-key",
                           json_string(unused->name.substr(0, kIdentifierBytesMax))));
}

Status RowMapper::bind_key(const ExportField& key) {
  for (const std::size_t column : key_columns_) {
    const Column& target = layout_.columns[column];
    WEIR_TRY_ASSIGN(const Cell cell, key_cell(column, key));
    if (is_upsert() && is_null_cell(cell)) {
      return key_error(target, key, "an upsert needs it from the record's key, which lacks it");
    }
    if ((target.kind == ColumnKind::kInteger || target.kind == ColumnKind::kNumeric) &&
        looks_like_json(key)) {
      return key_error(target, key, "the record's key is not a number");
    }
    if (!is_null_cell(cells_[column]) && !is_null_cell(cell) &&
        cells_[column].value->text != cell.value->text) {
      return key_error(target, key, "the value's member differs from the record's key");
    }
    cells_[column] = cell;
  }
  return {};
}

}  // namespace weir::exporting
