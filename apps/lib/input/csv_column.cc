#include "apps/lib/input/csv_column.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/byte_search.h"
#include "apps/lib/input/date_text.h"
#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/price_text.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::cli {
namespace {

using CellType = SchemaField::Type;

bool is_exact_type(CellType type) {
  return type == CellType::kInt32 || type == CellType::kInt64 || type == CellType::kDecimal;
}

bool is_number_type(CellType type) {
  return is_exact_type(type) || type == CellType::kFloat || type == CellType::kDouble;
}

std::optional<TimeColumn::Kind> time_kind(CellType type) {
  switch (type) {
    case CellType::kDate:
      return TimeColumn::Kind::kDate;
    case CellType::kTimestamp:
      return TimeColumn::Kind::kInstant;
    case CellType::kLocalTimestamp:
      return TimeColumn::Kind::kLocalTime;
    default:
      return std::nullopt;
  }
}

// A date with a time of day, as opposed to a number or a day.
bool is_date_and_time(const std::string& cell, const std::string& format) {
  return cell.find(':') != std::string::npos && read_date(cell, format, 0).is_valid();
}

bool is_json_number(std::string_view text) {
  return !text.empty() && exporting::json_number_size(text) == text.size();
}

bool is_json_document(std::string_view text) {
  exporting::TextArena arena;
  std::vector<ExportMember> members;
  return exporting::JsonSplitter(arena).split(text, members).ok();
}

// From a reading of read_price(), such as "+007." or "-.5".
std::string json_number_of(std::string_view reading) {
  std::string number = reading.starts_with('-') ? "-" : "";
  reading.remove_prefix(std::min(reading.find_first_not_of("+-0"), reading.size()));
  if (reading.empty() || !is_digit(reading.front())) {
    number += '0';
  }
  return number.append(reading.substr(0, reading.size() - (reading.ends_with('.') ? 1 : 0)));
}

// Codes, telephone numbers and amounts with a unit are text unless a schema says otherwise.
bool is_bare_number(std::string_view cell) {
  constexpr std::string_view kMinusSign = "\u2212";
  cell.remove_prefix(cell.starts_with('-') ? 1 : 0);
  cell.remove_prefix(cell.starts_with(kMinusSign) ? kMinusSign.size() : 0);
  if (cell.empty() || !is_digit(cell.front()) || !is_digit(cell.back()) ||
      (cell.size() > 1 && cell[0] == '0' && is_digit(cell[1]))) {
    return false;
  }
  if (std::ranges::all_of(cell, is_digit)) {
    return whole_number(cell).has_value();
  }
  return cell.find(' ') == std::string_view::npos;
}

// "1.23457E+15", as a spreadsheet saves a long id. R's "1e+05" is exact.
bool has_lost_digits(std::string_view cell) {
  constexpr std::int64_t kRoundedExponentMin = 11;
  const std::size_t at = cell.size() - std::min<std::size_t>(cell.size(), 4);
  if (at == 0 || (cell[at] != 'E' && cell[at] != 'e') || cell[at + 1] != '+') {
    return false;
  }
  const std::int64_t exponent = whole_number(cell.substr(at + 2)).value_or(0);
  const std::int64_t digits = std::ranges::count_if(cell.substr(0, at), is_digit);
  return digits <= exponent && (digits > 1 || exponent >= kRoundedExponentMin) &&
         read_price(cell).is_valid();
}

// "$-" or "- €". A dash alone may as well stand for a missing value.
bool is_accounting_zero(const std::string& cell) {
  const std::size_t dash = cell.find('-');
  return dash != std::string::npos && cell.find_first_not_of(" -") != std::string::npos &&
         std::ranges::none_of(cell, is_digit) &&
         read_price(std::string(cell).replace(dash, 1, "0")).point == "0";
}

// The words after the digits are Excel's in other languages. Only their ASCII is in lower case.
std::optional<bool> read_boolean(std::string_view cell, bool is_declared) {
  if (!is_declared && cell.size() != 4 && cell.size() != 5) {
    return std::nullopt;
  }
  const std::string word = lower_case(cell);
  const auto is = [&](std::initializer_list<std::string_view> words) {
    return is_declared ? std::ranges::count(words, word) > 0 : word == *words.begin();
  };
  if (is({"true",      "t",          "yes",    "y",    "1",     "wahr",  "vrai",
          "verdadero", "verdadeiro", "vero",   "waar", "sant",  "sand",  "sann",
          "tosi",      "prawda",     "pravda", "igaz", "doĞru", "ИСТИНА"})) {
    return true;
  }
  if (is({"false", "f", "no", "n", "0", "falsch", "faux", "falso", "onwaar", "falskt", "falsk",
          "usann", "epÄtosi", "faŁsz", "nepravda", "hamis", "yanliŞ", "ЛОЖЬ"})) {
    return false;
  }
  return std::nullopt;
}

CsvColumn::Value boolean_value(const std::string& cell, bool is_declared) {
  if (const std::optional<bool> truth = read_boolean(cell, is_declared)) {
    return {*truth ? "true" : "false"};
  }
  return {json_string(cell), is_declared ? 0U : CellValue::kRespelled};
}

std::string time_of_day_json(const std::string& cell) {
  const std::optional<Timestamp> time = read_time_of_day(cell);
  if (!time || states_time_zone(cell, "") || finer_nanoseconds(cell) != 0) {
    return json_string(cell);
  }
  return json_string(clock_text(std::chrono::milliseconds(*time)));
}

Error two_readings(const std::string& cell, std::string_view remedy) {
  return {Errc::kInvalidArgument, fmt::format("'{}' is ambiguous; {}", escaped(cell), remedy)};
}

const std::string& reading_with(const PriceReadings& readings, std::optional<char> mark) {
  const bool takes_comma = mark ? mark == ',' : readings.point.empty();
  return takes_comma ? readings.comma : readings.point;
}

// Whether the cell is valid text in any encoding, and needs no escapes in JSON.
bool is_plain_text(std::string_view cell) {
  const auto lacks = [cell](auto matches) {
    return find_byte(cell, cell.data(), matches) == cell.data() + cell.size();
  };
  if (lacks([](auto byte) { return (byte == '"') | (byte == '\\') | (byte < ' '); })) {
    return true;
  }
  return lacks([](auto byte) { return (byte == '"') | (byte == '\\') | ((byte >> 5) == 0); }) &&
         is_utf8(cell) && cell.find("\uFFFD") == std::string_view::npos;
}

std::string number_or_string(const std::string& cell) {
  return is_json_number(cell) ? cell : json_string(cell);
}

}  // namespace

