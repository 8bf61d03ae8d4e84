#include "apps/lib/input/csv_converter.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/text/text_decoder.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

namespace weir::cli {
namespace {

constexpr const char* kQuotedRows =
    "a quoted field seems to contain whole rows; pass --quote none if quotation marks are text in "
    "this file, and otherwise --quote rfc4180";

std::string shown_cells(const std::vector<std::string>& cells) {
  return shown_cell(fmt::format("{}", fmt::join(cells, ", ")));
}

const SchemaField* find_schema_field(const SchemaLayout& layout, std::string_view name) {
  const auto found = find_named(layout.fields, name, &SchemaField::name);
  return found == layout.fields.end() ? nullptr : &*found;
}

// Unless they are to be rounded, a schema's validator refuses surplus places.
std::optional<int> checked_scale(const SchemaField& field, const SchemaLayout& layout,
                                 const FileFormat& format) {
  const bool is_checked =
      field.type == SchemaField::Type::kDecimal && (layout.is_struct || !format.round.empty());
  return is_checked ? std::optional(field.scale) : std::nullopt;
}

bool is_total_row(const CsvRecordView& record) {
  const auto filled =
      std::ranges::find_if(record.fields, [](std::string_view cell) { return !cell.empty(); });
  if (filled == record.fields.end()) {
    return false;
  }
  const std::string_view label = *filled;
  constexpr std::array<std::string_view, 6> kLabels{
      "total", "totals", "total:", "sum", "grand total", "grandtotal"};
  const auto is_same_letter = [](char byte, char lower) {
    return byte == lower || (is_upper(byte) && byte - 'A' == lower - 'a');
  };
  return !is_digit(label.front()) && std::ranges::any_of(kLabels, [&](std::string_view total) {
    return std::ranges::equal(label, total, is_same_letter);
  });
}

// As if it had no quoted fields.
void append_cells(std::string_view line, char separator, std::vector<std::string_view>& cells) {
  for (const auto part : std::views::split(line, separator)) {
    std::string_view cell(part);
    cell.remove_prefix(std::min(cell.find_first_not_of(' '), cell.size()));
    if (!cell.empty() || separator != ' ') {
      cells.push_back(cell.substr(0, cell.find_last_not_of(' ') + 1));
    }
  }
  if (line.empty()) {
    cells.emplace_back();
  }
}

// Some programs omit the empty fields at the end of a row.
[[gnu::always_inline]] inline std::string_view cell_at(const CsvRecordView& record,
                                                       std::size_t index) {
  return index < record.fields.size() ? record.fields[index] : std::string_view();
}

[[gnu::always_inline]] inline void append_name(std::string_view name, TextBuffer& json) {
  if (json.view().size() > 1) {
    json.append(',');
  }
  json.append(name);
  json.append(':');
}

}  // namespace

std::vector<std::string> CsvConverter::named_fields() const {
  std::vector<std::string> names = options_.key_fields;
  if (options_.timestamp_field) {
    names.push_back(*options_.timestamp_field);
  }
  return names;
}

Error CsvConverter::header_error(const std::string& text) const {
  return {Errc::kInvalidArgument, fmt::format("{}: {}", notices_->place(header_.line), text)};
}

bool CsvConverter::is_known_name(const std::string& name) const {
  const std::vector<std::string> named = named_fields();
  return find_schema_field(options_.values, name) != nullptr ||
         find_named(named, name, std::identity()) != named.end();
}

Status CsvConverter::learn(const CsvHead& head) {
  separator_ = head.dialect.separator;
  WEIR_TRY(read_header(head));
  WEIR_TRY(choose_values());
  WEIR_TRY(choose_fields());
  // Between spaces, or after a row's name, a missing field need not be the last.
  const bool may_end_early = options_.values.is_struct && separator_ != ' ' && !head.has_row_names;
  fields_min_ = may_end_early ? 0 : names_.size();
  for (const Member& member : value_members_) {
    fields_min_ = std::max(fields_min_, member.empty == Empty::kOmitted ? 0 : member.index + 1);
  }
  learn_types(head);
  // What an option must decide is found before anything is written, so the command can be repeated.
  for (const CsvRecord& row : head.rows) {
    const auto record = row.as<CsvRecordView>();
    if (Status status = is_data(record) ? convert(record) : Status();
        !status.ok() && status.error().code() == Errc::kInvalidArgument) {
      return std::move(status).error().with_context(notices_->place(record.line));
    }
  }
  for (std::vector<Member>* members : {&value_members_, &field_members_}) {
    std::ranges::for_each(*members, &CsvColumn::rewind, &Member::column);
  }
  is_open_ = true;
  return {};
}

Status CsvConverter::read_header(const CsvHead& head) {
  header_ = head.header;
  names_ = header_.fields;
  Status cells = check_cells(header_.as<CsvRecordView>());
  for (const std::string& name : names_) {
    cells = cells.ok() && options_.values.fields.empty()
                ? check_encoding(name, options_.format.encoding)
                : cells;
  }
  if (!cells.ok()) {
    return header_error("the header: " + cells.error().message());
  }
  for (const CsvRecord& title : head.skipped) {
    notices_->warn("lines above the header", title.line,
                   "skipped, because it is above the header: " + shown_cells(title.fields));
  }
  if (head.has_row_names) {
    first_column_ = 1;
    names_.emplace(names_.begin());
    notices_->warn("row names", header_.line,
                   "each row has one more field than the header, so the first is skipped as a row "
                   "name; if it is none, add the missing name to the header");
  }
  if (!options_.format.columns.empty() && header_.last_line < header_.line &&
      std::ranges::any_of(
          head.rows.front().fields,
          [this](const std::string& cell) { return is_known_name(cell); })) {
    notices_->warn("headers", header_.line,
                   "read as data because of --columns, although it looks like a header");
  }
  const auto is_unused = [&](const CsvRecord& row) {
    return row.fields.size() < names_.size() || row.fields[names_.size() - 1].empty();
  };
  while (names_.size() > 1 && names_.back().empty() && std::ranges::all_of(head.rows, is_unused)) {
    names_.pop_back();
  }
  if (options_.values.fields.empty() && options_.format.columns.empty() &&
      std::ranges::any_of(names_, looks_like_value) &&
      std::ranges::none_of(names_,
                           [this](const std::string& name) { return is_known_name(name); })) {
    return header_error("the first row can be the header or data: " + shown_cells(names_) +
                        "; name the columns with --columns, which skips a row with those names");
  }
  for (std::size_t i = 0; i < names_.size(); ++i) {
    if (names_[i].empty()) {
      names_[i] = fmt::format("column{}", i + 1);
    }
  }
  return {};
}

CsvConverter::Member CsvConverter::member_for(std::size_t index, std::string_view name,
                                              const SchemaLayout& layout) const {
  const SchemaField* const field = find_schema_field(layout, name);
  Member member{index, json_string(field == nullptr ? name : field->name), CsvColumn(std::nullopt)};
  member.label = "column " + shown_cell(names_[index]);
  if (field == nullptr) {
    return member;
  }
  const auto unit = layout.time_units.find(field->name);
  member.column = !layout.is_struct
                      ? CsvColumn(field->type)
                      : CsvColumn::of_member(field->type, unit == layout.time_units.end()
                                                              ? std::nullopt
                                                              : std::optional(unit->second));
  member.scale = checked_scale(*field, layout, options_.format);
  member.is_char = layout.char_members.contains(field->name);
  if (field->is_nullable) {
    member.takes_null_word = layout.is_struct && field->type != SchemaField::Type::kString;
    const bool needs_null = layout.format == SchemaFormat::kAvro ||
                            layout.required.find(member.name) != std::string::npos;
    member.empty = needs_null ? Empty::kNull : Empty::kOmitted;
  } else if (field->type == SchemaField::Type::kString ||
             field->type == SchemaField::Type::kBytes) {
    member.empty = Empty::kText;
  } else {
    // Protobuf would read an omitted number as zero.
    const bool is_scalar = field->type != SchemaField::Type::kJson;
    member.empty = layout.is_struct || (layout.format == SchemaFormat::kProtobuf && is_scalar)
                       ? Empty::kRefused
                       : Empty::kOmitted;
  }
  return member;
}

// Null if another column fits the field better.
const SchemaField* CsvConverter::field_of_column(std::size_t index) const {
  const SchemaField* const field = find_schema_field(options_.values, names_[index]);
  if (field == nullptr) {
    return nullptr;
  }
  const std::string& best = *find_named(names_, field->name, std::identity());
  return match_names(best, field->name) == match_names(names_[index], field->name) ? field
                                                                                   : nullptr;
}

Status CsvConverter::choose_values() {
  const SchemaLayout& values = options_.values;
  std::vector<std::string> unknown;
  std::set<std::string> members;
  for (std::size_t i = first_column_; i < names_.size(); ++i) {
    if (values.fields.empty() || field_of_column(i) != nullptr) {
      value_members_.push_back(member_for(i, names_[i], values));
      if (!members.insert(value_members_.back().name).second) {
        return header_error(fmt::format("the header has two columns for the member {}; rename one",
                                        shown_cell(value_members_.back().name)));
      }
    } else if (find_schema_field(options_.keys, names_[i]) == nullptr) {
      unknown.push_back(names_[i]);
    }
  }
  if (value_members_.empty()) {
    std::vector<std::string> expected;
    std::ranges::transform(values.fields, std::back_inserter(expected), &SchemaField::name);
    return header_error(fmt::format(
        "no column ({}) is {} ({}); add a header with their names, or set --columns, "
        "--delimiter or --input-format",
        shown_cells(names_), values.is_struct ? "a member of the record" : "a field of the schema",
        shown_cells(expected)));
  }
  if (!values.is_struct && !unknown.empty()) {
    notices_->warn("columns", header_.line,
                   "these columns are not in the value, because the schema lacks them: " +
                       shown_cells(unknown));
  }
  return check_members();
}

Status CsvConverter::check_members() const {
  std::vector<std::string> omitted;
  for (const SchemaField& field : options_.values.fields) {
    if (std::ranges::count(value_members_, json_string(field.name), &Member::name) > 0) {
      continue;
    }
    if (!options_.values.is_struct) {
      omitted.push_back(field.name);
      continue;
    }
    for (const std::string& name : names_) {
      if (const Status text = check_encoding(name, options_.format.encoding); !text.ok()) {
        return header_error(text.error().message());
      }
    }
    const std::string problem = fmt::format("there is no column for the member '{}' among {}",
                                            field.name, shown_cells(names_));
    if (!field.is_nullable) {
      return header_error(problem + "; name the member like its column");
    }
    notices_->warn("columns", header_.line, problem + ", so it is empty");
  }
  if (!omitted.empty()) {
    notices_->warn("columns", header_.line,
                   fmt::format("these fields of the schema have no column among {}, so they get "
                               "their defaults, if they have any: {}",
                               shown_cells(names_), shown_cells(omitted)));
  }
  return {};
}

Status CsvConverter::choose_fields() {
  for (const std::string& name : named_fields()) {
    const auto column = find_named(names_, name, std::identity());
    if (column == names_.end() || (first_column_ > 0 && column == names_.begin())) {
      return header_error(fmt::format("there is no column '{}'; the header has: {}",
                                      shown_cell(name), shown_cells(names_)));
    }
    const auto index = static_cast<std::size_t>(column - names_.begin());
    Member member = member_for(
        index, name,
        find_schema_field(options_.keys, name) != nullptr ? options_.keys : options_.values);
    if (field_members_.size() == options_.key_fields.size()) {
      member.column = CsvColumn(SchemaField::Type::kTimestamp);
      // Whoever reads the value needs to know what these options say.
      if (options_.values.fields.empty() && (options_.times.zone || !options_.times.unit.empty())) {
        value_members_[index - first_column_].column = member.column;
      }
    }
    member.empty = Empty::kNull;
    field_members_.push_back(std::move(member));
  }
  return {};
}

void CsvConverter::learn_types(const CsvHead& head) {
  std::vector<std::vector<const std::string*>> cells(names_.size());
  for (const CsvRecord& record : head.rows) {
    const auto row = record.as<CsvRecordView>();
    if (!is_data(row) || !check_cells(row).ok()) {
      continue;
    }
    for (std::size_t i = 0; i < std::min(names_.size(), row.fields.size()); ++i) {
      if (!is_null(row.fields[i])) {
        cells[i].push_back(&record.fields[i]);
      }
    }
  }
  CsvSpelling spelling{
      .separator = separator_, .decimal_mark = {}, .usual_mark = {}, .times = options_.times};
  if (!options_.format.decimal_mark.empty()) {
    spelling.decimal_mark = options_.format.decimal_mark == "comma" ? ',' : '.';
  }
  std::set<std::optional<char>> marks;
  for (const Member& member : value_members_) {
    marks.insert(member.column.find_decimal_mark(cells[member.index], separator_));
  }
  marks.erase(std::nullopt);
  spelling.usual_mark = marks.size() == 1 ? *marks.begin() : std::nullopt;
  for (Member& member : value_members_) {
    if (const std::string* const text = member.column.learn(cells[member.index], spelling)) {
      notices_->warn("types", header_.line,
                     fmt::format("{} is written as text, because it contains '{}'", member.label,
                                 shown_cell(*text)));
    }
  }
  for (Member& member : std::span(field_members_).first(options_.key_fields.size())) {
    member.column.use_as_key(spelling);
  }
  if (options_.timestamp_field) {
    field_members_.back().column.learn(cells[field_members_.back().index], spelling);
  }
}

inline bool CsvConverter::is_null(std::string_view cell) const {
  return cell.empty() || std::ranges::count(options_.format.null_markers, cell) > 0;
}

// Joined files repeat the header.
bool CsvConverter::is_data(const CsvRecordView& record) const {
  return record.line > header_.last_line && !is_code_fence(record) &&
         (names_.size() == 1 || !std::ranges::equal(record.fields, header_.fields));
}

Status CsvConverter::check_cells(const CsvRecordView& record) const {
  if (!record.error.empty()) {
    return Error(Errc::kInvalidRecord,
                 record.error + (record.error.find("quotation") == std::string::npos
                                     ? ""
                                     : "; if the file quotes no fields, pass --quote none"));
  }
  // Tabs are rare in text, except to indent it.
  const auto is_indented = [](std::string_view cell) { return cell.contains("\n\t"); };
  const auto has_rows = [this](std::string_view cell) {
    return cell.find_first_of("\r\n") != std::string_view::npos &&
           std::cmp_greater_equal(std::ranges::count(cell, '\t') + 1, names_.size());
  };
  if (separator_ == '\t' && may_have_quoted_rows(record) &&
      std::ranges::any_of(record.fields, has_rows) &&
      std::ranges::none_of(record.fields, is_indented)) {
    return Error(Errc::kInvalidArgument, kQuotedRows);
  }
  const std::vector<std::string_view>& cells = record.fields;
  const auto is_empty = [](std::string_view cell) { return cell.empty(); };
  if (cells.size() < fields_min_ ||
      !std::ranges::all_of(std::span(cells).subspan(std::min(names_.size(), cells.size())),
                           is_empty)) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format(
            "the row has {} field{}, but {} has {}; {}", cells.size(), cells.size() == 1 ? "" : "s",
            options_.format.columns.empty() ? "the header" : "--columns", names_.size(),
            cells.front().starts_with('#') ? "if it is a comment, pass --comment '#'"
                                           : "give each column a name and a field, and quote the "
                                             "fields that contain the delimiter"));
  }
  return {};
}

