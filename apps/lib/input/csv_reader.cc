#include "apps/lib/input/csv_reader.h"

#include "apps/lib/input/byte_search.h"
#include "apps/lib/input/text/text_decoder.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

constexpr std::string_view kUnclosed = "a quotation mark is not closed";

// Reads the fields of the record at the start of a text.
class FieldScanner {
 public:
  FieldScanner(std::string_view text, char separator, CsvRecordView& record,
               std::forward_list<std::string>& unescaped)
      : text_(text),
        at_(text.data()),
        end_(at_ + text.size()),
        separator_(separator),
        record_(record),
        unescaped_(unescaped) {}

  // Returns the position of the line end, of the error or of the end of the text.
  std::size_t scan() {
    at_ += text_.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
    do {
      skip_blanks();
      const std::string_view field = skip('"') ? quoted_field() : plain_field();
      record_.fields.emplace_back(field.data(), field.size());
    } while (record_.error.empty() && skip(separator_));
    return static_cast<std::size_t>(at_ - text_.data());
  }

 private:
  bool skip(char byte) {
    if (at_ == end_ || *at_ != byte) {
      return false;
    }
    ++at_;
    return true;
  }
  void skip_blanks() {
    while (at_ != end_ && (*at_ == ' ' || (*at_ == '\t' && separator_ != '\t'))) {
      ++at_;
    }
  }
  bool at_field_end() const {
    return at_ == end_ || *at_ == separator_ || *at_ == '\n' || *at_ == '\r';
  }
  // The next quotation mark, line end or `other`.
  const char* find_stop(const char* at, char other) const {
    return find_byte(text_, at, [stop = static_cast<signed char>(other)](auto byte) {
      return (byte == stop) | (byte == '"') | (byte == '\n') | (byte == '\r');
    });
  }
  std::string_view plain_field() {
    const char* const begin = at_;
    for (at_ = find_stop(at_, separator_); !at_field_end(); at_ = find_stop(at_ + 1, separator_)) {
      record_.error = "an unquoted field contains a quotation mark";
    }
    const char* end = at_;
    while (end != begin && (end[-1] == ' ' || end[-1] == '\t')) {
      --end;
    }
    return {begin, end};
  }
  std::string_view quoted_field() {
    const char* const begin = at_;
    bool has_marks = false;
    while ((at_ = find_stop(at_, '"')) != end_) {
      if (!skip('"')) {
        record_.last_line += *at_ == '\r' || at_[-1] != '\r' ? 1U : 0U;
        ++at_;
      } else if (skip('"')) {
        has_marks = true;
      } else {
        const std::string_view field(begin, at_ - 1);
        skip_blanks();
        if (!at_field_end()) {
          record_.error = "text follows a closing quotation mark; double the marks inside a field";
        }
        return has_marks ? unescape(field, unescaped_.emplace_front()) : field;
      }
    }
    record_.error = kUnclosed;
    return unescape({begin, end_}, unescaped_.emplace_front());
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
  CsvRecordView& record_;
  std::forward_list<std::string>& unescaped_;
};

}  // namespace

void CsvReader::append(std::string_view text, TextEnd end) {
  buffer_.erase(0, at_);
  at_ = 0;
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

[[gnu::flatten]] bool CsvReader::read_record() {
  skip_line_end();
  const std::string_view text = std::string_view(buffer_).substr(at_, record_bytes_max_);
  record_.line = record_.last_line = line_;
  record_.fields.clear();
  record_.error.clear();
  unescaped_.clear();
  const std::size_t size = FieldScanner(text, separator_, record_, unescaped_).scan();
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

CsvRecordView* CsvReader::next_view() {
  const auto is_empty = [](std::string_view field) { return field.empty(); };
  while (read_record()) {
    if (!record_.error.empty() || !std::ranges::all_of(record_.fields, is_empty)) {
      return &record_;
    }
  }
  return nullptr;
}

std::optional<CsvRecord> CsvReader::next() {
  const CsvRecordView* const record = next_view();
  return record == nullptr ? std::nullopt : std::optional(record->as<CsvRecord>());
}

std::optional<std::uint64_t> CsvReader::blocked_line() const {
  return buffer_.find_first_of("\r\n", at_) == std::string::npos ? std::nullopt
                                                                 : std::optional(line_);
}

}  // namespace weir::cli