std::string_view without_zero_fraction(std::string_view number) {
  const std::size_t point = number.find_last_not_of('0');
  return point != std::string_view::npos && number[point] == '.' ? number.substr(0, point) : number;
}

std::optional<char> CsvColumn::find_decimal_mark(Cells cells, char separator) const {
  if (declared_ && !is_number_type(*declared_)) {
    return std::nullopt;
  }
  bool has_point = false;
  bool has_comma = false;
  std::size_t texts = 0;
  for (const std::string* const cell : cells) {
    const PriceReadings readings = read_price(*cell);
    if (!declared_ && (!readings.is_valid() || !is_bare_number(*cell))) {
      ++texts;
      continue;
    }
    has_point |= readings.comma.empty() && readings.point.find('.') != std::string::npos;
    has_comma |= readings.point.empty() && readings.comma.find('.') != std::string::npos;
  }
  // Among commas that separate, "1,2" is more likely a list.
  if (2 * texts > cells.size() || has_point == has_comma ||
      (has_comma && !declared_ && separator == ',')) {
    return std::nullopt;
  }
  return has_point ? '.' : ',';
}

bool CsvColumn::is_inferred_number(std::string_view cell) const {
  if (!is_bare_number(cell)) {
    return false;
  }
  if (is_json_number(cell) && mark_ != ',') {
    return true;
  }
  const PriceReadings readings = read_price(cell);
  return (mark_ == ',' || !readings.point.empty()) && (mark_ == '.' || !readings.comma.empty());
}

