#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/export/files/parquet_table.h"
#include "apps/lib/main/table_format.h"

#include <vector>

namespace weir::main_program {
namespace {

class ParquetFormat final : public TableFormat {
 public:
  void add_column(const std::string& name, const exporting::DeclaredType& type) override {
    table_.add_column(name);
    types_.push_back(type);
    table_.set(types_.size() - 1, {}, type).ignore("null fits, and gives the column its type");
  }
  void begin_row() override { table_.begin_row(); }
  Status set(std::size_t column, const ExportValue& value) override {
    return table_.set(column, value, types_[column]);
  }

  Status end_row() override {
    constexpr std::size_t kBufferBytes = 1U << 20U;
    WEIR_TRY(table_.end_row(rows_));
    return rows_.size() >= kBufferBytes ? spill() : Status();
  }

  Status print(cli::Output& out) override {
    WEIR_TRY(spill());
    return table_.write(*file_, [&out](std::uint64_t /*position*/, ByteView bytes) {
      out.write(bytes);
      return Status();
    });
  }

 private:
  Status spill() {
    if (file_ == nullptr) {
      WEIR_TRY_ASSIGN(file_, cli::open_unlinked_file());
    }
    WEIR_TRY(file_->write_at(spilled_, rows_));
    spilled_ += rows_.size();
    rows_.clear();
    return {};
  }

  exporting::ParquetTable table_;
  std::vector<exporting::DeclaredType> types_;
  std::string rows_;
  std::shared_ptr<File> file_;  // as FileSystem returns it
  std::uint64_t spilled_ = 0;
};

}  // namespace

std::unique_ptr<TableFormat> make_parquet_format() {
  return std::make_unique<ParquetFormat>();
}

}  // namespace weir::main_program
