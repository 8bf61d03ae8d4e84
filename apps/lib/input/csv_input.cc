#include "apps/lib/input/csv_input.h"

#include <functional>
#include <utility>

namespace weir::cli {

CsvInput::CsvInput(InputFile& input, const Options& options, Notices& notices)
    : input_(input),
      options_(options),
      notices_(notices),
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
  WEIR_TRY_ASSIGN(CsvHead head, read_head(text));
  if (head.header.fields.empty()) {
    end_ = end_ == TextEnd::kOpen ? TextEnd::kCut : end_;
    return text.size() < kHeadBytes
               ? Status()
               : Error(Errc::kInvalidArgument,
                       input_.name() +
                           ": it starts with a megabyte of empty rows or comments; remove them");
  }
  if (options_.format.totals_row == "skip" && head.rows.size() > 1 &&
      has_totals_label(head.rows.back().as<CsvRecordView>())) {
    head.rows.pop_back();  // its label would make a column of numbers text
  }
  WEIR_TRY(converter_.learn(head));
  reader_ = CsvReader(head.dialect, options_.row_bytes_max);
  reader_.append(text, end_);
  return {};
}

// Returns the record or a copy of it, or null if it is skipped. "Total" can also be a name, so only
// the last row is doubted, and only if it has a sum.
Result<const CsvRecordView*> CsvInput::unless_totals(const CsvRecordView* record) {
  const std::string& choice = options_.format.totals_row;
  if (record == nullptr || choice == "data" || !converter_.is_data(*record)) {
    return record;
  }
  const bool may_be_last = reader_.is_drained();
  const bool has_sum = may_be_last && sums_.has_sum(*record);
  const bool looks_like_totals =
      may_be_last && (choice == "skip" || has_sum) &&
      has_totals_label(
          *record, has_sum && !sums_.is_full() ? TotalsEvidence::kExactSum : TotalsEvidence::kNone);
  sums_.add(*record);
  if (!looks_like_totals) {
    return record;
  }
  held_ = record->as<CsvRecord>();
  held_view_ = held_.as<CsvRecordView>();
  // What follows a megabyte of empty rows is not awaited.
  for (std::size_t bytes = 0;
       end_ == TextEnd::kOpen && reader_.is_drained() && bytes < kHeadBytes;) {
    WEIR_TRY_ASSIGN(const std::string_view text, read_text());
    reader_.append(text, end_);
    bytes += text.size();
  }
  if (!reader_.is_drained()) {
    return &held_view_;
  }
  if (choice == "skip") {
    return static_cast<const CsvRecordView*>(nullptr);
  }
  return Error(Errc::kInvalidArgument,
               notices_.place(held_.line) +
                   ": the last row looks like the totals of the others; set --totals-row to skip "
                   "or data");
}

Result<std::optional<CsvRow>> CsvInput::next() {
  for (;;) {
    while (const CsvRecordView* const read = reader_.next_view()) {
      WEIR_TRY_ASSIGN(const CsvRecordView* const record, unless_totals(read));
      if (std::optional<CsvRow> row =
              record != nullptr ? converter_.row_of(*record) : std::nullopt) {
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

// `line` is the text of the record, or null.
Status CsvInput::add_checked(const CsvRecordView* record, const CsvReader::Line* line,
                             RawRows& rows) {
  WEIR_TRY_ASSIGN(const CsvRecordView* const kept, unless_totals(record));
  if (kept == record && line != nullptr) {
    rows.add(line->number, line->text);
  } else if (kept != nullptr) {
    rows.add(kept->as<CsvRecord>());
  }
  return {};
}

Status CsvInput::fill(RawRows& rows) {
  while (!rows.is_full()) {
    if (const std::optional<CsvReader::Line> line = reader_.next_line()) {
      if (sums_.is_full() && !reader_.is_drained()) [[likely]] {
        rows.add(line->number, line->text);
      } else {
        WEIR_TRY(add_checked(reader_.split(*line), &*line, rows));
      }
    } else if (const CsvRecordView* const record = reader_.next_view()) {
      WEIR_TRY(add_checked(record, nullptr, rows));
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
