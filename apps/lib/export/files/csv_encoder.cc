#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/files/line_encoder.h"
#include "apps/lib/export/files/member_columns.h"

namespace weir::exporting {
namespace {

class CsvEncoder final : public LineEncoder {
 public:
  CsvEncoder(const std::string& metadata_prefix, const std::vector<std::string>& members)
      : columns_("CSV", metadata_prefix, members) {}

  Status encode(std::span<const ExportRecord> records, std::string& out) override {
    const ExportRecord& record = records.front();
    WEIR_TRY(columns_.bind(records));
    extend_header();
    WEIR_TRY(append_cell(0, record.key.whole, out));
    out += ',';
    append_integer(record.partition.value(), out);
    out += ',';
    append_integer(record.offset.value(), out);
    out += ',';
    if (record.timestamp >= 0) {
      append_iso_time(record.timestamp, out);
    }
    for (std::size_t i = kMetadataColumns.size(); i < named_; ++i) {
      out += ',';
      const ExportMember* const member = columns_.cells()[i];
      WEIR_TRY(member == nullptr ? Status() : append_cell(i, member->value, out));
    }
    out += '\n';
    return {};
  }

  std::string_view header() const override { return header_; }
  std::vector<std::string> members() const override {
    return {columns_.names().begin() + std::ssize(kMetadataColumns), columns_.names().end()};
  }

 private:
  void extend_header() {
    for (; named_ < columns_.names().size(); ++named_) {
      if (!header_.empty()) {
        header_.back() = ',';
      }
      append_csv_text(columns_.names()[named_], header_);
      header_ += '\n';
    }
  }

  Status append_cell(std::size_t column, const ExportValue& value, std::string& out) const {
    if (value.kind == ExportValue::Kind::kNull) {
      return {};
    }
    if (value.text.contains('\0')) {
      return column_error(columns_.names()[column],
                          "CSV cannot hold a NUL character; export as JSON Lines");
    }
    append_csv_text(value.text, out);
    return {};
  }

  MemberColumns columns_;
  std::string header_;
  std::size_t named_ = 0;  // the columns in the header
};

}  // namespace

std::unique_ptr<LineEncoder> make_csv_encoder(const std::string& metadata_prefix,
                                              const std::vector<std::string>& members) {
  return std::make_unique<CsvEncoder>(metadata_prefix, members);
}

}  // namespace weir::exporting
