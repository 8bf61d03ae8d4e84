#include "apps/lib/input/line_input.h"

#include "apps/lib/input/byte_search.h"
#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/member_names.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::cli {
namespace {

std::string_view from_first_token(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

// Whether objects are in an array or span lines; nullopt if more text is needed. A line that is only
// cut off is followed by the next object.
std::optional<bool> starts_like_document(std::string_view head) {
  if (head.starts_with('[')) {
    const std::string_view rest = from_first_token(head.substr(1));
    return rest.empty() ? std::nullopt : std::optional(rest.front() == '{' || rest.front() == ']');
  }
  const std::size_t end = head.find('\n');
  if (end == std::string_view::npos) {
    return std::nullopt;
  }
  const char last = head[head.find_last_not_of(" \t\r\n", end)];
  if (!head.starts_with('{') || (last != '{' && last != ',' && last != '[')) {
    return false;
  }
  const std::string_view rest = from_first_token(head.substr(end));
  return rest.empty() ? std::nullopt : std::optional(rest.front() == '"');
}

}  // namespace

LineInput::LineInput(InputFile& input, const FileFormat& format, Options options, Notices& notices)
    : input_(input),
      format_(format),
      options_(std::move(options)),
      notices_(notices),
      lines_(input, options_.line_bytes_max, format.encoding),
      checks_encoding_(options_.content != Content::kBytes && format.encoding != kBinaryEncoding) {}

Status LineInput::open() {
  if (format_.records.empty() && options_.content != Content::kObjects) {
    return {};
  }
  std::string_view head;
  std::optional<bool> is_document;
  for (std::size_t size = 0; !is_document && size <= options_.line_bytes_max && !input_.at_end() &&
                             !input_.wait_for_stop(0);) {
    WEIR_TRY_ASSIGN(head, lines_.peek());
    size = head.size();
    head = from_first_token(head);
    is_document = starts_like_document(head);
  }
  if (!format_.records.empty() || is_document.value_or(false)) {
    documents_.emplace([this] { return lines_.next_piece(); }, format_.records,
                       options_.line_bytes_max);
  }
  if (format_.records.empty() && head.starts_with('[') &&
      from_first_token(head.substr(1)).starts_with('[')) {
    notices_.warn("documents", 1,
                  "the rows are arrays; to read them, pass --records / and --columns");
  }
  const std::vector<std::string> path = path_to_objects(head);
  if (format_.records.empty() && !path.empty() &&
      find_named(options_.members, path.front(), std::identity()) == options_.members.end()) {
    notices_.warn("documents", 1,
                  fmt::format("the JSON object is read as one record; to read the elements of its "
                              "array, pass --records {}",
                              shown_cell(fmt::format("/{}", fmt::join(path, "/")))));
  }
  return {};
}

inline void LineInput::check_text(const LineReader::Line& line) {
  const std::string_view text = line.text;
  if (!checks_encoding_ || lines_.is_ascii() || line.too_long ||
      find_byte(text, text.data(), [](auto byte) { return byte < 0; }) ==
          text.data() + text.size()) {
    return;
  }
  if (const Status checked = check_encoding(text, format_.encoding); !checked.ok()) {
    notices_.warn("encodings", line.number, checked.error().message());
    checks_encoding_ = false;
  }
}

// Turns a row that is an array into an object with the members of --columns.
Status LineInput::name_cells(LineReader::Line& row) {
  exporting::TextArena arena;
  exporting::JsonSplitter splitter(arena);
  std::vector<ExportMember> cells;
  if (row.text.starts_with('[') && splitter.split(row.text, cells).ok()) {
    WEIR_TRY_ASSIGN(cells, splitter.elements(row.text));
  }
  if (cells.size() != format_.columns.size()) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("{}: '{}' is no JSON array of {} elements; give --columns a name for "
                    "each element, or omit it for objects",
                    notices_.place(row.number), shown_cell(row.text), format_.columns.size()));
  }
  named_row_ = "{";
  for (std::size_t i = 0; i < cells.size(); ++i) {
    named_row_.append(json_string(format_.columns[i]))
        .append(":")
        .append(cells[i].value.json)
        .append(",");
  }
  named_row_.back() = '}';
  row.text = named_row_;
  return {};
}

Result<std::optional<LineReader::Line>> LineInput::next_element() {
  Result<std::optional<LineReader::Line>> element = documents_->next();
  if (!element.ok()) {
    return input_.wait_for_stop(0)
               ? Error(Errc::kClosed, "a signal interrupted the input within a JSON document")
               : std::move(element).error().with_context(notices_.place(documents_->line()));
  }
  if (*element) {
    check_text(**element);
    WEIR_TRY(format_.columns.empty() || (*element)->too_long ? Status() : name_cells(**element));
  }
  return element;
}

Result<std::optional<LineReader::Line>> LineInput::next() {
  while (!documents_) {
    Result<std::optional<LineReader::Line>> next = lines_.next();
    if (!next.ok() || !*next) {
      return next;
    }
    const LineReader::Line& line = **next;
    if (line.number == 1 && line.text.find('\r') != std::string_view::npos) {
      notices_.warn("line ends", 1, kCarriageReturnAdvice);
    }
    if (is_comment(line.text, format_.comment)) {
      continue;
    }
    check_text(line);
    const bool is_json =
        options_.content == Content::kJson || options_.content == Content::kObjects;
    Result<bool> is_record =
        is_json && line.text != options_.null_line ? json_lines_.is_record(line) : true;
    if (!is_record.ok()) {
      return std::move(is_record).error().with_context(notices_.place(line.number));
    }
    if (*is_record) {
      return next;
    }
  }
  return next_element();
}

Status LineInput::fill(RawRows& rows) {
  while (!rows.is_full()) {
    const Result<std::optional<LineReader::Line>> line = next();
    if (!line.ok() || !*line) {
      return line.status();
    }
    rows.add((*line)->number, (*line)->text,
             (*line)->too_long ? RawRows::Kind::kLongLine : RawRows::Kind::kLine);
  }
  return {};
}

}  // namespace weir::cli