inline bool CsvConverter::may_have_quoted_rows(const CsvRecordView& record) const {
  return record.last_line > record.line && names_.size() > 1 && options_.format.quote.empty();
}

// Whether these cells have the number and the types of a row.
bool CsvConverter::is_plausible_row(const std::vector<std::string_view>& cells,
                                    std::size_t cells_min) const {
  const auto fits = [&](const Member& member) {
    if (member.index >= cells.size() || is_null(cells[member.index])) {
      return member.empty != Empty::kRefused;
    }
    Member copy = member;  // a column of times remembers its cells
    const Result<CellValue> value = convert_value(copy, std::string(cells[member.index]));
    return value.ok() ? (value->notes & CellValue::kTextAmongNumbers) == 0
                      : value.error().code() == Errc::kInvalidArgument;
  };
  return cells.size() >= cells_min && cells.size() <= std::max(names_.size(), cells_min) &&
         std::ranges::all_of(value_members_, fits);
}

// Two stray quotation marks join the rows between them. Then the first and the last line of the
// record are rows too, which those of a text with line breaks are not.
bool CsvConverter::joins_rows(const CsvRecordView& record, std::size_t index) const {
  const std::string_view cell = record.fields[index];
  const std::size_t first_end = cell.find_first_of("\r\n");
  if (first_end == std::string_view::npos || record.fields.size() == 1) {
    return false;
  }
  const auto at = record.fields.begin() + static_cast<std::ptrdiff_t>(index);
  std::vector<std::string_view> first(record.fields.begin(), at);
  append_cells(cell.substr(0, first_end), separator_, first);
  std::vector<std::string_view> last;
  append_cells(cell.substr(cell.find_last_of("\r\n") + 1), separator_, last);
  last.insert(last.end(), at + 1, record.fields.end());
  return is_plausible_row(first, record.fields.size()) &&
         is_plausible_row(last, record.fields.size());
}

