#include "apps/lib/input/file_records.h"

#include "apps/lib/input/csv_input.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/line_input.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/parquet_input.h"
#include "apps/lib/input/row_converters.h"
#include "apps/lib/input/text_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kLineBytesMax = 1'000'000;

// Whether the first line that is no blank line, comment or Markdown fence starts like JSON.
Result<bool> starts_like_json(InputFile& file, const FileFormat& format) {
  for (std::size_t seen = 0;;) {
    WEIR_TRY_ASSIGN(const std::string_view bytes, file.peek(seen));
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
        how_{ValueType::of(type.layout), format, TimeSpelling::of(format, notices),
             timestamp_fields(type.schema)} {}

  Status read(const std::string& path, const Decoding& decoding) {
    if (!how_.type.is_json && !has_text_form(type_.layout)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}: values of type {} cannot be read from a file; use text, a "
                               "number, a struct with WEIR_JSON or AvroSerde, or a Protobuf "
                               "message that has descriptors",
                               file_.name(), type_.layout));
    }
    WEIR_TRY_ASSIGN(const bool has_parquet, is_parquet(file_, path, format_));
    if (has_parquet) {
      return read_parquet(path, decoding);
    }
    WEIR_TRY_ASSIGN(const bool is_csv, reads_csv(content_extension(path)));
    if (is_csv && !how_.type.is_json && type_.layout != "string") {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("{}: a row of CSV is no value of type {}; omit --input-format and --columns",
                      file_.name(), type_.layout));
    }
    return is_csv ? read_rows(decoding) : read_lines(decoding);
  }

 private:
  bool has_objects() const { return how_.type.is_object || !type_.schema.fields.empty(); }

  Result<bool> reads_csv(const std::string& extension) {
    if (!format_.columns.empty() || !format_.records.empty()) {
      return format_.records.empty();
    }
    if (!format_.input_format.empty()) {
      return format_.input_format == "csv";
    }
    if (!how_.type.is_json || extension == ".json" || extension == ".jsonl" ||
        extension == ".ndjson") {
      return false;
    }
    if (!how_.type.is_object && !how_.type.document.name.empty()) {
      return false;
    }
    if (extension == ".csv" || extension == ".tsv" || !has_objects()) {
      return extension == ".csv" || extension == ".tsv";
    }
    WEIR_TRY_ASSIGN(const bool is_json, starts_like_json(file_, format_));
    return !is_json;
  }

  SchemaLayout column_layout() const {
    if (!how_.type.is_object) {
      return type_.schema;
    }
    SchemaLayout layout = struct_layout(how_.type.document);
    if (!type_.key_member.empty() &&
        find_named(layout.fields, type_.key_member, &SchemaField::name) == layout.fields.end()) {
      layout.fields.push_back({type_.key_member, type_.key_layout.starts_with("json")
                                                     ? SchemaField::Type::kJson
                                                     : SchemaField::Type::kString});
    }
    return layout;
  }

  Status read_rows(const Decoding& decoding) {
    const CsvInput::Options options{format_, how_.times, column_layout(), kLineBytesMax};
    CsvInput rows(file_, options, notices_);
    // Summing is the work of the one thread that reads, which the others would wait for.
    constexpr std::uint64_t kSummedRowsMax = 10'000;
    if (decoding.batch_bytes > 1) {
      rows.limit_summed_rows(kSummedRowsMax);
    }
    WEIR_TRY(rows.open());
    return decode_rows({std::bind_front(&CsvInput::fill, &rows),
                        [&](Notices& own) { return make_csv_converter(how_, rows, own); }},
                       decoding, notices_);
  }

  Status read_parquet(const std::string& path, const Decoding& decoding) {
    if (!how_.type.is_json) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("{}: a row of Parquet is no value of type {}; give the topic a struct "
                      "with WEIR_JSON, whose members name the columns",
                      file_.name(), type_.layout));
    }
    ParquetInput rows(file_, path, column_layout(), format_);
    WEIR_TRY(rows.open());
    return decode_rows({std::bind_front(&ParquetInput::fill, &rows),
                        [&](Notices& own) { return make_parquet_converter(how_, rows, own); }},
                       decoding, notices_);
  }

  LineInput::Options line_options() const {
    using Content = LineInput::Content;
    const bool is_json_lines = how_.type.is_json && format_.input_format == "jsonl";
    const Content text = is_json_lines ? Content::kJson : Content::kText;
    const Content lines = type_.layout == "bytes" ? Content::kBytes : text;
    LineInput::Options options{has_objects() ? Content::kObjects : lines, kLineBytesMax};
    for (const SchemaField& field : column_layout().fields) {
      options.members.push_back(field.name);
    }
    return options;
  }

  Status read_lines(const Decoding& decoding) {
    Notices deferring = notices_.deferring();
    LineInput lines(file_, format_, line_options(), deferring);
    WEIR_TRY(lines.open());
    return decode_rows({std::bind_front(&LineInput::fill, &lines),
                        [&](Notices& own) { return make_line_converter(how_, own); }, &deferring},
                       decoding, notices_);
  }

  InputFile& file_;
  const RecordType& type_;
  const FileFormat& format_;
  Notices& notices_;
  const Conversion how_;
};

}  // namespace

Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         Notices& notices, const Decoding& decoding) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<InputFile> file, open_input(path, format));
  return read_file_records(*file, path, type, format, notices, decoding);
}

Status read_file_records(InputFile& file, const std::string& path, const RecordType& type,
                         const FileFormat& format, Notices& notices, const Decoding& decoding) {
  notices.set_file(file.name());
  const Status read = FileRecords(file, type, format, notices).read(path, decoding);
  // Whatever is wrong with the content is rejected input, not a wrong option or damaged data.
  return read.ok() || read.error().code() == Errc::kIo || read.error().code() == Errc::kNoSpace
             ? read
             : Error(Errc::kInvalidRecord, read.error().message());
}

}  // namespace weir::cli
