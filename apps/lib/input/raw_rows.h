#pragma once

#include "apps/lib/input/csv_reader.h"
#include "apps/lib/input/text_buffer.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::cli {

// Consecutive rows of a file, as they are written there.
class RawRows {
 public:
  enum class Kind { kLine, kLongLine, kRecord };
  struct Row {
    std::uint64_t line = 0;
    std::size_t begin = 0;  // of its text, or the index of its record
    std::uint32_t size = 0;
    Kind kind = Kind::kLine;
  };

  // Each row counts `object_bytes` more than its own.
  explicit RawRows(std::size_t bytes_max, std::size_t object_bytes = 0)
      : bytes_max_(bytes_max), row_bytes_(kBytesPerRow + object_bytes) {}

  void clear() {
    rows_.clear();
    text_.clear();
    records_.clear();
    bytes_ = 0;
  }
  void add(std::uint64_t line, std::string_view text, Kind kind = Kind::kLine) {
    rows_.emplace_back() = {line, text_.view().size(), static_cast<std::uint32_t>(text.size()),
                            kind};
    text_.append(text);
    bytes_ += text.size() + row_bytes_;
  }
  void add(CsvRecord record) {
    bytes_ += sizeof(record) + row_bytes_;
    for (const std::string& field : record.fields) {
      bytes_ += sizeof(std::string) + field.size();
    }
    rows_.push_back({record.line, records_.size(), 0, Kind::kRecord});
    records_.push_back(std::move(record));
  }
  bool is_full() const { return bytes_ >= bytes_max_; }

  const std::vector<Row>& rows() const { return rows_; }
  std::string_view text(const Row& row) const {
    return {text_.view().data() + row.begin, row.size};
  }
  const CsvRecord& record(const Row& row) const { return records_[row.begin]; }

 private:
  static constexpr std::size_t kBytesPerRow = 64;  // also for what it is decoded to

  std::size_t bytes_max_;
  std::size_t row_bytes_;
  std::size_t bytes_ = 0;
  std::vector<Row> rows_;
  TextBuffer text_;
  std::vector<CsvRecord> records_;
};

}  // namespace weir::cli