Result<CellValue> CsvConverter::convert_value(Member& member, const std::string& cell) const {
  if (std::optional<CellValue> character = member.is_char ? character_value(cell) : std::nullopt) {
    return *std::move(character);
  }
  WEIR_TRY_ASSIGN(CellValue value, member.column.convert(cell));
  if (member.scale && may_exceed_scale(value.json, *member.scale)) {
    WEIR_TRY_ASSIGN(value.json, fit_to_scale(value.json, *member.scale, options_.format.round));
  }
  return value;
}

// Returns no JSON for a member that is omitted.
Result<CellValue> CsvConverter::convert_cell(Member& member, const std::string& cell) {
  // The marker for numbers may be a valid text, as NA is for Namibia.
  const bool is_text = member.empty == Empty::kText && (cell.empty() || options_.values.is_struct);
  if (is_text || !(is_null(cell) || (member.takes_null_word && cell == "null"))) {
    return cell.empty() ? CellValue{R"("")"} : convert_value(member, cell);
  }
  if (member.empty == Empty::kNull || member.empty == Empty::kOmitted) {
    return CellValue{member.empty == Empty::kNull ? "null" : ""};
  }
  return Error(Errc::kInvalidRecord,
               options_.values.is_struct
                   ? "it has no value; fill it in, or declare the member as a std::optional"
                   : "it has no value; fill it in, or make the field optional");
}

