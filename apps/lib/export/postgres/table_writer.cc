#include "apps/lib/export/postgres/table_writer.h"

#include "apps/lib/export/core/cell_text.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {
namespace {

// The server parses one piece while the next is encoded.
constexpr std::size_t kCopyPieceBytes = 32U << 10U;
constexpr std::size_t kCopyRecordsMax = 1U << 20U;

// The server names the staging table, which the user does not know.
Error without_stage_table(const Error& error, const TableName& table) {
  const std::string_view stage = kStagingTable.substr(kStagingTable.find('.') + 1);
  std::string message = error.message();
  for (std::size_t at = 0; (at = message.find(stage, at)) != std::string::npos;
       at += table.table.size()) {
    message.replace(at, stage.size(), table.table);
  }
  return Error(error.code(), std::move(message));
}

}  // namespace

Status TableWriter::begin() {
  has_stage_ = false;
  return refresh_layout();
}

Status TableWriter::refresh_layout() {
  WEIR_TRY_ASSIGN(TableLayout layout, read_layout(connection_, table_));
  if (!mapper_ || mapper_->layout() != layout) {
    mapper_.emplace(options_, std::move(layout));
    has_stage_ = false;
  }
  return is_upsert() && mapper_->layout().exists ? check_upsert_key() : Status();
}

Status TableWriter::check_upsert_key() const {
  for (const auto which : {RowMapper::kPartition, RowMapper::kOffset, RowMapper::kTimestamp}) {
    const std::optional<std::size_t> column = mapper_->column_of(which);
    if (column && std::ranges::count(mapper_->key_columns(), *column) > 0) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the primary key of table {} includes {}, but an upsert needs one "
                               "on the record's key alone; change it and any partitioning, or "
                               "export with --mode append",
                               table_.text(), mapper_->layout().columns[*column].name));
    }
  }
  if (mapper_->key_columns().empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("table {} has no primary key, which an upsert needs; add one, or "
                             "export with --mode append",
                             table_.text()));
  }
  return {};
}

Result<std::size_t> TableWriter::write(std::span<const ExportRecord> records,
                                       std::span<const std::int32_t> earlier_partition_counts) {
  for (;;) {
    WEIR_TRY(connection_.execute("SAVEPOINT weir_copy"));
    has_changed_tables_ = false;
    has_added_columns_ = false;
    rows_ = {};
    rows_.earlier_partition_counts = earlier_partition_counts;
    const Status loaded = load(records.first(std::min(records.size(), records_max_)));
    if (loaded.ok()) {
      WEIR_TRY(connection_.execute("RELEASE weir_copy"));
      WEIR_TRY(is_staged() ? clear_stage() : Status());
      records_max_ = std::min(records_max_, kCopyRecordsMax) * 2;
      return rows_.count;
    }
    if (loaded.error().code() != Errc::kInvalidRecord) {
      return without_stage_table(loaded.error(), table_);
    }
    WEIR_TRY(connection_.execute("ROLLBACK TO weir_copy; RELEASE weir_copy"));
    if (has_changed_tables_) {
      has_stage_ = false;
      WEIR_TRY(refresh_layout());
    }
    if (rows_.count <= 1) {
      if (rows_.count == 1 && rows_.tombstones == 0) {
        WEIR_TRY(check_defaults(loaded.error()));
      }
      return without_stage_table(loaded.error(), table_);
    }
    records_max_ = rows_.count / 2;
  }
}

// A computed default that fails, or repeats a value, would do so for every record. An example is a
// sequence that has outgrown its column, or that is behind the table's rows.
Status TableWriter::check_defaults(const Error& rejection) {
  const std::vector<Column>& all = mapper_->layout().columns;
  for (const auto& [index, is_copied] : defaults_) {
    // The layout has shrunk if the record's new columns were rolled back.
    if (is_copied || index >= all.size() || !all[index].has_computed_default ||
        all[index].is_generated) {
      continue;
    }
    const Column& column = all[index];
    const auto is_repeated = [&rejection](const std::string& name) {
      return rejection.message().find(fmt::format("(Key ({})=(", name)) != std::string::npos;
    };
    Status usable;
    if (is_repeated(column.name) || is_repeated(quote_identifier(column.name))) {
      usable = rejection;
    } else if (!column.default_sql.empty()) {
      usable = connection_.execute(fmt::format("SELECT ({})::{}", column.default_sql, column.type));
    }
    if (!usable.ok()) {
      const Errc code = usable.error().code();
      return Error(code == Errc::kInvalidRecord ? Errc::kInvalidConfig : code,
                   fmt::format("the default of column {} in table {} fails: {}; correct the "
                               "column or its sequence, and run the export again",
                               column.name, table_.text(), usable.error().message()));
    }
  }
  return {};
}

Result<bool> TableWriter::bind(const ExportRecord& record) {
  if (!is_upsert()) {
    return mapper_->bind(record, record.key);
  }
  return key_schema_.is_first(record) ? Result<bool>(false)
                                      : mapper_->bind(record, key_schema_.spell(record));
}

