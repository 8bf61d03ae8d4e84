#pragma once

#include "apps/parquet/array_cells.h"

#include <array>
#include <cstdint>
#include <memory>
#include <parquet/arrow/reader.h>
#include <utility>
#include <vector>

// The functions of both classes throw std::runtime_error and Arrow's exceptions.

namespace weir::parquet {

// Reads the values of one top-level column, across its row groups.
class ColumnCells {
 public:
  ColumnCells(std::unique_ptr<::parquet::arrow::ColumnReader> reader,
              std::vector<LeafTraits> leaves)
      : reader_(std::move(reader)), leaves_(std::move(leaves)) {}

  // Requires: the file has that many further rows.
  void read_batch(std::int64_t rows);
  // Call it after the last row. A surplus value would have shifted all that follow it.
  void check_end();
  // Requires: the batch has another value. Its text is valid until the next call.
  Cell next() {
    if (next_ == size_) [[unlikely]] {
      begin_chunk();
    }
    return cells_(next_++);
  }

 private:
  std::int64_t read_up_to(std::int64_t rows);
  void begin_chunk();

  std::unique_ptr<::parquet::arrow::ColumnReader> reader_;
  std::vector<LeafTraits> leaves_;
  std::shared_ptr<arrow::ChunkedArray> batch_;
  CellSource cells_;  // of the current chunk
  int chunk_ = 0;
  std::int64_t next_ = 0;
  std::int64_t size_ = 0;
};

// Opens the columns of one file, and outlives them.
class FileColumns {
 public:
  FileColumns(std::shared_ptr<arrow::io::RandomAccessFile> file, arrow::MemoryPool& pool);

  const ::parquet::FileMetaData& metadata() const { return *metadata_; }
  // `wanted` is a cell of the request that read_file() describes.
  ColumnCells open(const Cell& wanted);

 private:
  ::parquet::arrow::FileReader& reader_with(arrow::TimeUnit::type int96_unit);

  std::shared_ptr<arrow::io::RandomAccessFile> file_;
  arrow::MemoryPool& pool_;
  std::shared_ptr<::parquet::FileMetaData> metadata_;
  std::array<std::unique_ptr<::parquet::arrow::FileReader>, 4> readers_;  // by that unit
};

}  // namespace weir::parquet
