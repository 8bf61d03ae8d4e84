#include "apps/parquet/open_file.h"

#include <parquet/column_reader.h>
#include <utility>

namespace weir::parquet {
namespace {

namespace library = ::parquet;

// Arrow takes a page without values for the end of its column chunk, so these two skip such pages.
class RowGroupContents final : public library::RowGroupReader::Contents {
 public:
  RowGroupContents(std::shared_ptr<library::RowGroupReader> group,
                   library::ReaderProperties properties)
      : group_(std::move(group)), properties_(std::move(properties)) {}

  std::unique_ptr<library::PageReader> GetColumnPageReader(int leaf) override {
    std::unique_ptr<library::PageReader> pages = group_->GetColumnPageReader(leaf);
    pages->set_data_page_filter(
        [](const library::DataPageStats& page) { return page.num_values == 0; });
    return pages;
  }
  const library::RowGroupMetaData* metadata() const override { return group_->metadata(); }
  const library::ReaderProperties* properties() const override { return &properties_; }

 private:
  std::shared_ptr<library::RowGroupReader> group_;
  library::ReaderProperties properties_;
};

class FileContents final : public library::ParquetFileReader::Contents {
 public:
  FileContents(std::unique_ptr<Contents> file, library::ReaderProperties properties)
      : file_(std::move(file)), properties_(std::move(properties)) {}

  std::shared_ptr<library::RowGroupReader> GetRowGroup(int index) override {
    return std::make_shared<library::RowGroupReader>(
        std::make_unique<RowGroupContents>(file_->GetRowGroup(index), properties_));
  }
  void Close() override { file_->Close(); }
  std::shared_ptr<library::FileMetaData> metadata() const override { return file_->metadata(); }
  std::shared_ptr<library::PageIndexReader> GetPageIndexReader() override {
    return file_->GetPageIndexReader();
  }
  library::BloomFilterReader& GetBloomFilterReader() override {
    return file_->GetBloomFilterReader();
  }

 private:
  std::unique_ptr<Contents> file_;
  library::ReaderProperties properties_;
};

}  // namespace

std::unique_ptr<library::ParquetFileReader> open_file(
    std::shared_ptr<arrow::io::RandomAccessFile> file, arrow::MemoryPool& pool,
    std::shared_ptr<library::FileMetaData> metadata) {
  library::ReaderProperties properties(&pool);
  properties.enable_buffered_stream();
  properties.set_page_checksum_verification(true);
  auto reader = std::make_unique<library::ParquetFileReader>();
  reader->Open(std::make_unique<FileContents>(
      FileContents::Open(std::move(file), properties, std::move(metadata)), properties));
  return reader;
}

}  // namespace weir::parquet
