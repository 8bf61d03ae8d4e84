#include "apps/lib/input/file_records.h"

#include "apps/lib/input/csv_input.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/json_members.h"
#include "apps/lib/input/line_reader.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/text_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace weir::main_program {
namespace {

constexpr std::size_t kLineBytesMax = 1'000'000;

// Whether the first line that is neither blank nor a Markdown fence starts like a JSON document.
Result<bool> starts_like_json(cli::InputFile& file, const std::string& encoding) {
  for (std::size_t seen = 0;;) {
    WEIR_TRY_ASSIGN(const std::string_view bytes, file.peek());
    cli::TextDecoder decoder(encoding);
    const Result<std::string_view> decoded = decoder.decode(bytes);
    std::string_view text = decoded.ok() ? *decoded : "?";  // the reader reports the error
    text.remove_prefix(text.starts_with(cli::kByteOrderMark) ? cli::kByteOrderMark.size() : 0);
    text.remove_prefix(text.starts_with("```") ? std::min(text.find('\n'), text.size()) : 0);
    if (const std::size_t first = text.find_first_not_of(" \t\r\n");
        first != std::string_view::npos) {
      return text[first] == '{' || text[first] == '[';
    }
    if (std::exchange(seen, bytes.size()) == bytes.size() || bytes.size() > kLineBytesMax) {
      return true;
    }
  }
}

class FileRecords {
 public:
  FileRecords(cli::InputFile& file, const RecordType& type, const FileFormat& format,
              cli::Notices& notices)
      : file_(file),
        type_(type),
        format_(format),
        notices_(notices),
        times_(cli::TimeSpelling::of(format, notices)),
        is_text_(type.layout == "string" || type.layout == "bytes") {
    std::string_view text = type.layout;
    state::TypeLayout layout = state::take_layout(text);
    is_json_ = layout.name == "json";
    if (layout.is("json", 1)) {
      document_ = std::move(layout.arguments.front());
    }
    is_object_ = document_.name == "object";
  }

  Status read(const std::string& extension, const TakeValue& take) {
    if (!is_json_ && !cli::has_text_form(type_.layout)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}: values of type {} cannot be read from a file; use text, a "
                               "number or a struct with WEIR_JSON",
                               file_.name(), type_.layout));
    }
    WEIR_TRY_ASSIGN(const bool is_csv, reads_csv(extension));
    if (is_csv && !is_json_ && type_.layout != "string") {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}: a row of CSV is no value of type {}; omit --input-format",
                               file_.name(), type_.layout));
    }
    return is_csv ? read_rows(take) : read_lines(take);
  }

 private:
  Result<bool> reads_csv(const std::string& extension) {
    if (!format_.input_format.empty()) {
      return format_.input_format == "csv";
    }
    if (!is_json_ || extension == ".json" || extension == ".jsonl" || extension == ".ndjson") {
      return false;
    }
    if (!is_object_ && !document_.name.empty()) {
      return false;
    }
    if (extension == ".csv" || extension == ".tsv" || document_.name.empty()) {
      return extension == ".csv" || extension == ".tsv";
    }
    WEIR_TRY_ASSIGN(const bool is_json, starts_like_json(file_, format_.encoding));
    return !is_json;
  }

  cli::SchemaLayout csv_layout() const {
    if (!is_object_) {
      return {};
    }
    cli::SchemaLayout layout = cli::struct_layout(document_);
    if (!type_.key_member.empty() && cli::find_named(layout.fields, type_.key_member,
                                                     &SchemaField::name) == layout.fields.end()) {
      layout.fields.push_back({type_.key_member, type_.key_layout.starts_with("json")
                                                     ? SchemaField::Type::kJson
                                                     : SchemaField::Type::kString});
    }
    return layout;
  }

  Status read_rows(const TakeValue& take) {
    const cli::CsvInput::Options options{format_, times_, csv_layout(), kLineBytesMax};
    cli::CsvInput rows(file_, options, notices_);
    cli::JsonMembers members(document_, times_, format_.null_markers, notices_);
    WEIR_TRY(rows.open());
    for (;;) {
      const Result<std::optional<cli::CsvRow>> next = rows.next();
      if (!next.ok() || !*next) {
        return next.status();
      }
      const cli::CsvRow& row = **next;
      if (!row.problem.empty()) {
        WEIR_TRY(take(Error(Errc::kInvalidRecord, std::string(row.problem)), row.line));
      } else {
        WEIR_TRY(take(members.has_nested_times() ? members.convert(row.value, row.line) : row.value,
                      row.line));
      }
    }
  }

  [[gnu::flatten]] Status read_lines(const TakeValue& take) {
    cli::LineReader reader(file_, kLineBytesMax, format_.encoding);
    cli::JsonMembers members(document_, times_, format_.null_markers, notices_);
    for (;;) {
      const Result<std::optional<cli::LineReader::Line>> next = reader.next();
      if (!next.ok() || !*next) {
        return next.status();
      }
      const cli::LineReader::Line& line = **next;
      WEIR_TRY_ASSIGN(const bool is_record, check_line(line));
      WEIR_TRY(is_record ? take(value_of(line, members), line.number) : Status());
    }
  }

  // Returns whether the line is a record. Errors: it shows that no line of the file can be trusted.
  Result<bool> check_line(const cli::LineReader::Line& line) {
    if (line.number == 1 && line.text.find('\r') != std::string_view::npos) {
      notices_.warn("line ends", 1, cli::kCarriageReturnAdvice);
    }
    if (is_text_) {
      return true;
    }
    if (!is_object_) {
      return line.text.find_first_not_of(" \t") != std::string_view::npos;
    }
    Result<bool> is_record = json_lines_.is_record(line);
    if (!is_record.ok()) {
      return std::move(is_record).error().with_context(notices_.place(line.number));
    }
    return *is_record;
  }

  Result<std::string_view> value_of(const cli::LineReader::Line& line, cli::JsonMembers& members) {
    if (line.too_long) {
      return Error(Errc::kRecordTooLarge, "the line exceeds 1 MB; put each record on its own line");
    }
    if (is_json_) {
      return members.convert(line.text, line.number);
    }
    if (is_text_) {
      return line.text;
    }
    WEIR_TRY_ASSIGN(number_, cli::bytes_of_text(type_.layout, line.text));
    return std::string_view(number_);
  }

  cli::InputFile& file_;
  const RecordType& type_;
  const FileFormat& format_;
  cli::Notices& notices_;
  cli::TimeSpelling times_;
  const bool is_text_;
  bool is_json_ = false;
  bool is_object_ = false;
  state::TypeLayout document_;  // without a name unless the type is described
  cli::JsonLines json_lines_;
  std::string number_;
};

}  // namespace

Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         cli::Notices& notices, const TakeValue& take) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<cli::InputFile> file, cli::InputFile::open(path, "input"));
  if (format.encoding == cli::kBinaryEncoding) {
    file->keep_compression();
  }
  notices.set_file(file->name());
  return as_rejected_input(
      FileRecords(*file, type, format, notices).read(cli::content_extension(path), take));
}

Status as_rejected_input(const Status& read) {
  return read.ok() || read.error().code() == Errc::kIo || read.error().code() == Errc::kNoSpace
             ? read
             : Error(Errc::kInvalidRecord, read.error().message());
}

}  // namespace weir::main_program
