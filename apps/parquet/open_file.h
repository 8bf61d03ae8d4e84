#pragma once

#include <memory>
#include <parquet/file_reader.h>

namespace weir::parquet {

// A reader that holds one page of a column at a time, and verifies checksums. Without `metadata`, it
// reads the footer. Throws Arrow's exceptions.
std::unique_ptr<::parquet::ParquetFileReader> open_file(
    std::shared_ptr<arrow::io::RandomAccessFile> file, arrow::MemoryPool& pool,
    std::shared_ptr<::parquet::FileMetaData> metadata = nullptr);

}  // namespace weir::parquet
