#include "apps/parquet/array_cells.h"
#include "apps/parquet/jobs.h"
#include "apps/parquet/open_file.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <arrow/array.h>
#include <arrow/chunked_array.h>
#include <arrow/io/file.h>
#include <arrow/memory_pool.h>
#include <arrow/util/key_value_metadata.h>
#include <memory>
#include <parquet/arrow/reader.h>
#include <parquet/column_reader.h>
#include <stdexcept>
#include <utility>
#include <vector>

namespace weir::parquet {
namespace {

namespace library = ::parquet;

constexpr std::int64_t kMemoryBytesMax = std::int64_t{1} << 30;
constexpr std::int64_t kBatchRowsMax = 4096;
constexpr std::int64_t kBatchBytes = 8 << 20;

// Arrow would let a time outside the years 1677 to 2262 overflow its nanoseconds.
// Returns whether all INT96 times of a leaf fit them, and whether all are whole microseconds.
std::pair<bool, bool> scan_int96(library::ParquetFileReader& file, int leaf) {
  constexpr std::int64_t kJulianDayOf1970 = 2'440'588;
  constexpr std::int64_t kNanosecondDaysMax = 106'750;
  std::pair fits(true, true);
  std::vector<library::Int96> values(kBatchRowsMax);
  std::vector<std::int16_t> levels(2 * kBatchRowsMax);
  for (int group = 0; group < file.metadata()->num_row_groups(); ++group) {
    const auto column =
        std::static_pointer_cast<library::Int96Reader>(file.RowGroup(group)->Column(leaf));
    for (std::int64_t count = 0;
         column->ReadBatch(kBatchRowsMax, levels.data(), &levels[kBatchRowsMax], values.data(),
                           &count) > 0;) {
      for (const library::Int96& time : std::span(values).first(static_cast<std::size_t>(count))) {
        const std::int64_t days = static_cast<std::int32_t>(time.value[2]) - kJulianDayOf1970;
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

// Reads one top-level column. Its functions throw std::runtime_error.
class ColumnCells {
 public:
  ColumnCells(std::unique_ptr<library::ParquetFileReader> file, arrow::MemoryPool& pool,
              const Cell& wanted) {
    const auto index = static_cast<int>(wanted.number);
    library::ArrowReaderProperties properties;
    properties.set_pre_buffer(false);
    properties.set_smallest_decimal_enabled(true);
    const library::SchemaDescriptor& schema = *file->metadata()->schema();
    const library::schema::Node* const root = schema.group_node()->field(index).get();
    std::pair int96_fits(true, true);
    for (int leaf = 0; leaf < schema.num_columns(); ++leaf) {
      if (schema.GetColumnRoot(leaf) != root) {
        continue;
      }
      leaves_.push_back(traits_of(*schema.Column(leaf), *file->metadata()));
      leaves_.back().is_opaque = wanted.scale != 0 && !root->is_primitive();
      if (schema.Column(leaf)->physical_type() == library::Type::INT96) {
        const auto [nanos, micros] = scan_int96(*file, leaf);
        int96_fits = {int96_fits.first && nanos, int96_fits.second && micros};
      }
    }
    if (!int96_fits.first && !int96_fits.second) {
      throw std::runtime_error("no unit holds all of its INT96 times in 64 bits");
    }
    properties.set_coerce_int96_timestamp_unit(int96_fits.first ? arrow::TimeUnit::NANO
                                                                : arrow::TimeUnit::MICRO);
    PARQUET_ASSIGN_OR_THROW(file_,
                            library::arrow::FileReader::Make(&pool, std::move(file), properties));
    PARQUET_THROW_NOT_OK(file_->GetColumn(index, &reader_));
  }

  // Requires: the file has that many further rows.
  void read_batch(std::int64_t rows) {
    cells_ = nullptr;
    batch_.reset();
    PARQUET_THROW_NOT_OK(reader_->NextBatch(rows, &batch_));
    if (batch_ == nullptr || batch_->length() != rows) {
      throw std::runtime_error("it has fewer values than the file has rows");
    }
    PARQUET_THROW_NOT_OK(batch_->Validate());
    chunk_ = 0;
    next_ = size_ = 0;
  }

  Cell next() {
    while (next_ == size_) [[unlikely]] {
      const arrow::Array& array = *batch_->chunk(chunk_++);
      std::span<const LeafTraits> leaves = leaves_;
      cells_ = cells_of(array, leaves);
      next_ = 0;
      size_ = array.length();
    }
    return cells_(next_++);
  }

 private:
  static LeafTraits traits_of(const library::ColumnDescriptor& leaf,
                              const library::FileMetaData& file) {
    const library::LogicalType& type = *leaf.logical_type();
    if (type.is_interval() ||
        (type.is_timestamp() && leaf.physical_type() != library::Type::INT64)) {
      throw std::runtime_error("Weir cannot read the type " + type.ToString());
    }
    LeafTraits traits{.is_uuid = type.is_UUID(), .is_json = type.is_JSON()};
    if (type.is_timestamp()) {
      traits.is_utc = static_cast<const library::TimestampLogicalType&>(type).is_adjusted_to_utc();
    } else if (const auto& notes = file.key_value_metadata()) {
      // INT96 does not say it, but Spark writes UTC.
      traits.is_utc = notes->Contains("org.apache.spark.sql.parquet.row.metadata");
    }
    return traits;
  }

  std::vector<LeafTraits> leaves_;
  std::unique_ptr<library::arrow::FileReader> file_;
  std::unique_ptr<library::arrow::ColumnReader> reader_;
  std::shared_ptr<arrow::ChunkedArray> batch_;
  CellSource cells_;  // of the current chunk
  int chunk_ = 0;
  std::int64_t next_ = 0;
  std::int64_t size_ = 0;
};

// Sends the rows of the file, and knows where it is if a call throws.
class RowSender {
 public:
  explicit RowSender(Channel& channel) : channel_(channel) {}

  Status run() {
    PARQUET_ASSIGN_OR_THROW(const auto file,
                            arrow::io::ReadableFile::Open(kFileDescriptor, &pool_));
    metadata_ = open_file(file, pool_)->metadata();
    send_names();
    WEIR_TRY_ASSIGN(const std::optional<std::string_view> request, channel_.receive());
    for (std::string_view rest = request.value_or(""); !rest.empty();) {
      const Cell wanted = take_cell(rest);
      column_ = names_.size();
      names_.push_back(
          metadata_->schema()->group_node()->field(static_cast<int>(wanted.number))->name());
      columns_.emplace_back(open_file(file, pool_, metadata_), pool_, wanted);
    }
    for (int group = 0; group < metadata_->num_row_groups() && !channel_.is_broken(); ++group) {
      send_group(*metadata_->RowGroup(group));
    }
    return {};
  }

  Error explain(std::string_view problem) const {
    const std::string place =
        column_ < names_.size()
            ? fmt::format("column {} from row {} on", json_string(names_[column_]), row_ + 1)
            : "it as Parquet";
    return {
        Errc::kInvalidRecord,
        fmt::format("cannot read {}: {}; copy the file again if it is damaged or unfinished, or "
                    "else convert it with another tool",
                    place, problem.substr(0, problem.find('\n')))};
  }

 private:
  // The total in the footer is wrong in some files.
  void send_names() {
    Cell rows{Cell::Kind::kNumber};
    for (int group = 0; group < metadata_->num_row_groups(); ++group) {
      rows.number += metadata_->RowGroup(group)->num_rows();
    }
    std::string row;
    append_cell(rows, row);
    const library::schema::GroupNode& root = *metadata_->schema()->group_node();
    for (int i = 0; i < root.field_count(); ++i) {
      append_cell(Cell::of_text(Cell::Kind::kBytes, root.field(i)->name()), row);
    }
    channel_.send_row(row);
  }

  void send_group(const library::RowGroupMetaData& group) {
    const std::int64_t row_bytes =
        group.total_byte_size() / std::max<std::int64_t>(group.num_rows(), 1);
    const std::int64_t batch_rows = std::clamp<std::int64_t>(
        kBatchBytes / std::max<std::int64_t>(row_bytes, 1), 1, kBatchRowsMax);
    for (std::int64_t left = group.num_rows(); left > 0 && !channel_.is_broken();
         left -= batch_rows) {
      for (column_ = 0; column_ < columns_.size(); ++column_) {
        columns_[column_].read_batch(std::min(left, batch_rows));
      }
      send_rows(std::min(left, batch_rows));
    }
  }

  void send_rows(std::int64_t count) {
    std::vector<Cell> cells(columns_.size());
    for (const std::int64_t end = row_ + count; row_ < end; ++row_) {
      std::size_t size = 0;
      for (column_ = 0; column_ < cells.size(); ++column_) {
        size += cell_bytes(cells[column_] = columns_[column_].next());
        if (size > kRowBytesMax) {
          throw std::runtime_error("Weir cannot read a row of more than 16 MiB");
        }
      }
      char* out = channel_.send_row(size);
      for (const Cell& cell : cells) {
        out = put_cell(cell, out);
      }
    }
  }

  Channel& channel_;
  arrow::CappedMemoryPool pool_{arrow::system_memory_pool(), kMemoryBytesMax};
  std::shared_ptr<library::FileMetaData> metadata_;
  std::vector<std::string> names_;
  std::vector<ColumnCells> columns_;
  std::size_t column_ = 0;
  std::int64_t row_ = 0;
};

}  // namespace

Status read_file(Channel& channel) {
  RowSender sender(channel);
  try {
    return sender.run();
  } catch (const std::exception& error) {
    return sender.explain(error.what());
  }
}

}  // namespace weir::parquet
