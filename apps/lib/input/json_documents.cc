#include "apps/lib/input/json_documents.h"

#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/notices.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::cli {
namespace {

bool is_json_space(char byte) {
  return byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r';
}

// Finds the end of a value that arrives in pieces, without validating it.
class ValueEnd {
 public:
  // Returns how many bytes of `text` belong to the value.
  std::size_t scan(std::string_view text) {
    std::size_t size = 0;
    while (!is_found_ && size < text.size() && take(text[size])) {
      ++size;
    }
    return size;
  }
  bool is_found() const { return is_found_; }

 private:
  bool take(char byte) {
    const bool closes = byte == ']' || byte == '}';
    if (is_in_string_) {
      is_in_string_ = is_escaped_ || byte != '"';
      is_escaped_ = !is_escaped_ && byte == '\\';
      is_found_ = !is_in_string_ && depth_ == 0;
    } else if (depth_ == 0 && (closes || byte == ',' || is_json_space(byte))) {
      is_found_ = true;
      return false;
    } else if (closes) {
      is_found_ = --depth_ == 0;
    } else {
      is_in_string_ = byte == '"';
      depth_ += byte == '[' || byte == '{' ? 1U : 0U;
    }
    return true;
  }

  std::uint64_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
  bool is_found_ = false;
};

// Valid JSON has no line break within a string.
void remove_line_breaks(std::string& json) {
  std::size_t size = 0;
  bool is_indent = false;
  for (const char byte : json) {
    is_indent = byte == '\n' || byte == '\r' || (is_indent && is_json_space(byte));
    json[size] = byte;
    size += is_indent ? 0U : 1U;
  }
  json.resize(size);
}

void skip_json_space(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

bool take_token(std::string_view& text, char token) {
  skip_json_space(text);
  const bool is_there = text.starts_with(token);
  text.remove_prefix(is_there ? 1 : 0);
  return is_there;
}

// `text` follows the opening brace of an object.
bool find_objects(std::string_view text, std::vector<std::string>& path) {
  constexpr std::size_t kDepthMax = 4;
  while (path.size() < kDepthMax && take_token(text, '"')) {
    path.emplace_back(text.substr(0, text.find('"')));
    text.remove_prefix(path.back().size());
    take_token(text, '"');
    take_token(text, ':');
    skip_json_space(text);
    if (std::string_view value = text; take_token(value, '[')
                                           ? take_token(value, '{')
                                           : take_token(value, '{') && find_objects(value, path)) {
      return true;
    }
    path.pop_back();
    text.remove_prefix(ValueEnd().scan(text));
    take_token(text, ',');
  }
  return false;
}

}  // namespace

std::vector<std::string> path_to_objects(std::string_view head) {
  std::vector<std::string> path;
  if (std::ranges::all_of(head.substr(ValueEnd().scan(head)), is_json_space) &&
      take_token(head, '{')) {
    find_objects(head, path);
  }
  return path;
}

JsonDocuments::JsonDocuments(Read read, std::string pointer, std::size_t value_bytes_max)
    : read_(std::move(read)), pointer_(std::move(pointer)), value_bytes_max_(value_bytes_max) {
  for (std::size_t i = 0; i < pointer_.size() && pointer_ != "/"; ++i) {
    if (i == 0 || pointer_[i] == '/') {
      path_.emplace_back();
    } else if (pointer_[i] == '~' && (pointer_[i + 1] == '0' || pointer_[i + 1] == '1')) {
      path_.back() += pointer_[++i] == '0' ? '~' : '/';
    } else {
      path_.back() += pointer_[i];
    }
  }
}

bool JsonDocuments::fill() {
  if (unread_.empty() && !is_at_end_) {
    const Result<std::string_view> more = read_();
    failure_ = more.status();
    unread_ = more.ok() ? *more : std::string_view();
    is_at_end_ = unread_.empty();
  }
  return !is_at_end_;
}

bool JsonDocuments::find_token() {
  for (; fill() && is_json_space(unread_.front()); unread_.remove_prefix(1)) {
    line_ += unread_.front() == '\n' ? 1U : 0U;
  }
  first_line_ = line_;
  return !is_at_end_;
}

bool JsonDocuments::is_at(char token) {
  return find_token() && unread_.front() == token;
}

bool JsonDocuments::take(char token) {
  return find_token() && take_token(unread_, token);
}

Error JsonDocuments::unexpected(std::string_view expected) const {
  constexpr std::size_t kShownBytesMax = 20;
  return {
      Errc::kInvalidRecord,
      is_at_end_
          ? "the JSON document ends too early; copy the file again"
          : fmt::format("the JSON document has '{}' instead of {}; correct it, or check --records",
                        shown_cell(unread_.substr(0, kShownBytesMax)), expected)};
}

Status JsonDocuments::read_value() {
  find_token();
  value_.clear();
  value_size_ = 0;
  for (ValueEnd end; !end.is_found() && fill();) {
    const std::string_view piece = unread_.substr(0, end.scan(unread_));
    value_ += piece.substr(0, value_bytes_max_ - value_.size());
    value_size_ += piece.size();
    line_ += static_cast<std::uint64_t>(std::ranges::count(piece, '\n'));
    unread_.remove_prefix(piece.size());
  }
  if (is_at_end_ || value_size_ == 0) {
    return unexpected("a value");
  }
  text_.clear();
  if (value_size_ > value_bytes_max_) {
    return {};
  }
  // The end of an invalid value is unknown, so it cannot be skipped.
  exporting::TextArena arena;
  ExportValue value;
  if (!exporting::JsonSplitter(arena).read_member_value(value_, value) ||
      value.json.size() != value_.size()) {
    WEIR_TRY(check_encoding(value_, {}));
    return Error(Errc::kInvalidRecord,
                 fmt::format("'{}' is not valid JSON; correct it", shown_cell(value_)));
  }
  text_ = value.kind == ExportValue::Kind::kString ? value.text : "";
  return {};
}

Result<bool> JsonDocuments::enter_value() {
  Level& level = levels_.back();
  const std::uint64_t index = level.count++;
  if (index > 0 && !take(',')) {
    return unexpected(fmt::format("',' or '{}'", level.close));
  }
  if (level.close == ']') {
    return levels_.size() > path_.size() || std::to_string(index) == path_[levels_.size() - 1];
  }
  WEIR_TRY(is_at('"') ? read_value() : unexpected("the name of a member"));
  if (!take(':')) {
    return unexpected("':'");
  }
  return text_ == path_[levels_.size() - 1];
}

Result<bool> JsonDocuments::step() {
  bool is_selected = true;
  if (levels_.empty()) {
    lacks_records_ = true;
  } else if (take(levels_.back().close)) {
    levels_.pop_back();
    return false;
  } else {
    WEIR_TRY_ASSIGN(is_selected, enter_value());
  }
  const bool is_above = is_selected && levels_.size() < path_.size();
  const bool is_target = is_selected && levels_.size() == path_.size();
  if (is_target && !std::exchange(lacks_records_, false)) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("the JSON document has {} twice; rename one", shown_cell(pointer_)));
  }
  if ((is_above || is_target) && take('[')) {
    levels_.push_back({']'});
    return false;
  }
  if (is_above && take('{')) {
    levels_.push_back({'}'});
    return false;
  }
  WEIR_TRY(is_target && !is_at('{') ? unexpected("an array or an object") : read_value());
  return is_selected && !is_above;
}

Result<std::optional<LineReader::Line>> JsonDocuments::next() {
  while (!levels_.empty() || find_token()) {
    const Result<bool> is_record = step();
    WEIR_TRY(failure_.ok() ? is_record.status() : failure_);
    if (*is_record) {
      if (line_ != first_line_) {
        remove_line_breaks(value_);
      }
      return std::optional(
          LineReader::Line{value_, first_line_, value_size_, value_size_ > value_bytes_max_});
    }
    if (levels_.empty() && lacks_records_) {
      return Error(
          Errc::kInvalidRecord,
          fmt::format("the JSON document has nothing at {}; set --records to the path of its array",
                      shown_cell(pointer_)));
    }
  }
  WEIR_TRY(Status(failure_));
  return std::optional<LineReader::Line>();
}

}  // namespace weir::cli
