#include "apps/lib/input/csv_reader.h"

#include "apps/lib/input/byte_search.h"
#include "apps/lib/input/json/formula.h"
#include "apps/lib/input/text/text_decoder.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

constexpr std::string_view kUnclosed = "a quotation mark is not closed";

// Reads the fields of the record at the start of a text.
class FieldScanner {
 public:
  FieldScanner(std::string_view text, const CsvDialect& dialect, CsvRecordView& record,
               std::forward_list<std::string>& unescaped)
      : text_(text),
        at_(text.data()),
        end_(at_ + text.size()),
        separator_(dialect.separator),
        quoting_(dialect.quoting),
        trims_(quoting_ == Quoting::kWholeFields || quoting_ == Quoting::kUsual ||
               separator_ == ' '),
        record_(record),
        unescaped_(unescaped) {}

  // Returns the position of the line end, of the error or of the end of the text.
  std::size_t scan() {
    at_ += text_.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
    do {
      skip_blanks();
      const bool is_quoted = quoting_ != Quoting::kNone && skip('"');
      const std::string_view field = is_quoted ? quoted_field() : plain_field();
      record_.fields.emplace_back(field.data(), field.size());
    } while (record_.error.empty() && skip_separator());
    return static_cast<std::size_t>(at_ - text_.data());
  }

 private:
  using Quoting = CsvDialect::Quoting;

  bool skip_separator() {
    if (separator_ != ' ') {
      return skip(separator_);
    }
    skip_blanks();
    return !at_field_end();
  }
  bool skip(char byte) {
    if (at_ == end_ || *at_ != byte) {
      return false;
    }
    ++at_;
    return true;
  }
  void skip_blanks() {
    while (trims_ && at_ != end_ && (*at_ == ' ' || (*at_ == '\t' && separator_ != '\t'))) {
      ++at_;
    }
  }
  bool at_field_end() const {
    return at_ == end_ || *at_ == separator_ || *at_ == '\n' || *at_ == '\r' ||
           (*at_ == '\t' && separator_ == ' ');
  }
  // The next quotation mark, tab, line end or `other`.
  const char* find_stop(const char* at, char other) const {
    return find_byte(text_, at, [stop = static_cast<signed char>(other)](auto byte) {
      return (byte == stop) | (byte == '"') | (byte == '\t') | (byte == '\n') | (byte == '\r');
    });
  }
  std::string_view plain_field() {
    const char* const begin = at_;
    bool has_marks = false;
    for (at_ = find_stop(at_, separator_); !at_field_end(); at_ = find_stop(at_ + 1, separator_)) {
      has_marks = has_marks || *at_ == '"';
    }
    if (has_marks && quoting_ == Quoting::kWholeFields) {
      record_.error = "an unquoted field contains a quotation mark";
    }
    const char* end = at_;
    while (trims_ && end != begin && (end[-1] == ' ' || end[-1] == '\t')) {
      --end;
    }
    return has_marks ? without_formula({begin, end}) : std::string_view(begin, end);
  }
  std::string_view quoted_field() {
    record_.starts_quoted = record_.starts_quoted || record_.fields.empty();
    const char* const begin = at_;
    bool has_marks = false;
    while ((at_ = find_stop(at_, '"')) != end_) {
      if (!skip('"')) {
        record_.last_line += *at_ == '\r' || (*at_ == '\n' && at_[-1] != '\r') ? 1U : 0U;
        ++at_;
      } else if (skip('"')) {
        has_marks = true;
      } else {
        const std::string_view field(begin, at_ - 1);
        return close(has_marks ? unescape(field, unescaped_.emplace_front()) : field);
      }
    }
    record_.error = kUnclosed;
    return unescape({begin, end_}, unescaped_.emplace_front());
  }
  std::string_view close(std::string_view field) {
    if (separator_ != ' ') {
      skip_blanks();
    }
    if (!at_field_end()) {
      record_.error = "text follows a closing quotation mark; double the marks inside a field";
    }
    if (field.empty()) {
      record_.empty_quotes.push_back(record_.fields.size());
    } else if (separator_ == '\t' && field.find_first_of("\t\r\n\"") == std::string_view::npos) {
      record_.has_needless_quotes = true;
    }
    if (quoting_ == Quoting::kUsual && field.starts_with('\'') &&
        exporting::looks_like_formula(field.substr(1))) {
      record_.texts.push_back(record_.fields.size());
      return field.substr(1);
    }
    return without_formula(field);
  }
  std::string_view without_formula(std::string_view field) {
    if (quoting_ != Quoting::kUsual || !field.starts_with("=\"") ||
        field.find('"', 2) != field.size() - 1) {
      return field;
    }
    record_.texts.push_back(record_.fields.size());
    return field.substr(2, field.size() - 3);
  }
  static std::string_view unescape(std::string_view field, std::string& out) {
    for (std::size_t i = 0; i < field.size(); i += field[i] == '"' ? 2U : 1U) {
      out += field[i];
    }
    return out;
  }

  const std::string_view text_;
  const char* at_;
  const char* const end_;
  const char separator_;
  const Quoting quoting_;
  const bool trims_;
  CsvRecordView& record_;
  std::forward_list<std::string>& unescaped_;
};

}  // namespace

void CsvReader::append(std::string_view text, TextEnd end) {
  buffer_.erase(0, at_);
  at_ = blank_until_ = 0;
  buffer_ += text;
  end_ = end;
}