Status CsvConverter::append_unusual(Member& member, const CsvRecordView& record, TextBuffer& json) {
  const std::string cell(cell_at(record, member.index));
  if (Status text = check_encoding(cell, options_.format.encoding); !text.ok()) {
    return std::move(text).error().with_context(member.label);
  }
  const bool is_marked =
      member.column.takes_text() && std::ranges::binary_search(record.texts, member.index);
  Result<CellValue> value = is_marked ? CellValue{json_string(cell)} : convert_cell(member, cell);
  if (!value.ok()) {
    return std::move(value).error().with_context(member.label);
  }
  if (is_open_) {
    notices_->note(record.line, member.label, cell, *value);
    member.notes |= value->notes;
  }
  if (!value->json.empty()) {
    append_name(member.name, json);
    json.append(value->json);
  }
  return {};
}

Status CsvConverter::to_json(const CsvRecordView& record, std::vector<Member>& members,
                             TextBuffer& json) {
  json.clear();
  json.append('{');
  for (Member& member : members) {
    const std::string_view cell = cell_at(record, member.index);
    const bool is_special = is_null(cell) || !record.texts.empty() || member.is_char ||
                            (member.scale && may_exceed_scale(cell, *member.scale));
    const CellText usual = is_special ? CellText() : member.column.convert_usual(cell);
    if (usual.text.empty() || (usual.notes & ~member.notes) != 0) {
      WEIR_TRY(append_unusual(member, record, json));
      continue;
    }
    append_name(member.name, json);
    usual.append_to(json);
  }
  json.append('}');
  return {};
}

