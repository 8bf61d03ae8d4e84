#include "apps/parquet/column_cells.h"
#include "apps/parquet/jobs.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <arrow/io/file.h>
#include <arrow/memory_pool.h>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace weir::parquet {
namespace {

constexpr std::int64_t kMemoryBytesMax = std::int64_t{1} << 30;
constexpr std::int64_t kBatchRowsMax = 4096;
constexpr std::int64_t kBatchBytes = 8 << 20;

// Sends the rows of the file, and knows where it is if a call throws.
class RowSender {
 public:
  explicit RowSender(Channel& channel) : channel_(channel) {}

  Status run() {
    PARQUET_ASSIGN_OR_THROW(const auto file,
                            arrow::io::ReadableFile::Open(kFileDescriptor, &pool_));
    const ::parquet::FileMetaData& metadata = file_.emplace(file, pool_).metadata();
    send_names(metadata);
    WEIR_TRY_ASSIGN(const std::optional<std::string_view> request, channel_.receive());
    for (std::string_view rest = request.value_or(""); !rest.empty();) {
      const Cell wanted = take_cell(rest);
      column_ = names_.size();
      names_.push_back(
          metadata.schema()->group_node()->field(static_cast<int>(wanted.number))->name());
      columns_.push_back(file_->open(wanted));
    }
    for (int group = 0; group < metadata.num_row_groups() && !channel_.is_broken(); ++group) {
      send_group(*metadata.RowGroup(group));
    }
    for (column_ = 0; column_ < columns_.size() && !channel_.is_broken(); ++column_) {
      columns_[column_].check_end();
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
  void send_names(const ::parquet::FileMetaData& metadata) {
    Cell rows{Cell::Kind::kNumber};
    for (int group = 0; group < metadata.num_row_groups(); ++group) {
      rows.number += metadata.RowGroup(group)->num_rows();
    }
    std::string row;
    append_cell(rows, row);
    const ::parquet::schema::GroupNode& root = *metadata.schema()->group_node();
    for (int i = 0; i < root.field_count(); ++i) {
      append_cell(Cell::of_text(Cell::Kind::kBytes, root.field(i)->name()), row);
    }
    channel_.send_row(row);
  }

  // A dictionary hides the size of the values, so a batch also follows the size of the one before.
  void send_group(const ::parquet::RowGroupMetaData& group) {
    const auto rows_within_limit = [](std::int64_t rows, std::int64_t bytes) {
      return kBatchBytes / (1 + (std::max<std::int64_t>(bytes, 0) / rows));
    };
    for (std::int64_t left = group.num_rows(); left > 0 && !channel_.is_broken();) {
      const std::int64_t rows = std::clamp<std::int64_t>(
          std::min(batch_rows_, rows_within_limit(group.num_rows(), group.total_byte_size())), 1,
          left);
      for (column_ = 0; column_ < columns_.size(); ++column_) {
        columns_[column_].read_batch(rows);
      }
      batch_rows_ = std::min({kBatchRowsMax, 4 * rows, rows_within_limit(rows, send_rows(rows))});
      left -= rows;
    }
  }

  // Returns their bytes.
  std::int64_t send_rows(std::int64_t count) {
    std::size_t bytes = 0;
    for (const std::int64_t end = row_ + count; row_ < end; ++row_) {
      std::size_t size = 0;
      for (column_ = 0; column_ < columns_.size(); ++column_) {
        const Cell cell = columns_[column_].next();
        const std::size_t start = std::exchange(size, size + cell_bytes(cell));
        if (size > cells_.size()) [[unlikely]] {
          make_room(size);
        }
        put_cell(cell, cells_.data() + start);
      }
      channel_.send_row({cells_.data(), size});
      bytes += size;
    }
    return static_cast<std::int64_t>(bytes);
  }

  void make_room(std::size_t size) {
    if (size > kRowBytesMax) {
      throw std::runtime_error("Weir cannot read a row of more than 16 MiB");
    }
    cells_.resize(std::min(2 * size, kRowBytesMax));
  }

  Channel& channel_;
  arrow::CappedMemoryPool pool_{arrow::system_memory_pool(), kMemoryBytesMax};
  std::optional<FileColumns> file_;
  std::vector<std::string> names_;
  std::vector<ColumnCells> columns_;
  std::string cells_;  // of the current row
  std::size_t column_ = 0;
  std::int64_t row_ = 0;
  std::int64_t batch_rows_ = 16;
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
