#include "apps/lib/input/parquet/column_type.h"
#include "apps/parquet/jobs.h"

#include <arrow/builder.h>
#include <arrow/extension/json.h>
#include <arrow/io/file.h>
#include <arrow/table.h>
#include <arrow/util/decimal.h>
#include <bit>
#include <memory>
#include <parquet/arrow/writer.h>
#include <stdexcept>
#include <string>
#include <vector>

namespace weir::parquet {
namespace {

constexpr std::size_t kRowGroupBytes = 32U << 20U;

std::shared_ptr<arrow::DataType> arrow_type_of(const ColumnType& type) {
  using enum ColumnType::Kind;
  const auto unit = static_cast<arrow::TimeUnit::type>(type.kind == kDecimal ? 0 : type.scale / 3);
  switch (type.kind) {
    case kNull:
      return arrow::null();
    case kBoolean:
      return arrow::boolean();
    case kInt64:
      return arrow::int64();
    case kDouble:
    case kExactDouble:
      return arrow::float64();
    case kDecimal:
      return type.precision > arrow::Decimal128Type::kMaxPrecision
                 ? arrow::decimal256(type.precision, type.scale)
                 : arrow::decimal128(type.precision, type.scale);
    case kString:
    case kJson:
      return arrow::utf8();
    case kBinary:
      return arrow::binary();
    case kDate:
      return arrow::date32();
    case kTime:
      return arrow::time64(unit);
    case kTimestamp:
      return arrow::timestamp(unit, "UTC");
    case kLocalTimestamp:
      break;
  }
  return arrow::timestamp(unit);
}

// Collects the values of one column of a row group. Its functions throw.
class ColumnBuilder {
 public:
  ColumnBuilder(std::string_view name, std::string_view type)
      : name_(name), type_(ColumnType::parse(type).value()) {
    PARQUET_ASSIGN_OR_THROW(builder_, arrow::MakeBuilder(arrow_type_of(type_)));
  }

  std::shared_ptr<arrow::Field> field() const {
    return arrow::field(
        name_, type_.kind == ColumnType::Kind::kJson ? arrow::extension::json() : builder_->type());
  }

  void add(const Cell& cell) {
    PARQUET_THROW_NOT_OK(cell.kind == Cell::Kind::kNull
                             ? builder_->AppendNull()
                             : append(stored_value(type_, cell, buffer_).value()));
  }

  std::shared_ptr<arrow::Array> take() {
    PARQUET_ASSIGN_OR_THROW(const auto array, builder_->Finish());
    return type_.kind == ColumnType::Kind::kJson
               ? arrow::ExtensionType::WrapArray(arrow::extension::json(), array)
               : array;
  }

 private:
  template <class Builder, class Value>
  arrow::Status append_to(Value value) {
    return static_cast<Builder&>(*builder_).Append(value);
  }

  arrow::Status append(const Cell& value) {
    using enum ColumnType::Kind;
    switch (type_.kind) {
      case kBoolean:
        return append_to<arrow::BooleanBuilder>(value.number != 0);
      case kInt64:
        return append_to<arrow::Int64Builder>(value.number);
      case kDouble:
      case kExactDouble:
        return append_to<arrow::DoubleBuilder>(std::bit_cast<double>(value.number));
      case kDecimal:
        return type_.precision > arrow::Decimal128Type::kMaxPrecision
                   ? append_to<arrow::Decimal256Builder>(arrow::Decimal256(std::string(value.text)))
                   : append_to<arrow::Decimal128Builder>(
                         arrow::Decimal128(std::string(value.text)));
      case kDate:
        return append_to<arrow::Date32Builder>(static_cast<std::int32_t>(value.number));
      case kTime:
        return append_to<arrow::Time64Builder>(value.number);
      case kTimestamp:
      case kLocalTimestamp:
        return append_to<arrow::TimestampBuilder>(value.number);
      default:
        return append_to<arrow::BinaryBuilder>(value.text);
    }
  }

  std::string name_;
  ColumnType type_;
  std::unique_ptr<arrow::ArrayBuilder> builder_;
  std::string buffer_;
};

void write_row_group(std::vector<ColumnBuilder>& columns, ::parquet::arrow::FileWriter& writer) {
  PARQUET_THROW_NOT_OK(writer.NewRowGroup());
  for (ColumnBuilder& column : columns) {
    PARQUET_THROW_NOT_OK(writer.WriteColumnChunk(*column.take()));
  }
}

}  // namespace

Status write_file(Channel& channel) {
  std::vector<ColumnBuilder> columns;
  arrow::FieldVector fields;
  WEIR_TRY_ASSIGN(const std::optional<std::string_view> head, channel.receive());
  for (std::string_view rest = head.value_or(""); !rest.empty();) {
    const Cell name = take_cell(rest);
    fields.push_back(columns.emplace_back(name.text, take_cell(rest).text).field());
  }
  PARQUET_ASSIGN_OR_THROW(const auto file, arrow::io::FileOutputStream::Open(kFileDescriptor));
  ::parquet::WriterProperties::Builder properties;
  properties.compression(arrow::Compression::SNAPPY)->enable_page_checksum();
  PARQUET_ASSIGN_OR_THROW(
      const auto writer,
      ::parquet::arrow::FileWriter::Open(arrow::Schema(fields), arrow::default_memory_pool(), file,
                                         properties.build()));
  std::size_t group_bytes = 0;
  for (bool has_more = true; has_more;) {
    WEIR_TRY_ASSIGN(const std::optional<std::string_view> row, channel.receive());
    has_more = row.has_value();
    if (std::string_view rest = row.value_or(""); has_more) {
      group_bytes += rest.size() + (columns.size() * sizeof(std::int64_t));
      for (ColumnBuilder& column : columns) {
        column.add(take_cell(rest));
      }
    }
    if (group_bytes >= (has_more ? kRowGroupBytes : 1)) {
      write_row_group(columns, *writer);
      group_bytes = 0;
    }
  }
  PARQUET_THROW_NOT_OK(writer->Close());
  PARQUET_THROW_NOT_OK(file->Close());
  return {};
}

}  // namespace weir::parquet
