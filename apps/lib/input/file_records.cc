#include "apps/lib/input/file_records.h"

#include "apps/lib/input/csv_input.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/json_members.h"
#include "apps/lib/input/line_input.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/text_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kLineBytesMax = 1'000'000;

// Whether the first line that is no blank line, comment or Markdown fence starts like JSON.
Result<bool> starts_like_json(InputFile& file, const FileFormat& format) {
  for (std::size_t seen = 0;;) {
    WEIR_TRY_ASSIGN(const std::string_view bytes, file.peek());
    TextDecoder decoder(format.encoding);
    const Result<std::string_view> decoded = decoder.decode(bytes);
    std::string_view text = decoded.ok() ? *decoded : "?";  // the reader reports the error
    text.remove_prefix(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
    while (!text.empty()) {
      if (text.starts_with("```") || is_comment(text, format.comment)) {
        text.remove_prefix(std::min(text.find_first_of("\r\n"), text.size()));
      } else if (std::string_view(" \t\r\n").find(text.front()) != std::string_view::npos) {
        text.remove_prefix(1);
      } else {
        return text.front() == '{' || text.front() == '[';
      }
    }
    if (std::exchange(seen, bytes.size()) == bytes.size() || bytes.size() > kLineBytesMax) {
      return true;
    }
  }
}

class FileRecords {
 public:
  FileRecords(InputFile& file, const RecordType& type, const FileFormat& format, Notices& notices)
      : file_(file),
        type_(type),
        format_(format),
        notices_(notices),
        times_(TimeSpelling::of(format, notices)),
        is_text_(type.layout == "string" || type.layout == "bytes") {
    std::string_view text = type.layout;
    state::TypeLayout layout = state::take_layout(text);
    if (layout.is("decimal", 1)) {
      scale_ = field_of_type(layout).scale;
    }
    is_json_ = layout.name == "json";
    if (layout.is("json", 1)) {
      document_ = std::move(layout.arguments.front());
    }
    is_object_ = document_.name == "object";
  }

  Status read(const std::string& extension, const TakeValue& take) {
    if (!is_json_ && !has_text_form(type_.layout)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}: values of type {} cannot be read from a file; use text, a "
                               "number or a struct with WEIR_JSON",
                               file_.name(), type_.layout));
    }
    WEIR_TRY_ASSIGN(const bool is_csv, reads_csv(extension));
    if (is_csv && !is_json_ && type_.layout != "string") {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("{}: a row of CSV is no value of type {}; omit --input-format and --columns",
                      file_.name(), type_.layout));
    }
    return is_csv ? read_rows(take) : read_lines(take);
  }

 private:
  Result<bool> reads_csv(const std::string& extension) {
    if (!format_.columns.empty() || !format_.records.empty()) {
      return format_.records.empty();
    }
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
    WEIR_TRY_ASSIGN(const bool is_json, starts_like_json(file_, format_));
    return !is_json;
  }

  SchemaLayout csv_layout() const {
    if (!is_object_) {
      return {};
    }
    SchemaLayout layout = struct_layout(document_);
    if (!type_.key_member.empty() &&
        find_named(layout.fields, type_.key_member, &SchemaField::name) == layout.fields.end()) {
      layout.fields.push_back({type_.key_member, type_.key_layout.starts_with("json")
                                                     ? SchemaField::Type::kJson
                                                     : SchemaField::Type::kString});
    }
    return layout;
  }

  Status read_rows(const TakeValue& take) {
    const CsvInput::Options options{format_, times_, csv_layout(), kLineBytesMax};
    CsvInput rows(file_, options, notices_);
    JsonMembers members(document_, times_, format_, notices_);
    WEIR_TRY(rows.open());
    for (;;) {
      const Result<std::optional<CsvRow>> next = rows.next();
      if (!next.ok() || !*next) {
        return next.status();
      }
      const CsvRow& row = **next;
      if (!row.problem.empty()) {
        WEIR_TRY(take(Error(Errc::kInvalidRecord, std::string(row.problem)), row.line));
      } else {
        WEIR_TRY(take(members.has_nested_parts() ? members.convert(row.value, row.line) : row.value,
                      row.line));
      }
    }
  }

  LineInput::Options line_options() const {
    using Content = LineInput::Content;
    const Content lines = type_.layout == "bytes" ? Content::kBytes : Content::kText;
    LineInput::Options options{is_object_ ? Content::kObjects : lines, kLineBytesMax};
    for (const SchemaField& field : csv_layout().fields) {
      options.members.push_back(field.name);
    }
    return options;
  }

  Status read_lines(const TakeValue& take) {
    LineInput reader(file_, format_, line_options(), notices_);
    WEIR_TRY(reader.open());
    JsonMembers members(document_, times_, format_, notices_);
    for (;;) {
      const Result<std::optional<LineReader::Line>> next = reader.next();
      if (!next.ok() || !*next) {
        return next.status();
      }
      const LineReader::Line& line = **next;
      const bool is_record = is_text_ || is_object_ || line.too_long ||
                             line.text.find_first_not_of(" \t") != std::string_view::npos;
      WEIR_TRY(is_record ? take(value_of(line, members), line.number) : Status());
    }
  }

  Result<std::string_view> value_of(const LineReader::Line& line, JsonMembers& members) {
    if (line.too_long) {
      return Error(Errc::kRecordTooLarge,
                   "the line exceeds 1 MB; put each record on its own line, or select the array of "
                   "a JSON document with --records");
    }
    if (is_json_) {
      return members.convert(line.text, line.number);
    }
    if (is_text_) {
      return line.text;
    }
    number_ = line.text;
    if (scale_) {
      WEIR_TRY_ASSIGN(number_, fit_to_scale(line.text, *scale_, format_.round));
    }
    WEIR_TRY_ASSIGN(number_, bytes_of_text(type_.layout, number_));
    return std::string_view(number_);
  }

  InputFile& file_;
  const RecordType& type_;
  const FileFormat& format_;
  Notices& notices_;
  TimeSpelling times_;
  const bool is_text_;
  bool is_json_ = false;
  bool is_object_ = false;
  state::TypeLayout document_;  // without a name unless the type is described
  std::optional<int> scale_;    // if the type is a decimal
  std::string number_;
};

}  // namespace

Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         Notices& notices, const TakeValue& take) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<InputFile> file, open_input(path, format));
  notices.set_file(file->name());
  return as_rejected_input(
      FileRecords(*file, type, format, notices).read(content_extension(path), take));
}

Status as_rejected_input(const Status& read) {
  return read.ok() || read.error().code() == Errc::kIo || read.error().code() == Errc::kNoSpace
             ? read
             : Error(Errc::kInvalidRecord, read.error().message());
}

}  // namespace weir::cli
