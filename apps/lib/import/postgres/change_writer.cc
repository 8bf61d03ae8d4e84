#include "apps/lib/import/postgres/change_writer.h"

#include "apps/lib/import/postgres/repair_plan.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::importing {
namespace {

using ChangeKind = StreamMessage::Kind;

constexpr std::uint32_t kMarkOfNoCatalog = 0;

void check_mark(const ImportedTable& table, std::uint32_t mark) {
  if (!table.catalog.marks.contains(mark)) {
    table.position->unknown_marks.insert(mark);
  }
}

void check_labels(const ImportedTable& table, const std::vector<SourceColumn>& columns,
                  const RowEncoder& encoder, const SourceRow& row) {
  for (const std::size_t column : encoder.enum_columns()) {
    if (row[column]) {
      check_mark(table, label_mark(columns[column].type, *row[column]));
    }
  }
}

// Under an identity that lacks a column of the key, an update does not show that the key has
// changed. Under none at all, the server refuses updates.
void check_identity(const ImportedTable& table, const std::vector<std::string>& identity) {
  const auto is_covered = [&identity](const std::string& name) {
    return std::ranges::find(identity, name) != identity.end();
  };
  if (!identity.empty() && !std::ranges::all_of(table.catalog.key.names, is_covered)) {
    check_mark(table, kMarkOfNoCatalog);
  }
}

}  // namespace

// The first change of a partition follows descriptions of its root and of itself. If the partition
// is gone before the catalog is compared, nothing else tells that its rows are.
void ChangeWriter::describe(const StreamMessage& relation) {
  relations_[relation.table] = {relation.columns};
  const ImportedTable* const root = tables_.find(std::exchange(last_described_, relation.table));
  if (const ImportedTable* const table = tables_.find(relation.table)) {
    if (!table->catalog.is_partitioned) {
      check_identity(*table, relation.identity);
    }
  } else if (root != nullptr && root->catalog.is_partitioned && root->catalog.has_key()) {
    check_identity(*root, relation.identity);
    if (!root->catalog.has_partition(relation.table)) {
      root->position->unknown_partitions.insert(relation.table);
    }
  }
}

void ChangeWriter::forget_encoders() {
  for (auto& [oid, relation] : relations_) {
    relation.encoder.reset();
  }
}

// The stream ignores privileges. A column that the catalog does not show as granted stays hidden.
Status ChangeWriter::make_encoder(const ImportedTable& table, Relation& relation) {
  const std::vector<SourceColumn>& known = table.catalog.columns;
  for (std::size_t i = 0; i < relation.columns.size(); ++i) {
    SourceColumn& column = relation.columns[i];
    const auto found = std::ranges::find(known, column.name, &SourceColumn::name);
    // In another place, it may be another column that had this name.
    const bool is_same =
        found != known.end() && (std::cmp_equal(found - known.begin(), i) ||
                                 std::ranges::count(table.catalog.key.names, column.name) > 0);
    column.is_hidden = is_same ? found->is_hidden : table.catalog.is_restricted;
    check_mark(table, column_mark(i, column));
  }
  WEIR_TRY_ASSIGN(relation.encoder, RowEncoder::make(relation.columns, table.catalog.key.names,
                                                     table.position->form.key_text, types_));
  return {};
}

// Under the default identity, an update has an old row only if its key has changed.
bool ChangeWriter::encode_keys(const StreamMessage& change, const RowEncoder& encoder) {
  const auto encode_key = [&](const SourceRow& row, std::string& key) {
    return row.size() == encoder.column_count() && encoder.append_key(row, key) &&
           (!validates_text_ || is_utf8(key));
  };
  old_key_.clear();
  key_.clear();
  if (change.kind != ChangeKind::kDelete && !encode_key(change.row, key_)) {
    return false;
  }
  if (change.kind == ChangeKind::kUpdate && change.old_row.empty()) {
    old_key_ = key_;
    return true;
  }
  return change.kind == ChangeKind::kInsert || encode_key(change.old_row, old_key_);
}

bool ChangeWriter::encode_value(char operation, const StreamMessage& change,
                                const RowEncoder& encoder) {
  if (change.lacks_values || change.row.size() != encoder.column_count()) {
    return false;
  }
  value_.clear();
  encoder.append_event(operation, change.row, value_);
  return !validates_text_ || is_utf8(value_);
}

void ChangeWriter::read_later(const ImportedTable& table, const RowEncoder& encoder,
                              const StreamMessage& change) {
  std::vector<std::string> values;
  for (const std::size_t column : encoder.key_columns()) {
    values.emplace_back(*change.row[column]);
  }
  const std::string key = key_literal(values);
  copier_.on_lacking(change.table, key);
  if (!tables_.add_lacking(table, key)) {
    copier_.restart();
  }
  if (change.lacks_values) {
    problems_.set(
        SourceProblems::Kind::kLacksValues, table.topic,
        fmt::format(
            "updates of table {} omit its large values, so their rows are read from the table, "
            "which delays results; {}",
            table.catalog.text(),
            table.catalog.refuses_full_identity
                ? "give the publication a column list without the large columns"
                : fmt::format("run{}: ALTER TABLE {} REPLICA IDENTITY FULL;",
                              table.catalog.is_partitioned ? ", also for each partition" : "",
                              table.catalog.sql())));
  }
}

