#include "apps/lib/export/files/parquet_table.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/input/parquet/converter_process.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <cstdio>

namespace weir::exporting {
namespace {

constexpr std::size_t kPieceBytes = 256U << 10U;

Status send_rows(File& rows, parquet::Channel& channel) {
  std::string piece(kPieceBytes, '\0');
  for (std::uint64_t position = 0; !channel.is_broken();) {
    WEIR_TRY_ASSIGN(const std::size_t size, rows.read_at(position, piece));
    if (size == 0) {
      break;
    }
    channel.send_framed({piece.data(), size});
    position += size;
  }
  channel.send_end({});
  // The rows were checked, so a failure is not that of a record.
  const Status converted = channel.receive().status();
  return converted.ok() ? converted
                        : Error(Errc::kIo, "cannot write Parquet: " + converted.error().message());
}

Status copy_parquet(std::FILE* file, const ParquetTable::Sink& sink) {
  std::string piece(kPieceBytes, '\0');
  bool is_readable = std::fseek(file, 0, SEEK_SET) == 0;
  for (std::uint64_t position = 0; is_readable && std::feof(file) == 0;) {
    const std::size_t size = std::fread(piece.data(), 1, piece.size(), file);
    is_readable = std::ferror(file) == 0;
    WEIR_TRY(sink(position, {piece.data(), size}));
    position += size;
  }
  return is_readable ? Status() : Error(Errc::kIo, "cannot read a temporary file; check TMPDIR");
}

}  // namespace

Status ParquetTable::restore_column(std::size_t index, std::string_view description) {
  const std::optional<parquet::ColumnType> type =
      parquet::ColumnType::parse(description.substr(0, description.find(' ')));
  if (!type) {
    return Error(Errc::kCorrupt, fmt::format("the column {} has an unknown type; use the release "
                                             "that began the export",
                                             json_string(description)));
  }
  columns_[index].candidates.assign(type->kind == parquet::ColumnType::Kind::kNull ? 0 : 1, *type);
  return {};
}

std::vector<std::string> ParquetTable::describe() const {
  std::vector<std::string> descriptions;
  descriptions.reserve(columns_.size());
  for (const Column& column : columns_) {
    descriptions.push_back(column.type().name() + " " + column.name);
  }
  return descriptions;
}

void ParquetTable::begin_row() {
  for (Column& column : columns_) {
    column.cell.clear();
  }
}

Status ParquetTable::set(std::size_t index, const ExportValue& value,
                         const DeclaredType& declared) {
  using enum parquet::ColumnType::Kind;
  Column& column = columns_[index];
  if (column.candidates.empty() && declared.type.kind != kNull) {
    column.candidates = declared.candidates();
  }
  if (value.kind == ExportValue::Kind::kNull) {
    return {};
  }
  column.fitting = column.candidates.empty() ? declared.candidates() : column.candidates;
  const bool is_fixed = column.fitting.size() == 1;
  // A column that can still become JSON needs each value as it was spelled.
  const parquet::Cell cell =
      (column.fitting.back().kind == kJson ? DeclaredType() : declared).cell_of(value, value_);
  std::erase_if(column.fitting, [&](const parquet::ColumnType& type) {
    // Whoever writes 19.0 is likely to write 19.5 next.
    return (!is_fixed && type.kind == kInt64 && cell.text.contains('.')) ||
           !parquet::stored_value(type, cell, stored_);
  });
  if (column.fitting.empty()) {
    constexpr std::size_t kShownBytes = 60;
    return column_error(
        column.name,
        fmt::format("its Parquet type, {}, would change the value {}; use another "
                    "format, or export to a new directory",
                    column.type().name(), json_string(value.text.substr(0, kShownBytes))));
  }
  column.cell.clear();
  parquet::append_cell(cell, column.cell);
  return {};
}

Status ParquetTable::end_row(std::string& rows) {
  row_.clear();
  for (const Column& column : columns_) {
    if (column.cell.empty()) {
      parquet::append_cell({}, row_);
    }
    row_ += column.cell;
  }
  if (row_.size() > parquet::kRowBytesMax) {
    return Error(Errc::kInvalidRecord, "a row of Parquet has at most 16 MiB; use another format");
  }
  for (Column& column : columns_) {
    if (!column.cell.empty()) {
      column.candidates.swap(column.fitting);
    }
  }
  parquet::Channel::append_row(row_, rows);
  return {};
}

Status ParquetTable::write(File& rows, const Sink& sink) {
  row_.clear();
  for (Column& column : columns_) {
    column.candidates.resize(std::min<std::size_t>(column.candidates.size(), 1));
    for (const std::string& text : {column.name, column.type().name()}) {
      parquet::append_cell(parquet::Cell::of_text(parquet::Cell::Kind::kText, text), row_);
    }
  }
  WEIR_TRY_ASSIGN(const parquet::TemporaryFile file, parquet::open_temporary_file());
  WEIR_TRY_ASSIGN(const auto converter,
                  parquet::ConverterProcess::start(parquet::ConverterProcess::Job::kWrite,
                                                   ::fileno(file.get())));
  converter->channel().send_row(row_);
  WEIR_TRY(send_rows(rows, converter->channel()));
  return copy_parquet(file.get(), sink);
}

}  // namespace weir::exporting
