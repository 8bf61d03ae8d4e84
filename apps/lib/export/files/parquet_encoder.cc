#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/files/line_encoder.h"
#include "apps/lib/export/files/member_columns.h"
#include "apps/lib/export/files/parquet_table.h"
#include "apps/lib/input/parquet/converter_process.h"

#include <algorithm>

namespace weir::exporting {
namespace {

std::vector<std::string> member_names_of(const std::vector<std::string>& descriptions) {
  std::vector<std::string> names;
  for (std::size_t i = kMetadataColumns.size(); i < descriptions.size(); ++i) {
    names.push_back(descriptions[i].substr(descriptions[i].find(' ') + 1));
  }
  return names;
}

// Members are usually in the order of their schema.
const SchemaField* field_of_member(const ExportField& field, const ExportMember& member) {
  const auto place = static_cast<std::size_t>(&member - field.members.data());
  if (place < field.schema.size() && field.schema[place].name == member.name) {
    return &field.schema[place];
  }
  const auto found = std::ranges::find(field.schema, member.name, &SchemaField::name);
  return found == field.schema.end() ? nullptr : &*found;
}

class ParquetEncoder final : public LineEncoder {
 public:
  ParquetEncoder(const FileDestinationOptions& options, const std::vector<std::string>& members)
      : layout_text_(options.value_layout),
        columns_("Parquet", options.metadata_prefix, member_names_of(members)) {
    std::string_view layout = layout_text_;
    layout_ = state::take_layout(layout);
    add_new_columns();
  }

  Status restore(const std::vector<std::string>& members) {
    for (std::size_t i = 0; i < members.size(); ++i) {
      WEIR_TRY(table_.restore_column(i, members[i]));
    }
    return {};
  }

  Status encode(std::span<const ExportRecord> records, std::string& out) override {
    const ExportRecord& record = records.front();
    WEIR_TRY(columns_.bind(records.first(1)));
    add_new_columns();
    table_.begin_row();
    WEIR_TRY(set_metadata(record));
    for (std::size_t i = kMetadataColumns.size(); i < table_.size(); ++i) {
      if (const ExportMember* const member = columns_.cells()[i]) {
        const SchemaField* const field = field_of_member(record.value, *member);
        WEIR_TRY(table_.set(i, member->value,
                            field == nullptr
                                ? recorded_[i]
                                : DeclaredType::of(*field, record.value.schema_format)));
      }
    }
    return table_.end_row(out);
  }

  std::vector<std::string> members() const override { return table_.describe(); }

  Status convert(FileSystem& files, const std::string& path) override {
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, files.open(path, OpenMode::kReadWrite));
    WEIR_TRY(table_.write(*file, [&file](std::uint64_t position, ByteView bytes) -> Status {
      WEIR_TRY(position == 0 ? file->truncate(0) : Status());
      return file->write_at(position, bytes);
    }));
    return file->sync();
  }

 private:
  void add_new_columns() {
    while (table_.size() < columns_.names().size()) {
      const std::string& name = columns_.names()[table_.size()];
      recorded_.push_back(DeclaredType::of_member(layout_, name));
      table_.add_column(name);
    }
  }

  Status set_metadata(const ExportRecord& record) {
    using enum parquet::ColumnType::Kind;
    const ExportField& key = record.key;
    const bool is_typed = key.whole.kind != ExportValue::Kind::kObject && key.schema.size() == 1 &&
                          key.schema[0].name == "value";
    WEIR_TRY(
        table_.set(0, key.whole,
                   is_typed ? DeclaredType::of(key.schema[0], key.schema_format) : DeclaredType()));
    const auto set_number = [this](std::size_t column, std::int64_t number,
                                   const DeclaredType& type) {
      const std::string text = std::to_string(number);
      return table_.set(
          column, number < 0 ? ExportValue() : ExportValue{ExportValue::Kind::kNumber, text, text},
          type);
    };
    WEIR_TRY(set_number(1, record.partition.value(), {{kInt64}}));
    WEIR_TRY(set_number(2, record.offset.value(), {{kInt64}}));
    return set_number(3, record.timestamp, {{kTimestamp, 0, 3}, false, 1, 1000});
  }

  const std::string layout_text_;
  state::TypeLayout layout_;
  MemberColumns columns_;
  ParquetTable table_;
  std::vector<DeclaredType> recorded_;  // for each column
};

}  // namespace

Result<std::unique_ptr<LineEncoder>> make_parquet_encoder(const FileDestinationOptions& options,
                                                          const std::vector<std::string>& members) {
  WEIR_TRY(parquet::find_converter().status());
  auto encoder = std::make_unique<ParquetEncoder>(options, members);
  WEIR_TRY(encoder->restore(members));
  return std::unique_ptr<LineEncoder>(std::move(encoder));
}

}  // namespace weir::exporting
