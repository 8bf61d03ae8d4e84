#include "apps/lib/input/csv_input.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/member_names.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace weir::cli {
namespace {

std::string shown_cells(const std::vector<std::string>& cells) {
  return shown_cell(fmt::format("{}", fmt::join(cells, ", ")));
}

const SchemaField* find_schema_field(const SchemaLayout& layout, std::string_view name) {
  const auto found = find_named(layout.fields, name, &SchemaField::name);
  return found == layout.fields.end() ? nullptr : &*found;
}

bool is_total_row(const CsvRecordView& record) {
  const std::string_view label =
      *std::ranges::find_if(record.fields, [](std::string_view cell) { return !cell.empty(); });
  constexpr std::array<std::string_view, 6> kLabels{
      "total", "totals", "total:", "sum", "grand total", "grandtotal"};
  const auto is_same_letter = [](char byte, char lower) {
    return byte == lower || (is_upper(byte) && byte - 'A' == lower - 'a');
  };
  return !is_digit(label.front()) && std::ranges::any_of(kLabels, [&](std::string_view total) {
    return std::ranges::equal(label, total, is_same_letter);
  });
}

[[gnu::always_inline]] inline void append_name(std::string_view name, TextBuffer& json) {
  if (json.view().size() > 1) {
    json.append(',');
  }
  json.append(name);
  json.append(':');
}

}  // namespace

CsvInput::CsvInput(InputFile& input, const Options& options, Notices& notices)
    : input_(input), options_(options), notices_(notices), decoder_(options.format.encoding) {}

std::vector<std::string> CsvInput::named_fields() const {
  std::vector<std::string> names = options_.key_fields;
  if (options_.timestamp_field) {
    names.push_back(*options_.timestamp_field);
  }
  return names;
}

Error CsvInput::header_error(const std::string& text) const {
  return {Errc::kInvalidArgument, fmt::format("{}: {}", notices_.place(header_.line), text)};
}

Result<std::string_view> CsvInput::read_text() {
  WEIR_TRY_ASSIGN(const std::string_view chunk, input_.read());
  if (chunk.empty()) {
    end_ = input_.at_end() ? TextEnd::kComplete : TextEnd::kCut;
  }
  Result<std::string_view> text = decoder_.decode(chunk);
  return text.ok() ? text : std::move(text).error().with_context(input_.name());
}

Result<CsvHead> CsvInput::read_head(std::string& text) {
  CsvHeadOptions how{
      .separator = {}, .record_bytes_max = options_.row_bytes_max, .is_known_name = {}};
  if (!options_.format.delimiter.empty()) {
    how.separator = options_.format.delimiter.front();
  }
  std::vector<std::string> known = named_fields();
  for (const SchemaField& field : options_.values.fields) {
    known.push_back(field.name);
  }
  how.is_known_name = [&](const std::string& name) {
    return find_named(known, name, std::identity()) != known.end();
  };

  constexpr int kPauseMs = 1000;
  CsvHead head;
  while (end_ == TextEnd::kOpen &&
         (head.rows.empty() && text.size() < kHeadBytes + (2 * options_.row_bytes_max))) {
    do {
      WEIR_TRY_ASSIGN(const std::string_view more, read_text());
      text += more;
    } while (end_ == TextEnd::kOpen && text.size() < kHeadBytes && !input_.is_idle_for(kPauseMs));
    head = read_csv_head(text, end_, how);
  }
  return head;
}

Status CsvInput::open() {
  std::string text;
  WEIR_TRY_ASSIGN(CsvHead head, read_head(text));
  if (head.header.fields.empty()) {
    end_ = end_ == TextEnd::kOpen ? TextEnd::kCut : end_;
    return text.size() < kHeadBytes
               ? Status()
               : Error(Errc::kInvalidArgument,
                       input_.name() + ": it starts with a megabyte of empty rows; remove them");
  }
  WEIR_TRY(read_header(head));
  WEIR_TRY(choose_values());
  WEIR_TRY(choose_fields());
  std::vector<CsvRecordView> rows;
  rows.reserve(head.rows.size());
  for (const CsvRecord& record : head.rows) {
    complete(rows.emplace_back(record.as<CsvRecordView>()));
  }
  learn_types(head, rows);
  // What an option must decide is found before anything is written, so the command can be repeated.
  for (const CsvRecordView& record : rows) {
    if (Status status = is_data(record) ? convert(record) : Status();
        !status.ok() && status.error().code() == Errc::kInvalidArgument) {
      return std::move(status).error().with_context(notices_.place(record.line));
    }
  }
  for (std::vector<Member>* members : {&value_members_, &field_members_}) {
    std::ranges::for_each(*members, &CsvColumn::rewind, &Member::column);
  }
  is_open_ = true;
  reader_ = CsvReader(head.separator, options_.row_bytes_max);
  reader_.append(text, end_);
  return {};
}