// Whether the cell is a number that readers of its text would misread, such as "1.234" for 1234.
bool CsvColumn::is_local_number(const std::string& cell) const {
  if (!is_inferred_number(cell)) {
    return false;
  }
  const Result<Value> number = convert_number(cell);
  return !number.ok() || number->notes != 0;
}

CsvColumn CsvColumn::of_member(CellType type, std::optional<TimeUnit> unit) {
  CsvColumn column(type);
  column.unit_ = unit;
  column.is_member_ = true;
  return column;
}

void CsvColumn::set_spelling(const CsvSpelling& spelling) {
  spelling_ = spelling;
  type_ = declared_.value_or(type_);
  if (const std::optional<TimeColumn::Kind> kind = time_kind(type_)) {
    times_.emplace(*kind, unit_, spelling.times);
  }
}

const std::string* CsvColumn::learn(Cells cells, const CsvSpelling& spelling) {
  // Whoever reads the text of a local time would take it for UTC.
  if (!declared_ && spelling.times.zone != nullptr && !cells.empty() &&
      2 * std::ranges::count_if(cells, [&](const std::string* cell) {
        return is_date_and_time(*cell, spelling.times.date_format);
      }) > std::ssize(cells)) {
    declared_ = CellType::kTimestamp;
  }
  set_spelling(spelling);
  mark_ =
      spelling.decimal_mark ? spelling.decimal_mark : find_decimal_mark(cells, spelling.separator);
  mark_ = mark_ ? mark_ : spelling.usual_mark;
  if (times_) {
    times_->learn(cells);
  }
  if (declared_ || cells.empty()) {
    return nullptr;
  }
  const auto is_number = [this](const std::string* cell) { return is_inferred_number(*cell); };
  const auto is_boolean = [](const std::string* cell) {
    return read_boolean(*cell, false).has_value();
  };
  const auto is_amount = [](const std::string* cell) { return read_price(*cell).is_valid(); };
  const auto text = std::ranges::find_if_not(cells, is_number);
  const auto is_local = [this](const std::string* cell) { return is_local_number(*cell); };
  if (text == cells.end() || std::ranges::any_of(cells, is_local)) {
    type_ = CellType::kDecimal;
  } else if (std::ranges::all_of(cells, is_boolean)) {
    type_ = CellType::kBoolean;
  } else if (2 * std::ranges::count_if(cells, is_amount) >= std::ssize(cells)) {
    return *text;
  }
  return nullptr;
}

void CsvColumn::use_as_key(const CsvSpelling& spelling) {
  is_key_ = true;
  set_spelling(spelling);
  spelling_.separator = ';';  // which implies no decimal mark
  mark_ = spelling.decimal_mark;
}

Result<CsvColumn::Value> CsvColumn::convert_untyped_key(const std::string& cell) const {
  if (const std::optional<bool> truth = read_boolean(cell, false)) {
    return Value{*truth ? "true" : "false"};
  }
  // "12E3" is a code, and so is "1.000" unless the option says which number it is.
  const bool is_number = is_inferred_number(cell) &&
                         cell.find_first_of("eE") == std::string::npos &&
                         (mark_ || !read_price(cell).is_ambiguous());
  return is_number ? convert_number(cell) : Value{json_string(cell)};
}

// Files with semicolons come from countries with decimal commas.
bool CsvColumn::has_decimal_point() const {
  return mark_ ? mark_ == '.' : spelling_.separator != ';';
}

std::string_view CsvColumn::trimmed_number(std::string_view number) const {
  const bool is_integer = type_ == CellType::kInt32 || type_ == CellType::kInt64;
  return is_integer ? without_zero_fraction(number) : number;
}