// Stops before a record that does not fit or needs another statement. That one comes first in the
// next call.
Status TableWriter::load(std::span<const ExportRecord> records) {
  const ExportRecord& first = records.front();
  WEIR_TRY(extend_table(first));
  if (is_upsert() && key_schema_.is_first(first)) {
    WEIR_TRY(key_schema_.adopt(first, connection_, table_, *mapper_));
  }
  WEIR_TRY_ASSIGN(const bool is_bound, bind(first));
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
  while (rows_.count < records.size() && try_append(records[rows_.count])) {
    rows_.has_several_partitions |= records[rows_.count - 1].partition != first.partition;
    if (buffer_.size() >= kCopyPieceBytes) {
      WEIR_TRY(connection_.copy(buffer_));
      buffer_.clear();
    }
  }
  return finish_copy();
}

Status TableWriter::finish_copy() {
  WEIR_TRY(connection_.copy(buffer_));
  WEIR_TRY_ASSIGN(const Rows copied, connection_.end_copy());
  std::int64_t discarded = static_cast<std::int64_t>(rows_.count) - copied.affected();
  if (is_upsert()) {
    WEIR_TRY_ASSIGN(discarded, upsert_staged(connection_, table_, *mapper_, rows_));
  } else if (is_staged()) {
    WEIR_TRY_ASSIGN(discarded, append_staged(connection_, table_, mapper_->layout(), rows_));
  }
  if (discarded > 0 && !options_.allow_discards) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("a trigger or a policy of table {} discarded {} of {} records, so none "
                    "of them is committed; correct it, or use --allow-discards",
                    table_.text(), discarded, rows_.count));
  }
  return {};
}

// TRUNCATE costs as much as deleting some 1,000 rows, but deleted rows are scanned until the commit.
// Under a savepoint, it would keep each old file until then.
Status TableWriter::clear_stage() {
  dead_staged_rows_ += rows_.count;
  if (dead_staged_rows_ <= 1000) {
    return connection_.execute(fmt::format("DELETE FROM {}", kStagingTable));
  }
  dead_staged_rows_ = 0;
  return connection_.execute(fmt::format("TRUNCATE {}", kStagingTable));
}

Status TableWriter::extend_table(const ExportRecord& record) {
  WEIR_TRY_ASSIGN(const std::vector<NewColumn> missing, mapper_->missing_columns(record));
  if (missing.empty()) {
    return {};
  }
  has_changed_tables_ = true;
  has_added_columns_ = mapper_->layout().exists;
  WEIR_TRY(mapper_->layout().exists ? add_columns(connection_, table_, missing)
                                    : create_table(connection_, table_, missing));
  return refresh_layout();
}

// COPY applies a default only to a column that it does not list.
void TableWriter::choose_columns() {
  defaults_.clear();
  const std::vector<Column>& all = mapper_->layout().columns;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool is_copied = !all[i].has_default || mapper_->cells()[i].value != nullptr;
    if (is_copied) {
      rows_.columns.push_back(i);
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
  const std::string columns = column_list(mapper_->layout(), rows_.columns);
  if (columns.empty()) {
    return Error(Errc::kInvalidRecord, "the record has a value for none of the table's columns");
  }
  if (!is_staged()) {
    return connection_.execute(fmt::format("COPY {} ({}) FROM STDIN", table_.sql(), columns));
  }
  if (!has_stage_) {
    has_changed_tables_ = true;
    WEIR_TRY(create_staging_table(connection_, table_, mapper_->layout()));
    has_stage_ = true;
    dead_staged_rows_ = 0;
  }
  return connection_.execute(fmt::format("COPY {} ({}, {}, {}) FROM STDIN", kStagingTable, columns,
                                         quote_identifier(kRowNumberColumn),
                                         quote_identifier(kTombstoneColumn)));
}

Status TableWriter::append_row(const ExportRecord& record) {
  const Rounding rounding = options_.allow_rounding ? Rounding::kAllow : Rounding::kReject;
  const std::vector<Column>& all = mapper_->layout().columns;
  const std::vector<Cell>& cells = mapper_->cells();
  for (const std::size_t column : rows_.columns) {
    WEIR_TRY(append_copy_cell(all[column], cells[column], rounding, buffer_));
    buffer_ += '\t';
  }
  if (is_staged()) {
    append_integer(static_cast<std::int64_t>(rows_.count), buffer_);
    buffer_ += record.is_tombstone ? "\tt\n" : "\tf\n";
  } else if (!rows_.columns.empty()) {
    buffer_.back() = '\n';
  }
  ++rows_.count;
  rows_.tombstones += is_upsert() && record.is_tombstone ? 1U : 0U;
  return {};
}

bool TableWriter::try_append(const ExportRecord& record) {
  const Result<bool> is_bound = bind(record);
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
