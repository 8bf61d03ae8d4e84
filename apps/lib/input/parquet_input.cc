#include "apps/lib/input/parquet_input.h"

#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/text/text_decoder.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

namespace weir::cli {
namespace {

template <class Range>
std::string shown_names(const Range& named) {
  std::vector<std::string_view> names;
  std::ranges::transform(named, std::back_inserter(names),
                         [](const auto& one) { return std::string_view(one.name); });
  return shown_cell(fmt::format("{}", fmt::join(names, ", ")));
}

std::string folder_cell(std::string_view text) {
  using parquet::Cell;
  const bool is_null = text == "__HIVE_DEFAULT_PARTITION__";
  std::string cell;
  parquet::append_cell(
      is_null ? Cell()
              : Cell::of_text(is_utf8(text) ? Cell::Kind::kText : Cell::Kind::kBytes, text),
      cell);
  return cell;
}

}  // namespace

Result<bool> is_parquet(InputFile& file, const std::string& path, const FileFormat& format) {
  if (!format.input_format.empty() || format.encoding == kBinaryEncoding) {
    return format.input_format == "parquet";
  }
  // The fifth byte starts a page or the footer, and tells the file from text that starts with PAR1.
  constexpr std::string_view kStart = "PAR1\x15";
  std::string_view head;
  for (std::size_t seen = SIZE_MAX;
       head.size() != seen && head.size() < kStart.size() && kStart.starts_with(head);) {
    seen = head.size();
    WEIR_TRY_ASSIGN(head, file.peek(seen));
  }
  return head.starts_with(kStart) || content_extension(path) == ".parquet";
}

Error ParquetInput::failure(const Error& error) const {
  return Error(error).with_context(input_.name());
}

// The footer is at the end of the file.
Result<int> ParquetInput::descriptor() {
  if (const std::optional<int> stored = input_.stored_descriptor()) {
    return *stored;
  }
  WEIR_TRY_ASSIGN(copy_, parquet::open_temporary_file());
  for (bool has_more = true; has_more;) {
    WEIR_TRY_ASSIGN(const std::string_view bytes, input_.read());
    has_more = !bytes.empty();
    if (has_more ? std::fwrite(bytes.data(), bytes.size(), 1, copy_.get()) != 1
                 : std::fflush(copy_.get()) != 0) {
      return failure({Errc::kIo, "cannot copy it to a temporary file; check the space in TMPDIR"});
    }
  }
  return ::fileno(copy_.get());
}

Status ParquetInput::open() {
  if (input_.is_fed()) {
    return failure(
        {Errc::kInvalidRecord, "a Parquet file cannot be followed; use --read or --load"});
  }
  WEIR_TRY_ASSIGN(const int file, descriptor());
  auto started = parquet::ConverterProcess::start(parquet::ConverterProcess::Job::kRead, file);
  if (!started.ok()) {
    return failure(started.error());
  }
  converter_ = *std::move(started);
  const Result<std::optional<std::string_view>> head = converter_->channel().receive();
  if (!head.ok()) {
    return failure(head.error());
  }
  std::string_view rest = head->value_or("");
  row_count_ = static_cast<std::uint64_t>(parquet::take_cell(rest).number);
  std::vector<Column> columns;
  while (!rest.empty()) {
    columns.push_back({std::string(parquet::take_cell(rest).text)});
  }
  for (const std::filesystem::path& folder : std::filesystem::path(path_).parent_path()) {
    const std::size_t equals = folder.native().find('=');
    const std::string name = internal::percent_decoded(folder.native().substr(0, equals));
    if (equals != std::string::npos && equals > 0 &&
        find_named(columns, name, &Column::name) == columns.end()) {
      columns.push_back(
          {name, folder_cell(internal::percent_decoded(folder.native().substr(equals + 1)))});
    }
  }
  return choose(columns);
}

Status ParquetInput::choose(const std::vector<Column>& columns) {
  Chosen chosen;
  for (const SchemaField& field : wanted_.fields) {
    const auto column = find_named(columns, field.name, &Column::name);
    if (column != columns.end() &&
        &*find_named(wanted_.fields, column->name, &SchemaField::name) == &field) {
      chosen.emplace_back(&*column, &field);
    } else if (wanted_.is_struct && !field.is_nullable) {
      return failure(
          {Errc::kInvalidRecord,
           fmt::format("no column ({}) matches the member {}; rename one of them, or make "
                       "the member optional",
                       shown_names(columns), shown_cell(field.name))});
    }
  }
  for (std::size_t i = 0; wanted_.fields.empty() && i < columns.size(); ++i) {
    chosen.emplace_back(&columns[i], nullptr);
  }
  if (chosen.empty()) {
    return failure({Errc::kInvalidRecord,
                    fmt::format("no column ({}) is a member of the record ({}); check the file",
                                shown_names(columns), shown_names(wanted_.fields))});
  }
  std::ranges::sort(chosen);  // the folders come last
  return request(chosen, columns);
}

Status ParquetInput::request(const Chosen& chosen, const std::vector<Column>& columns) {
  const bool is_protobuf = wanted_.format == SchemaFormat::kProtobuf;
  const bool converts_top_level = has_zone_ && !wanted_.is_struct;
  const auto bits =
      static_cast<std::uint8_t>((is_protobuf ? parquet::kOpaqueNestedBytes : 0) |
                                (converts_top_level ? parquet::kNoNestedLocalTimes : 0));
  std::string wanted;
  for (const auto& [column, field] : chosen) {
    if (std::ranges::count(columns, column->name, &Column::name) > 1) {
      return failure(
          {Errc::kInvalidRecord, fmt::format("it has several columns named {}; rename one of them",
                                             shown_cell(column->name))});
    }
    names_.push_back(field == nullptr ? column->name : field->name);
    labels_.push_back((labels_.empty() ? "{" : ",") + json_string(names_.back()) + ":");
    is_base64_.push_back(is_protobuf && field != nullptr &&
                         field->type == SchemaField::Type::kBytes);
    if (column->constant) {
      constants_ += *column->constant;
    } else {
      parquet::append_cell({parquet::Cell::Kind::kNumber, bits, column - columns.data()}, wanted);
    }
  }
  converter_->channel().send_row(wanted);
  return {};
}

Result<std::optional<std::string_view>> ParquetInput::next() {
  constexpr std::uint64_t kRowsPerCheck = 4096;
  if (converter_ != nullptr && row_ % kRowsPerCheck == 0) {
    input_.set_share_read(row_, std::max(row_count_, row_ + 1));
    if (input_.wait_for_stop(0)) {
      converter_.reset();
    }
  }
  if (converter_ == nullptr) {
    return std::optional<std::string_view>();
  }
  Result<std::optional<std::string_view>> row = converter_->channel().receive();
  if (!row.ok()) {
    return failure(row.error());
  }
  if (!row->has_value()) {
    converter_.reset();
    input_.set_share_read(1, 1);
    return row;
  }
  ++row_;
  return constants_.empty() ? *row : std::string_view(joined_.assign(**row).append(constants_));
}

Status ParquetInput::fill(RawRows& rows) {
  while (!rows.is_full()) {
    const Result<std::optional<std::string_view>> row = next();
    if (!row.ok() || !*row) {
      return row.status();
    }
    rows.add(row_, **row);
  }
  return {};
}

void ParquetInput::to_json(std::string_view row, std::string& json) const {
  json.clear();
  for (std::size_t i = 0; i < labels_.size(); ++i) {
    const parquet::Cell cell = parquet::take_cell(row);
    json += labels_[i];
    if (is_base64_[i] && cell.kind >= parquet::Cell::Kind::kText) {
      json += json_string(internal::to_base64(cell.text));
    } else {
      parquet::append_json(cell, json);
    }
  }
  json += '}';
}

}  // namespace weir::cli