Result<CsvColumn::Value> CsvColumn::convert_number(const std::string& cell) const {
  if (!declared_ && !is_inferred_number(cell)) {
    return Value{json_string(cell), CellValue::kTextAmongNumbers};
  }
  const auto value_of = [&](const std::string& number) {
    return Value{std::string(trimmed_number(number)), number != cell ? CellValue::kRespelled : 0U};
  };
  if (is_json_number(cell) && (has_decimal_point() || cell.find('.') == std::string::npos)) {
    return value_of(cell);
  }
  const PriceReadings readings = read_price(cell);
  if (!mark_ && readings.is_ambiguous()) {
    if (is_member_ && type_ == CellType::kDouble && is_json_number(cell)) {
      return Value{cell, CellValue::kAssumedPoint};
    }
    return two_readings(cell, "set --decimal-mark to point or comma");
  }
  if (!readings.is_valid()) {
    return refuse_number(cell);
  }
  const std::string& reading = reading_with(readings, mark_);
  if (reading.empty()) {  // as a string, "1.5" would still fit a decimal
    return two_readings(cell, "its decimal mark is not that of its column");
  }
  return value_of(json_number_of(reading));
}

Result<CsvColumn::Value> CsvColumn::refuse_number(const std::string& cell) const {
  if (!is_member_) {
    return Value{json_string(cell)};
  }
  if (read_date(cell, spelling_.times.date_format, 0).is_valid()) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("'{}' is a date or a time, but its member is a number; declare the "
                             "member as a time, such as std::chrono::sys_seconds",
                             shown_cell(cell)));
  }
  return Error(Errc::kInvalidRecord,
               fmt::format("'{}' is not a number; if it stands for no value, set --null-marker to "
                           "it, and declare the member as a std::optional",
                           shown_cell(cell)));
}

// Without a declared type, a number that may not fit 64 bits needs a closer look.
inline bool CsvColumn::is_usual_number(std::string_view cell) const {
  constexpr std::size_t kDigitsMax = 18;
  return plain_decimal_size(cell) == cell.size() && (declared_ || cell.size() <= kDigitsMax) &&
         (has_decimal_point() || cell.find('.') == std::string_view::npos) &&
         (declared_ || !is_key_ || cell.find('.') == std::string_view::npos);
}

inline bool CsvColumn::is_usual_text(std::string_view cell) const {
  if (is_key_ && (has_lost_digits(cell) || (!declared_ && read_boolean(cell, false)))) {
    return false;
  }
  return is_plain_text(cell) && (declared_ || !is_inferred_number(cell));
}

CellText CsvColumn::convert_usual(std::string_view cell) {
  if (times_) {
    return times_->convert_usual(cell);
  }
  if ((is_number_type(type_) || (is_key_ && !declared_)) && is_usual_number(cell)) {
    return {trimmed_number(cell)};
  }
  if (type_ == CellType::kBoolean && (cell == "true" || cell == "false")) {
    return {cell};
  }
  return type_ == CellType::kString && is_usual_text(cell) ? CellText{cell, true} : CellText{};
}

Result<CsvColumn::Value> CsvColumn::convert(const std::string& cell) {
  if ((is_key_ || (declared_ && is_exact_type(type_))) && has_lost_digits(cell)) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("'{}' looks rounded by a spreadsheet; export the column with all its digits",
                    escaped(cell)));
  }
  if (is_key_ && !declared_) {
    return convert_untyped_key(cell);
  }
  if (is_number_type(type_) || (!declared_ && is_local_number(cell))) {
    return declared_ && is_accounting_zero(cell) ? Value{"0", CellValue::kRespelled}
                                                 : convert_number(cell);
  }
  if (times_) {
    Result<Value> time = times_->convert(cell);
    return time.ok() && time->json.empty() ? Value{number_or_string(cell)} : time;
  }
  if (type_ == CellType::kBoolean) {
    return boolean_value(cell, declared_.has_value());
  }
  if (type_ == CellType::kTime) {
    return Value{time_of_day_json(cell)};
  }
  return Value{type_ == CellType::kJson && is_json_document(cell) ? cell : json_string(cell)};
}

}  // namespace weir::cli
