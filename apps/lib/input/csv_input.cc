#include "apps/lib/input/csv_input.h"

#include <functional>
#include <utility>

namespace weir::cli {

CsvInput::CsvInput(InputFile& input, const Options& options, Notices& notices)
    : input_(input),
      options_(options),
      decoder_(options.format.encoding),
      converter_(options, notices) {}

Result<std::string_view> CsvInput::read_text() {
  WEIR_TRY_ASSIGN(const std::string_view chunk, input_.read());
  if (chunk.empty()) {
    end_ = input_.at_end() ? TextEnd::kComplete : TextEnd::kCut;
  }
  Result<std::string_view> text = decoder_.decode(chunk);
  return text.ok() ? text : std::move(text).error().with_context(input_.name());
}

Result<CsvHead> CsvInput::read_head(std::string& text) {
  const CsvHeadOptions how{options_.format, options_.row_bytes_max,
                           std::bind_front(&CsvConverter::is_known_name, &converter_)};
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
  WEIR_TRY_ASSIGN(const CsvHead head, read_head(text));
  if (head.header.fields.empty()) {
    end_ = end_ == TextEnd::kOpen ? TextEnd::kCut : end_;
    return text.size() < kHeadBytes
               ? Status()
               : Error(Errc::kInvalidArgument,
                       input_.name() +
                           ": it starts with a megabyte of empty rows or comments; remove them");
  }
  WEIR_TRY(converter_.learn(head));
  reader_ = CsvReader(head.dialect, options_.row_bytes_max);
  reader_.append(text, end_);
  return {};
}

Result<std::optional<CsvRow>> CsvInput::next() {
  for (;;) {
    while (const CsvRecordView* const record = reader_.next_view()) {
      if (std::optional<CsvRow> row = converter_.row_of(*record)) {
        return row;
      }
    }
    if (end_ != TextEnd::kOpen) {
      return std::optional<CsvRow>();
    }
    WEIR_TRY_ASSIGN(const std::string_view text, read_text());
    reader_.append(text, end_);
  }
}

Status CsvInput::fill(RawRows& rows) {
  while (!rows.is_full()) {
    if (const std::optional<CsvReader::Line> line = reader_.next_line()) {
      rows.add(line->number, line->text);
    } else if (std::optional<CsvRecord> record = reader_.next()) {
      rows.add(*std::move(record));
    } else if (end_ != TextEnd::kOpen) {
      break;
    } else {
      WEIR_TRY_ASSIGN(const std::string_view text, read_text());
      reader_.append(text, end_);
    }
  }
  return {};
}

}  // namespace weir::cli
