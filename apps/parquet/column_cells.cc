#include "apps/parquet/column_cells.h"

#include "apps/lib/input/parquet/channel.h"
#include "apps/parquet/open_file.h"

#include <arrow/array.h>
#include <arrow/chunked_array.h>
#include <arrow/util/key_value_metadata.h>
#include <parquet/arrow/schema.h>
#include <parquet/column_reader.h>
#include <span>
#include <stdexcept>

namespace weir::parquet {
namespace {

namespace library = ::parquet;

// Arrow would let a time outside the years 1677 to 2262 overflow its nanoseconds.
// Returns whether all INT96 times of a leaf fit them, and whether all are whole microseconds.
std::pair<bool, bool> scan_int96(library::ParquetFileReader& file, int leaf) {
  constexpr std::int64_t kJulianDayOf1970 = 2'440'588;
  constexpr std::int64_t kNanosecondDaysMax = 106'750;
  constexpr std::int64_t kScanValues = 4096;
  std::pair fits(true, true);
  std::vector<library::Int96> values(kScanValues);
  std::vector<std::int16_t> levels(2 * kScanValues);
  for (int group = 0; group < file.metadata()->num_row_groups(); ++group) {
    const auto column =
        std::static_pointer_cast<library::Int96Reader>(file.RowGroup(group)->Column(leaf));
    for (std::int64_t count = 0; column->ReadBatch(kScanValues, levels.data(), &levels[kScanValues],
                                                   values.data(), &count) > 0;) {
      for (const library::Int96& time : std::span(values).first(static_cast<std::size_t>(count))) {
        const std::int64_t days = std::int64_t{time.value[2]} - kJulianDayOf1970;
        const std::uint64_t nanos = (std::uint64_t{time.value[1]} << 32U) | time.value[0];
        const bool is_of_a_day = nanos < 86'400'000'000'000;
        fits.first = fits.first && is_of_a_day && std::abs(days) <= kNanosecondDaysMax;
        fits.second = fits.second && is_of_a_day && nanos % 1000 == 0 &&
                      std::abs(days) <= 1000 * kNanosecondDaysMax;
      }
    }
  }
  return fits;
}

// Appends for each leaf of the type whether it is a time with a zone.
void find_zones(const arrow::DataType& type, std::vector<bool>& has_zone) {
  if (type.num_fields() == 0) {
    has_zone.push_back(type.id() == arrow::Type::TIMESTAMP &&
                       !static_cast<const arrow::TimestampType&>(type).timezone().empty());
  }
  for (const std::shared_ptr<arrow::Field>& field : type.fields()) {
    find_zones(*field->type(), has_zone);
  }
}

bool is_time(const library::ColumnDescriptor& leaf) {
  return leaf.logical_type()->is_timestamp() || leaf.physical_type() == library::Type::INT96;
}

LeafTraits traits_of(const library::ColumnDescriptor& leaf, bool is_int96_utc) {
  const library::LogicalType& type = *leaf.logical_type();
  if (type.is_interval() || (type.is_timestamp() && leaf.physical_type() != library::Type::INT64)) {
    throw std::runtime_error("Weir cannot read the type " + type.ToString());
  }
  for (const library::schema::Node* node = leaf.schema_node().get(); node != nullptr;
       node = node->parent()) {
    if (node->logical_type()->is_variant()) {
      throw std::runtime_error("Weir cannot read the type VARIANT");
    }
  }
  return {
      .is_utc = type.is_timestamp()
                    ? static_cast<const library::TimestampLogicalType&>(type).is_adjusted_to_utc()
                    : is_int96_utc,
      .is_uuid = type.is_UUID(),
      .is_json = type.is_JSON()};
}

}  // namespace

std::int64_t ColumnCells::read_up_to(std::int64_t rows) {
  cells_ = nullptr;
  batch_.reset();
  chunk_ = 0;
  next_ = size_ = 0;
  PARQUET_THROW_NOT_OK(reader_->NextBatch(rows, &batch_));
  return batch_ == nullptr ? 0 : batch_->length();
}

void ColumnCells::read_batch(std::int64_t rows) {
  if (read_up_to(rows) != rows) {
    throw std::runtime_error("it has fewer values than the file has rows");
  }
  PARQUET_THROW_NOT_OK(batch_->Validate());
}

void ColumnCells::check_end() {
  if (read_up_to(1) > 0) {
    throw std::runtime_error("it has more values than the file has rows");
  }
}

void ColumnCells::begin_chunk() {
  for (next_ = size_ = 0; size_ == 0; ++chunk_) {
    const arrow::Array& array = *batch_->chunk(chunk_);
    std::span<const LeafTraits> leaves = leaves_;
    cells_ = cells_of(array, leaves);
    size_ = array.length();
  }
}

FileColumns::FileColumns(std::shared_ptr<arrow::io::RandomAccessFile> file, arrow::MemoryPool& pool)
    : file_(std::move(file)), pool_(pool), metadata_(open_file(file_, pool)->metadata()) {}

library::arrow::FileReader& FileColumns::reader_with(arrow::TimeUnit::type int96_unit) {
  std::unique_ptr<library::arrow::FileReader>& reader = readers_.at(int96_unit);
  if (reader == nullptr) {
    library::ArrowReaderProperties properties;
    properties.set_pre_buffer(false);
    properties.set_coerce_int96_timestamp_unit(int96_unit);
    PARQUET_ASSIGN_OR_THROW(reader, library::arrow::FileReader::Make(
                                        &pool_, open_file(file_, pool_, metadata_), properties));
  }
  return *reader;
}

ColumnCells FileColumns::open(const Cell& wanted) {
  const auto index = static_cast<int>(wanted.number);
  const library::SchemaDescriptor& schema = *metadata_->schema();
  const library::schema::Node* const root = schema.group_node()->field(index).get();
  library::arrow::FileReader& usual = reader_with(arrow::TimeUnit::NANO);
  // INT96 does not say whether it is in UTC. Spark's always is, and Arrow records the original type.
  const auto& notes = metadata_->key_value_metadata();
  const bool is_of_spark =
      notes != nullptr && notes->Contains("org.apache.spark.sql.parquet.row.metadata");
  std::vector<bool> has_zone;
  if (const auto& origin = usual.manifest().origin_schema;
      origin != nullptr && index < origin->num_fields()) {
    find_zones(*origin->field(index)->type(), has_zone);
  }
  const bool is_nested = !root->is_primitive() || root->is_repeated();
  std::vector<LeafTraits> leaves;
  std::pair int96_fits(true, true);
  for (int leaf = 0; leaf < schema.num_columns(); ++leaf) {
    if (schema.GetColumnRoot(leaf) != root) {
      continue;
    }
    const bool is_utc = is_of_spark || (leaves.size() < has_zone.size() && has_zone[leaves.size()]);
    leaves.push_back(traits_of(*schema.Column(leaf), is_utc));
    leaves.back().is_opaque = (wanted.scale & kOpaqueNestedBytes) != 0 && is_nested;
    if ((wanted.scale & kNoNestedLocalTimes) != 0 && is_nested && !leaves.back().is_utc &&
        is_time(*schema.Column(leaf))) {
      throw std::runtime_error(
          "it has nested times without a zone, but --time-zone applies only to the top-level times "
          "of a schema");
    }
    if (schema.Column(leaf)->physical_type() == library::Type::INT96) {
      const auto [nanos, micros] = scan_int96(*usual.parquet_reader(), leaf);
      int96_fits = {int96_fits.first && nanos, int96_fits.second && micros};
    }
  }
  if (!int96_fits.first && !int96_fits.second) {
    throw std::runtime_error("no unit holds all of its INT96 times in 64 bits");
  }
  std::unique_ptr<library::arrow::ColumnReader> reader;
  PARQUET_THROW_NOT_OK(
      (int96_fits.first ? usual : reader_with(arrow::TimeUnit::MICRO)).GetColumn(index, &reader));
  return {std::move(reader), std::move(leaves)};
}

}  // namespace weir::parquet