// Stopping at a change would not help, because the slot would send it again.
Status ChangeWriter::write_row(const ImportedTable& table, const Relation& relation,
                               const StreamMessage& change, Timestamp time, ImportWriter& out) {
  if (!relation.encoder || !encode_keys(change, *relation.encoder)) {
    plan_new_copy(table.catalog, *table.position, "an event has no valid primary key");
    copier_.restart();
    return {};
  }
  const bool is_update = key_ == old_key_;
  if (!is_update && !old_key_.empty()) {
    copier_.on_change(change.table, old_key_);
    WEIR_TRY(out.write(table.topic, {ByteView(old_key_), {}, time, {}}));
  }
  if (key_.empty()) {
    return {};
  }
  check_labels(table, relation.columns, *relation.encoder, change.row);
  if (encode_value(is_update ? 'u' : 'c', change, *relation.encoder)) {
    copier_.on_change(change.table, key_);
    Status written = out.write(table.topic, {ByteView(key_), ByteView(value_), time, {}});
    if (written.ok() || written.error().code() != Errc::kRecordTooLarge) {
      return written;
    }
  }
  read_later(table, *relation.encoder, change);
  return {};
}

bool ChangeWriter::is_in_copy(const TablePosition& position) const {
  return position.copy || (position.copied && commit_ < position.copied->end &&
                           position.copied->snapshot.sees(xid_));
}

Status ChangeWriter::write_insert(const ImportedTable& table, const Relation& relation,
                                  const StreamMessage& change, Timestamp time, ImportWriter& out) {
  if (change.kind != ChangeKind::kInsert) {
    tables_.note_other_change(table);
    return {};
  }
  if (!encode_value('c', change, *relation.encoder)) {
    tables_.note_gap(table);
    return {};
  }
  check_labels(table, relation.columns, *relation.encoder, change.row);
  return out.write(table.topic, {{}, ByteView(value_), time, {}});
}

// The stream describes a table again after each DDL. Until it has reached a copy that was planned
// for such a change, its events may have hidden values. That copy replaces them.
Result<bool> ChangeWriter::may_show_hidden(const ImportedTable& table, Relation& relation) {
  TablePosition& position = *table.position;
  if (!std::exchange(relation.is_compared, true)) {
    WEIR_TRY_ASSIGN(const bool is_visible, copier_.await_streamed());
    // DDL that is streamed and not yet visible still has its lock.
    WEIR_TRY_ASSIGN(const bool is_unseen, is_visible ? false : tables_.is_locked(table));
    WEIR_TRY_ASSIGN(const bool is_same, is_unseen ? false : tables_.has_same_columns(table));
    if (!is_same && table.catalog.has_key()) {
      plan_new_copy(table.catalog, position, "its columns may have changed");
      check_mark(table, kMarkOfNoCatalog);  // the catalog is read before the stream arrives
      copier_.restart();
    } else if (!is_same) {
      tables_.note_gap(table);
    }
  }
  if (!table.catalog.has_key()) {
    return position.has_gap;
  }
  if (!position.is_before_copy() || copier_.has_stream_arrived()) {
    return false;
  }
  position.copy_again();  // with a sweep, for the deletions that are skipped
  return true;
}

Result<bool> ChangeWriter::write(const StreamMessage& change, Timestamp time, ImportWriter& out) {
  last_described_ = 0;
  const ImportedTable* const table = tables_.find(change.table);
  if (table == nullptr || (!table->catalog.has_key() && is_in_copy(*table->position))) {
    return false;
  }
  Relation& relation = relations_[change.table];
  WEIR_TRY_ASSIGN(const bool is_skipped,
                  table->catalog.is_restricted ? may_show_hidden(*table, relation) : false);
  if (is_skipped) {
    return true;
  }
  WEIR_TRY(relation.encoder ? Status() : make_encoder(*table, relation));
  WEIR_TRY(table->catalog.has_key() ? write_row(*table, relation, change, time, out)
                                    : write_insert(*table, relation, change, time, out));
  return true;
}

Result<bool> ChangeWriter::truncate(const StreamMessage& message, ImportWriter& out) {
  last_described_ = 0;
  bool is_imported = false;
  for (const std::uint32_t oid : message.tables) {
    const ImportedTable* const table = tables_.find(oid);
    if (table != nullptr && table->catalog.has_key()) {
      WEIR_TRY_ASSIGN(table->position->sweep.emplace().ends, out.end_offsets(table->topic));
      copier_.on_truncate(oid);
      is_imported = true;
    } else if (table != nullptr && !is_in_copy(*table->position)) {
      WEIR_INFO("table {} was truncated; it has no key, so topic {} keeps its inserts",
                table->catalog.text(), table->topic);
    }
  }
  return is_imported;
}

}  // namespace weir::importing