Status CsvInput::read_header(const CsvHead& head) {
  header_ = head.header;
  names_ = header_.fields;
  Status cells = check_cells(header_.as<CsvRecordView>());
  for (const std::string& name : names_) {
    cells = cells.ok() && options_.values.fields.empty() ? check_text(name) : cells;
  }
  if (!cells.ok()) {
    return header_error("the header: " + cells.error().message());
  }
  for (const CsvRecord& title : head.skipped) {
    notices_.warn("lines above the header", title.line,
                  "skipped, because it is above the header: " + shown_cells(title.fields));
  }
  const auto is_unused = [&](const CsvRecord& row) {
    return row.fields.size() < names_.size() || row.fields[names_.size() - 1].empty();
  };
  while (names_.back().empty() && std::ranges::all_of(head.rows, is_unused)) {
    names_.pop_back();
  }
  if (options_.values.fields.empty() && std::ranges::any_of(names_, looks_like_value)) {
    notices_.warn("headers", header_.line,
                  "read as the header, although it looks like data: " + shown_cells(names_));
  }
  for (std::size_t i = 0; i < names_.size(); ++i) {
    if (names_[i].empty()) {
      names_[i] = fmt::format("column{}", i + 1);
    }
  }
  return {};
}

CsvInput::Member CsvInput::member_for(std::size_t index, std::string_view name,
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
const SchemaField* CsvInput::field_of_column(std::size_t index) const {
  const SchemaField* const field = find_schema_field(options_.values, names_[index]);
  if (field == nullptr) {
    return nullptr;
  }
  const std::string& best = *find_named(names_, field->name, std::identity());
  return match_names(best, field->name) == match_names(names_[index], field->name) ? field
                                                                                   : nullptr;
}

Status CsvInput::choose_values() {
  const SchemaLayout& values = options_.values;
  std::vector<std::string> unknown;
  std::set<std::string> members;
  for (std::size_t i = 0; i < names_.size(); ++i) {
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
    return header_error(fmt::format(
        "no column ({}) is {}; add a header with their names, or set --delimiter or --input-format",
        shown_cells(names_),
        values.is_struct ? "a member of the record" : "a field of the schema"));
  }
  if (values.is_struct) {
    return check_members();
  }
  if (!unknown.empty()) {
    notices_.warn("columns", header_.line,
                  "these columns are not in the value, because the schema lacks them: " +
                      shown_cells(unknown));
  }
  return {};
}

Status CsvInput::check_members() const {
  for (const SchemaField& field : options_.values.fields) {
    if (std::ranges::count(value_members_, json_string(field.name), &Member::name) > 0) {
      continue;
    }
    for (const std::string& name : names_) {
      if (const Status text = check_text(name); !text.ok()) {
        return header_error(text.error().message());
      }
    }
    const std::string problem = fmt::format("there is no column for the member '{}' among {}",
                                            field.name, shown_cells(names_));
    if (!field.is_nullable) {
      return header_error(problem + "; name the member like its column");
    }
    notices_.warn("columns", header_.line, problem + ", so it is empty");
  }
  return {};
}

Status CsvInput::choose_fields() {
  for (const std::string& name : named_fields()) {
    const auto column = find_named(names_, name, std::identity());
    if (column == names_.end()) {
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
        value_members_[index].column = member.column;
      }
    }
    member.empty = Empty::kNull;
    field_members_.push_back(std::move(member));
  }
  return {};
}