void CsvReader::skip_line_end() {
  while (skips_line_ && at_ < buffer_.size()) {
    const char byte = buffer_[at_++];
    after_cr_ = byte == '\r';
    skips_line_ = !after_cr_ && byte != '\n';
  }
  if (after_cr_ && at_ < buffer_.size()) {
    at_ += buffer_[at_] == '\n' ? 1U : 0U;
    after_cr_ = false;
  }
}

inline void CsvReader::begin_record(std::uint64_t line) {
  record_.line = record_.last_line = line;
  record_.fields.clear();
  record_.error.clear();
  record_.starts_quoted = false;
  record_.texts.clear();
  record_.empty_quotes.clear();
  record_.has_needless_quotes = false;
  unescaped_.clear();
}

[[gnu::flatten]] bool CsvReader::read_record() {
  skip_line_end();
  const std::string_view text = std::string_view(buffer_).substr(at_, record_bytes_max_);
  begin_record(line_);
  if (is_comment(text, dialect_.comment)) {
    ++line_;
    skips_line_ = true;
    return true;
  }
  const std::size_t size = FieldScanner(text, dialect_, record_, unescaped_).scan();
  if (size == record_bytes_max_) {
    record_.error = fmt::format("the row is longer than {} bytes", record_bytes_max_);
  } else if (text.empty() || (size == text.size() && end_ == TextEnd::kOpen)) {
    return false;
  } else if (size == text.size() && end_ == TextEnd::kCut && record_.error.empty()) {
    record_.error = "the row has no line end and may be incomplete";
  }
  if (record_.error.empty()) {
    at_ += size;
  } else if (record_.last_line > record_.line) {
    record_.error = kUnclosed;
    record_.last_line = record_.line;
  }
  line_ = record_.last_line + 1;
  skips_line_ = true;
  return true;
}

inline bool CsvReader::is_blank() const {
  return std::ranges::all_of(record_.fields,
                             [](std::string_view field) { return field.empty(); }) &&
         record_.error.empty() && record_.texts.empty();
}

CsvRecordView* CsvReader::next_view() {
  while (read_record()) {
    if (!is_blank()) {
      return &record_;
    }
  }
  return nullptr;
}

std::optional<CsvReader::Line> CsvReader::next_line() {
  skip_line_end();
  const std::string_view text = std::string_view(buffer_).substr(at_, record_bytes_max_);
  const char* end = nullptr;
  bool is_quoted = false;
  visit_bytes(
      text, [](auto byte) { return (byte == '"') | (byte == '\n') | (byte == '\r'); },
      [&](const char* at) {
        if (*at != '"') {
          end = at;
          return false;
        }
        is_quoted = !is_quoted;
        return !is_quoted || at == text.data() || at[-1] == dialect_.separator || at[-1] == '"';
      });
  if (end == nullptr || is_quoted) {
    return std::nullopt;
  }
  at_ += static_cast<std::size_t>(end - text.data()) + 1;
  after_cr_ = *end == '\r';
  return Line{{text.data(), end}, line_++};
}

// Gives up at a quotation mark, and at a field that may have to be trimmed.
inline bool CsvReader::split_unquoted(std::string_view line) {
  const char* begin = line.data();
  const auto add_field = [&](const char* end) {
    const auto is_visible = [](char byte) { return static_cast<unsigned char>(byte) > ' '; };
    record_.fields.emplace_back(begin, static_cast<std::size_t>(end - begin));
    return begin == end || (is_visible(*begin) && is_visible(end[-1]));
  };
  const auto stops = [separator = static_cast<signed char>(dialect_.separator)](auto byte) {
    return (byte == separator) | (byte == '"');
  };
  const auto take = [&](const char* at) {
    const bool is_added = *at != '"' && add_field(at);
    begin = at + 1;
    return is_added;
  };
  return dialect_.separator != ' ' && !line.starts_with(kByteOrderMark) &&
         visit_bytes(line, stops, take) && add_field(line.data() + line.size());
}

[[gnu::flatten]] CsvRecordView* CsvReader::split(const Line& line) {
  begin_record(line.number);
  if (!is_comment(line.text, dialect_.comment) && !split_unquoted(line.text)) {
    record_.fields.clear();
    FieldScanner(line.text, dialect_, record_, unescaped_).scan();
  }
  return is_blank() ? nullptr : &record_;
}

std::optional<CsvRecord> CsvReader::next() {
  const CsvRecordView* const record = next_view();
  return record == nullptr ? std::nullopt : std::optional(record->as<CsvRecord>());
}

bool CsvReader::is_drained() const {
  std::string_view rest = std::string_view(buffer_).substr(std::max(at_, blank_until_));
  while (!rest.empty()) {
    const char byte = rest.front();
    if (is_comment(rest, dialect_.comment) || (byte == '`' && rest.starts_with("```"))) {
      rest.remove_prefix(std::min(rest.find_first_of("\r\n"), rest.size()));
    } else if (static_cast<unsigned char>(byte) <= ' ' || byte == '"' ||
               byte == dialect_.separator) {
      rest.remove_prefix(1);
    } else {
      break;
    }
  }
  blank_until_ = buffer_.size() - rest.size();
  return rest.empty();
}

std::optional<std::uint64_t> CsvReader::blocked_line() const {
  return buffer_.find_first_of("\r\n", at_) == std::string::npos ? std::nullopt
                                                                 : std::optional(line_);
}

}  // namespace weir::cli