Status CsvConverter::convert(const CsvRecordView& record) {
  WEIR_TRY(check_cells(record));
  WEIR_TRY(to_json(record, value_members_, value_));
  return field_members_.empty() ? Status() : to_json(record, field_members_, fields_);
}

// A file that quotes its header quotes all text, so its quotation marks tell nothing.
void CsvConverter::warn_of_quotes(const CsvRecordView& record) {
  if (may_have_quoted_rows(record) && !header_.starts_quoted &&
      std::ranges::any_of(std::views::iota(std::size_t{0}, record.fields.size()),
                          [&](std::size_t index) { return joins_rows(record, index); })) {
    notices_->doubt(record.line, kQuotedRows);
  }
  if (record.has_needless_quotes && !header_.has_needless_quotes && options_.format.quote.empty() &&
      !std::exchange(has_needless_quotes_, true)) {
    notices_->warn(
        "quoted text", record.line,
        "a field loses the quotation marks around it, and later ones likewise; if they are "
        "part of the text, pass --quote none, and otherwise --quote rfc4180");
  }
  const auto loses_empty_text = [&](const Member& member) {
    return member.empty != Empty::kText && member.column.takes_text() &&
           std::ranges::binary_search(record.empty_quotes, member.index);
  };
  if (!record.empty_quotes.empty() && !header_.starts_quoted && options_.values.is_struct &&
      std::ranges::any_of(value_members_, loses_empty_text) &&
      !std::exchange(has_empty_quotes_, true)) {
    notices_->warn(
        "empty text", record.line,
        "\"\" is read as null, in later rows too; to keep empty text, declare a std::string, "
        "or write the file with --csv-text spreadsheet");
  }
}

