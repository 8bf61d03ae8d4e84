#include "apps/lib/export/postgres/table_writer.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/postgres/upsert_statement.h"

#include <fmt/core.h>

#include <algorithm>

namespace weir::exporting {
namespace {

// The server parses one piece while the next is encoded.
constexpr std::size_t kCopyPieceBytes = 32U << 10U;
constexpr std::size_t kCopyRecordsMax = 1U << 20U;

// The server names the temporary table into which an upsert copies.
Error without_stage_table(const Error& error, const TableName& table) {
  const std::string_view stage = kStageTable.substr(kStageTable.find('.') + 1);
  std::string message = error.message();
  for (std::size_t at = 0; (at = message.find(stage, at)) != std::string::npos;
       at += table.table.size()) {
    message.replace(at, stage.size(), table.table);
  }
  return Error(error.code(), std::move(message));
}

}  // namespace

Status TableWriter::refresh_layout() {
  WEIR_TRY_ASSIGN(TableLayout layout, read_layout(connection_, table_));
  if (!mapper_ || mapper_->layout() != layout) {
    mapper_.emplace(options_, std::move(layout));
    has_stage_ = false;
  }
  if (is_upsert() && mapper_->layout().exists && mapper_->key_columns().empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("table {} has no primary key, which an upsert needs; add one, or "
                             "export with --mode append",
                             table_.text()));
  }
  return {};
}

Result<std::size_t> TableWriter::write(std::span<const ExportRecord> records) {
  for (;;) {
    WEIR_TRY(connection_.execute("SAVEPOINT weir_copy"));
    has_changed_tables_ = false;
    rows_ = 0;
    const Status loaded = load(records.first(std::min(records.size(), records_max_)));
    if (loaded.ok()) {
      WEIR_TRY(connection_.execute("RELEASE weir_copy"));
      records_max_ = std::min(records_max_, kCopyRecordsMax) * 2;
      return rows_;
    }
    if (loaded.error().code() != Errc::kInvalidRecord) {
      return without_stage_table(loaded.error(), table_);
    }
    WEIR_TRY(connection_.execute("ROLLBACK TO weir_copy; RELEASE weir_copy"));
    if (has_changed_tables_) {
      has_stage_ = false;
      WEIR_TRY(refresh_layout());
    }
    if (rows_ <= 1) {
      return without_stage_table(loaded.error(), table_);
    }
    records_max_ = rows_ / 2;
  }
}

// Stops before a record that does not fit or needs another statement. That one comes first in the
// next call.
Status TableWriter::load(std::span<const ExportRecord> records) {
  const ExportRecord& first = records.front();
  WEIR_TRY(extend_table(first));
  WEIR_TRY_ASSIGN(const bool is_bound, mapper_->bind(first));
  if (!is_bound) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("table {} lacks a column that was just added; use a database whose "
                             "encoding is UTF8",
                             table_.text()));
  }
  choose_columns();
  buffer_.clear();
  WEIR_TRY(append_row(first));
  WEIR_TRY(start_copy());
  while (rows_ < records.size() && try_append(records[rows_])) {
    if (buffer_.size() >= kCopyPieceBytes) {
      WEIR_TRY(connection_.copy(buffer_));
      buffer_.clear();
    }
  }
  WEIR_TRY(connection_.copy(buffer_));
  WEIR_TRY(connection_.end_copy());
  return is_upsert() ? connection_.execute(upsert_statement(table_, *mapper_, columns_)) : Status();
}

Status TableWriter::extend_table(const ExportRecord& record) {
  WEIR_TRY_ASSIGN(const std::vector<NewColumn> missing, mapper_->missing_columns(record));
  if (missing.empty()) {
    return {};
  }
  has_changed_tables_ = true;
  WEIR_TRY(mapper_->layout().exists ? add_columns(connection_, table_, missing)
                                    : create_table(connection_, table_, missing));
  return refresh_layout();
}

// COPY applies a default only to a column that it does not list.
void TableWriter::choose_columns() {
  columns_.clear();
  defaults_.clear();
  const std::vector<Column>& all = mapper_->layout().columns;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool is_copied = !all[i].has_default || mapper_->cells()[i].value != nullptr;
    if (is_copied) {
      columns_.push_back(i);
    }
    if (all[i].has_default) {
      defaults_.emplace_back(i, is_copied);
    }
  }
}

bool TableWriter::has_same_columns(const ExportRecord& record) const {
  const bool is_delete = is_upsert() && record.is_tombstone;
  return is_delete || std::ranges::all_of(defaults_, [this](const auto& entry) {
           return (mapper_->cells()[entry.first].value != nullptr) == entry.second;
         });
}

Status TableWriter::start_copy() {
  const std::string columns = column_list(mapper_->layout(), columns_);
  if (columns.empty()) {
    return Error(Errc::kInvalidRecord, "the record has a value for none of the table's columns");
  }
  if (!is_upsert()) {
    return connection_.execute(fmt::format("COPY {} ({}) FROM STDIN", table_.sql(), columns));
  }
  if (!has_stage_) {
    has_changed_tables_ = true;
    WEIR_TRY(connection_.execute(stage_statement(table_, mapper_->layout())));
    has_stage_ = true;
  }
  return connection_.execute(fmt::format("COPY {} ({}, {}, {}) FROM STDIN", kStageTable, columns,
                                         quote_identifier(kRowNumberColumn),
                                         quote_identifier(kTombstoneColumn)));
}

Status TableWriter::append_row(const ExportRecord& record) {
  const Rounding rounding = options_.allow_rounding ? Rounding::kAllow : Rounding::kReject;
  const std::vector<Column>& all = mapper_->layout().columns;
  const std::vector<Cell>& cells = mapper_->cells();
  for (const std::size_t column : columns_) {
    WEIR_TRY(append_copy_cell(all[column], cells[column], rounding, buffer_));
    buffer_ += '\t';
  }
  if (is_upsert()) {
    append_integer(static_cast<std::int64_t>(rows_), buffer_);
    buffer_ += record.is_tombstone ? "\tt\n" : "\tf\n";
  } else if (!columns_.empty()) {
    buffer_.back() = '\n';
  }
  ++rows_;
  return {};
}

bool TableWriter::try_append(const ExportRecord& record) {
  const Result<bool> is_bound = mapper_->bind(record);
  if (!is_bound.ok() || !*is_bound || !has_same_columns(record)) {
    return false;
  }
  const std::size_t size = buffer_.size();
  if (!append_row(record).ok()) {
    buffer_.resize(size);
    return false;
  }
  return true;
}

}  // namespace weir::exporting
