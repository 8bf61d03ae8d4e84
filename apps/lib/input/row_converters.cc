#include "apps/lib/input/row_converters.h"

#include "apps/lib/input/json_members.h"
#include "apps/lib/input/text_value.h"

#include <utility>

namespace weir::cli {
namespace {

JsonMembers json_members_of(const Conversion& how, Notices& notices) {
  return how.schema_times.empty() ? JsonMembers(how.type.document, how.times, how.format, notices)
                                  : JsonMembers(how.schema_times, how.times, notices);
}

// Whether no option gives a plain row another reading.
bool may_be_plain(const Conversion& how) {
  return how.type.is_object && how.format.null_markers.empty() && how.format.date_format.empty() &&
         how.format.time_unit.empty();
}

// A file that was declared to be JSON Lines is not a document, and its program may lack --records.
Error long_line_error(const FileFormat& format) {
  std::string message = "the line exceeds 1 MB; put each record on its own line";
  if (format.input_format != "jsonl") {
    message += ", or select the array of a JSON document with --records";
  }
  return {Errc::kRecordTooLarge, std::move(message)};
}

class LineConverter final : public RowConverter {
 public:
  LineConverter(const Conversion& how, Notices& notices)
      : type_(how.type),
        format_(how.format),
        members_(json_members_of(how, notices)),
        may_be_plain_(may_be_plain(how)) {}

  void convert(const RawRows& rows, BatchDecoder& decoder) override {
    // Trying for plain lines ends when more of them fail than succeed.
    int credit = may_be_plain_ ? 8 : 0;
    for (const RawRows::Row& row : rows.rows()) {
      const std::string_view text = rows.text(row);
      if (row.kind == RawRows::Kind::kLongLine) {
        decoder.add(long_line_error(format_), row.line);
      } else if (credit > 0 && decoder.add_plain(text, row.line)) {
        ++credit;
      } else if (type_.is_text || type_.is_object ||
                 text.find_first_not_of(" \t") != std::string_view::npos) {
        --credit;
        decoder.add(value_of(text, row.line), row.line);
      }
    }
  }
  void exchange(ReaderMemory& memory) override { members_.exchange(memory); }

 private:
  Result<std::string_view> value_of(std::string_view text, std::uint64_t line) {
    if (type_.is_json) {
      return members_.convert(text, line);
    }
    if (type_.is_text) {
      return text;
    }
    number_ = text;
    if (type_.scale) {
      WEIR_TRY_ASSIGN(number_, fit_to_scale(text, *type_.scale, format_.round));
    }
    WEIR_TRY_ASSIGN(number_, bytes_of_text(type_.layout, number_));
    return std::string_view(number_);
  }

  const ValueType& type_;
  const FileFormat& format_;
  JsonMembers members_;
  const bool may_be_plain_;
  std::string number_;
};

class CsvRowConverter final : public RowConverter {
 public:
  CsvRowConverter(const Conversion& how, const CsvInput& input, Notices& notices)
      : reader_(input.dialect(), 0),
        cells_(input.converter()),
        members_(how.type.document, how.times, how.format, notices) {
    cells_.report_to(notices);
  }

  void convert(const RawRows& rows, BatchDecoder& decoder) override {
    for (const RawRows::Row& row : rows.rows()) {
      if (row.kind == RawRows::Kind::kRecord) {
        add(rows.record(row).as<CsvRecordView>(), decoder);
      } else if (const CsvRecordView* const record = reader_.split({rows.text(row), row.line})) {
        add(*record, decoder);
      }
    }
  }
  void exchange(ReaderMemory& memory) override {
    cells_.exchange(memory);
    members_.exchange(memory);
  }

 private:
  void add(const CsvRecordView& record, BatchDecoder& decoder) {
    const std::optional<CsvRow> row = cells_.row_of(record);
    if (row && !row->problem.empty()) {
      decoder.add(Error(Errc::kInvalidRecord, std::string(row->problem)), row->line);
    } else if (row) {
      decoder.add(
          members_.has_nested_parts() ? members_.convert(row->value, row->line) : row->value,
          row->line);
    }
  }

  CsvReader reader_;
  CsvConverter cells_;
  JsonMembers members_;
};

class ParquetConverter final : public RowConverter {
 public:
  ParquetConverter(const Conversion& how, const ParquetInput& input, Notices& notices)
      : input_(input),
        cells_(input.names()),
        members_(json_members_of(how, notices)),
        may_be_plain_(may_be_plain(how)),
        has_zone_(how.times.zone != nullptr) {}

  void convert(const RawRows& rows, BatchDecoder& decoder) override {
    cells_.forget_local_times();
    for (const RawRows::Row& row : rows.rows()) {
      if (may_be_plain_ && decoder.add_cells(rows.text(row), cells_, row.line)) {
        continue;
      }
      input_.to_json(rows.text(row), json_);
      if (!may_be_plain_ || !decoder.add_plain(json_, row.line)) {
        decoder.add(members_.convert(json_, row.line), row.line);
      }
      if (!has_zone_) {  // its local times have had their warnings
        cells_.accept_local_times(rows.text(row));
      }
    }
  }
  void exchange(ReaderMemory& memory) override { members_.exchange(memory); }

 private:
  const ParquetInput& input_;
  CellMembers cells_;
  JsonMembers members_;
  const bool may_be_plain_;
  const bool has_zone_;
  std::string json_;
};

}  // namespace

ValueType ValueType::of(const std::string& layout) {
  std::string_view text = layout;
  state::TypeLayout parsed = state::take_layout(text);
  ValueType type{layout, layout == "string" || layout == "bytes", parsed.name == "json"};
  if (parsed.is("decimal", 1)) {
    type.scale = field_of_type(parsed).scale;
  } else if (parsed.is("json", 1)) {
    type.document = std::move(parsed.arguments.front());
  }
  type.is_object = type.document.name == "object";
  return type;
}

std::unique_ptr<RowConverter> make_line_converter(const Conversion& how, Notices& notices) {
  return std::make_unique<LineConverter>(how, notices);
}

std::unique_ptr<RowConverter> make_csv_converter(const Conversion& how, const CsvInput& input,
                                                 Notices& notices) {
  return std::make_unique<CsvRowConverter>(how, input, notices);
}

std::unique_ptr<RowConverter> make_parquet_converter(const Conversion& how,
                                                     const ParquetInput& input, Notices& notices) {
  return std::make_unique<ParquetConverter>(how, input, notices);
}

}  // namespace weir::cli