void CsvConverter::warn_of_shape(const CsvRecordView& record) {
  if (record.fields.size() < names_.size() && !std::exchange(has_short_rows_, true)) {
    notices_->warn(
        "short rows", record.line,
        fmt::format("the row has only {} of {} fields; the last ones are taken as empty, "
                    "in later rows too",
                    record.fields.size(), names_.size()));
  }
  if (!record.texts.empty() && !std::exchange(has_marked_text_, true)) {
    notices_->warn("marked text", record.line,
                   fmt::format("'{}' is read without its mark for spreadsheets, and later cells "
                               "likewise; to keep such marks, pass --quote rfc4180",
                               shown_cell(record.fields[record.texts.front()])));
  }
  warn_of_quotes(record);
  if (names_.size() > 1 && is_total_row(record) && options_.format.totals_row != "data") {
    notices_->warn("totals", record.line, "it looks like a row of totals, but is read as data");
  }
}

std::optional<CsvRow> CsvConverter::row_of(const CsvRecordView& record) {
  if (!is_data(record)) {
    return std::nullopt;
  }
  if (const Status converted = convert(record); !converted.ok()) {
    problem_ = converted.error().message();
    return CsvRow{record.line, problem_, {}, {}};
  }
  warn_of_shape(record);
  return CsvRow{record.line, {}, value_.view(), fields_.view()};
}

void CsvConverter::exchange(ReaderMemory& memory) {
  for (bool* const has_warned :
       {&has_short_rows_, &has_needless_quotes_, &has_empty_quotes_, &has_marked_text_}) {
    memory.swap(*has_warned);
  }
  for (std::vector<Member>* members : {&value_members_, &field_members_}) {
    for (Member& member : *members) {
      memory.swap(member.notes);
      member.column.exchange(memory);
    }
  }
}

}  // namespace weir::cli
