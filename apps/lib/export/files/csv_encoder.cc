#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/core/column_index.h"
#include "apps/lib/export/files/line_encoder.h"

#include <fmt/format.h>

#include <set>

namespace weir::exporting {
namespace {

// A record that would exceed one of these does not fit.
constexpr std::size_t kCsvColumnsMax = 1000;
constexpr std::size_t kCsvNameBytesMax = 1024;

class CsvEncoder final : public LineEncoder {
 public:
  CsvEncoder(const std::string& metadata_prefix, const std::vector<std::string>& members) {
    for (const std::string_view name : kMetadataColumns) {
      add_column(metadata_prefix + std::string(name));
    }
    for (const std::string& name : members) {
      add_column(name);
    }
  }

  Status encode(std::span<const ExportRecord> records, std::string& out) override {
    const ExportRecord& record = records.front();
    if (!bind(record)) {
      WEIR_TRY(add_columns(record));
      // Adding the columns of the following records now saves a new file for each.
      for (const ExportRecord& later : records.subspan(1)) {
        if (!bind(later)) {
          add_columns(later).ignore("the record is rejected when its turn comes");
        }
      }
      const bool is_bound = bind(record);
      WEIR_ASSERT(is_bound);
    }
    WEIR_TRY(append_cell(0, &record.key.whole, out));
    out += ',';
    append_integer(record.partition.value(), out);
    out += ',';
    append_integer(record.offset.value(), out);
    out += ',';
    if (record.timestamp >= 0) {
      append_iso_time(record.timestamp, out);
    }
    for (std::size_t i = kMetadataColumns.size(); i < cells_.size(); ++i) {
      out += ',';
      WEIR_TRY(append_cell(i, cells_[i], out));
    }
    out += '\n';
    return {};
  }

  std::string_view header() const override { return header_; }
  std::vector<std::string> members() const override {
    return {names_.begin() + std::ssize(kMetadataColumns), names_.end()};
  }

 private:
  // False unless each member has a column of its own.
  bool bind(const ExportRecord& record) {
    cells_.assign(names_.size(), nullptr);
    std::size_t place = 0;
    for (const ExportMember& member : record.value.members) {
      const std::size_t column = index_.find(place++, member.name).value_or(0);
      if (column < kMetadataColumns.size() || cells_[column] != nullptr) {
        return false;
      }
      cells_[column] = &member.value;
    }
    return true;
  }

  // Adds all or none.
  Status add_columns(const ExportRecord& record) {
    std::set<std::string_view> seen;
    std::vector<std::string_view> added;
    for (const ExportMember& member : record.value.members) {
      const std::optional<std::size_t> column = index_.find(seen.size(), member.name);
      if (!seen.insert(member.name).second) {
        return column_error(member.name, "the value has two members of this name");
      }
      if (column && *column < kMetadataColumns.size()) {
        return metadata_name_error(member.name);
      }
      if (!column) {
        added.push_back(member.name);
      }
      if (names_.size() + added.size() > kCsvColumnsMax || member.name.size() > kCsvNameBytesMax ||
          member.name.find('\0') != std::string_view::npos) {
        return column_error(member.name,
                            fmt::format("a CSV file has at most {} columns, whose names have at "
                                        "most {} bytes and no NUL; export as JSON Lines",
                                        kCsvColumnsMax, kCsvNameBytesMax));
      }
    }
    for (const std::string_view name : added) {
      add_column(name);
    }
    return {};
  }

  void add_column(std::string_view name) {
    if (!header_.empty()) {
      header_.back() = ',';
    }
    append_csv_text(name, header_);
    header_ += '\n';
    index_.add(name, names_.size());
    names_.emplace_back(name);
  }

  Status append_cell(std::size_t column, const ExportValue* value, std::string& out) const {
    if (value == nullptr || value->kind == ExportValue::Kind::kNull) {
      return {};
    }
    if (value->text.find('\0') != std::string_view::npos) {
      return column_error(names_[column], "CSV cannot hold a NUL character; export as JSON Lines");
    }
    append_csv_text(value->text, out);
    return {};
  }

  std::vector<std::string> names_;
  ColumnIndex index_;
  std::string header_;
  std::vector<const ExportValue*> cells_;
};

}  // namespace

std::unique_ptr<LineEncoder> make_csv_encoder(const std::string& metadata_prefix,
                                              const std::vector<std::string>& members) {
  return std::make_unique<CsvEncoder>(metadata_prefix, members);
}

}  // namespace weir::exporting