// `rows` are those of `head`, completed.
void CsvInput::learn_types(const CsvHead& head, const std::vector<CsvRecordView>& rows) {
  std::vector<std::vector<const std::string*>> cells(names_.size());
  for (std::size_t number = 0; number < rows.size(); ++number) {
    const CsvRecordView& row = rows[number];
    if (!is_data(row) || !check_cells(row).ok()) {
      continue;
    }
    for (std::size_t i = 0; i < names_.size(); ++i) {
      if (!is_null(row.fields[i])) {
        cells[i].push_back(&head.rows[number].fields[i]);
      }
    }
  }
  CsvSpelling spelling{
      .separator = head.separator, .decimal_mark = {}, .usual_mark = {}, .times = options_.times};
  if (!options_.format.decimal_mark.empty()) {
    spelling.decimal_mark = options_.format.decimal_mark == "comma" ? ',' : '.';
  }
  std::set<std::optional<char>> marks;
  for (const Member& member : value_members_) {
    marks.insert(member.column.find_decimal_mark(cells[member.index], head.separator));
  }
  marks.erase(std::nullopt);
  spelling.usual_mark = marks.size() == 1 ? *marks.begin() : std::nullopt;
  for (Member& member : value_members_) {
    if (const std::string* const text = member.column.learn(cells[member.index], spelling)) {
      notices_.warn("types", header_.line,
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

inline bool CsvInput::is_null(std::string_view cell) const {
  return cell.empty() || std::ranges::count(options_.format.null_markers, cell) > 0;
}

// Joined files repeat the header.
bool CsvInput::is_data(const CsvRecordView& record) const {
  return record.line > header_.last_line && !is_code_fence(record) &&
         (names_.size() == 1 || !std::ranges::equal(record.fields, header_.fields));
}

Status CsvInput::check_cells(const CsvRecordView& record) const {
  if (!record.error.empty()) {
    return Error(Errc::kInvalidRecord, record.error);
  }
  const std::vector<std::string_view>& cells = record.fields;
  const auto is_empty = [](std::string_view cell) { return cell.empty(); };
  if (cells.size() < names_.size() ||
      !std::ranges::all_of(std::span(cells).subspan(names_.size()), is_empty)) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("the row has {} field{}, but the header has {}; give each column a field, and "
                    "quote the fields that contain the delimiter",
                    cells.size(), cells.size() == 1 ? "" : "s", names_.size()));
  }
  return {};
}

// The decoder replaces what is invalid in the encoding.
Status CsvInput::check_text(const std::string& cell) const {
  const std::string& encoding = options_.format.encoding;
  if (is_utf8(cell) && (encoding.empty() || cell.find("\uFFFD") == std::string::npos)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("'{}' is not {} text; name the file's encoding, as in --encoding "
                           "windows-1252",
                           shown_cell(cell), encoding.empty() ? "UTF-8" : encoding));
}

// Returns no JSON for a member that is omitted.
Result<CellValue> CsvInput::convert_cell(Member& member, const std::string& cell) {
  WEIR_TRY(check_text(cell));
  // The marker for numbers may be a valid text, as NA is for Namibia.
  const bool is_text = member.empty == Empty::kText && (cell.empty() || options_.values.is_struct);
  if (is_text || !(is_null(cell) || (member.takes_null_word && cell == "null"))) {
    return cell.empty() ? CellValue{R"("")"} : member.column.convert(cell);
  }
  if (member.empty == Empty::kNull || member.empty == Empty::kOmitted) {
    return CellValue{member.empty == Empty::kNull ? "null" : ""};
  }
  return Error(Errc::kInvalidRecord,
               options_.values.is_struct
                   ? "it has no value; fill it in, or declare the member as a std::optional"
                   : "it has no value; fill it in, or make the field optional");
}

Status CsvInput::append_unusual(Member& member, const CsvRecordView& record, TextBuffer& json) {
  const std::string cell(record.fields[member.index]);
  Result<CellValue> value = convert_cell(member, cell);
  if (!value.ok()) {
    return std::move(value).error().with_context(member.label);
  }
  if (is_open_) {
    notices_.note(record.line, member.label, cell, *value);
    member.notes |= value->notes;
  }
  if (!value->json.empty()) {
    append_name(member.name, json);
    json.append(value->json);
  }
  return {};
}

Status CsvInput::to_json(const CsvRecordView& record, std::vector<Member>& members,
                         TextBuffer& json) {
  json.clear();
  json.append('{');
  for (Member& member : members) {
    const std::string_view cell = record.fields[member.index];
    const CellText usual = is_null(cell) ? CellText() : member.column.convert_usual(cell);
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

Status CsvInput::convert(const CsvRecordView& record) {
  WEIR_TRY(check_cells(record));
  WEIR_TRY(to_json(record, value_members_, value_));
  return field_members_.empty() ? Status() : to_json(record, field_members_, fields_);
}

// Some programs omit the empty fields at the end of a row.
void CsvInput::complete(CsvRecordView& record) {
  const std::size_t size = record.fields.size();
  const auto is_needed = [size](const Member& member) {
    return member.index >= size && member.empty != Empty::kOmitted;
  };
  if (size < names_.size() && options_.values.is_struct && record.error.empty() &&
      std::ranges::none_of(value_members_, is_needed)) {
    record.fields.resize(names_.size());
    if (is_open_ && !std::exchange(has_short_rows_, true)) {
      notices_.warn(
          "short rows", record.line,
          fmt::format("the row has only {} of {} fields; the last ones are taken as empty, "
                      "in later rows too",
                      size, names_.size()));
    }
  }
}

Result<std::optional<CsvRow>> CsvInput::next() {
  for (;;) {
    CsvRecordView* const record = reader_.next_view();
    if (record != nullptr && is_data(*record)) {
      complete(*record);
      if (const Status converted = convert(*record); !converted.ok()) {
        problem_ = converted.error().message();
        return std::optional(CsvRow{record->line, problem_, {}, {}});
      }
      if (names_.size() > 1 && is_total_row(*record)) {
        notices_.warn("totals", record->line, "it looks like a row of totals, but is read as data");
      }
      return std::optional(CsvRow{record->line, {}, value_.view(), fields_.view()});
    }
    if (record == nullptr && end_ != TextEnd::kOpen) {
      return std::optional<CsvRow>();
    }
    if (record == nullptr) {
      WEIR_TRY_ASSIGN(const std::string_view text, read_text());
      reader_.append(text, end_);
    }
  }
}

}  // namespace weir::cli
