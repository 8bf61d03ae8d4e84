#include "apps/lib/import/postgres/change_writer.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <utility>

namespace weir::importing {

// The first change of a partition follows descriptions of its root and of itself. If the partition
// is gone before the catalog is compared, nothing else tells that its rows are.
void ChangeWriter::describe(const StreamMessage& relation) {
  relations_[relation.table] = {relation.columns};
  const ImportedTable* const root = tables_.find(std::exchange(last_described_, relation.table));
  if (root != nullptr && root->catalog.is_partitioned && tables_.find(relation.table) == nullptr &&
      !root->catalog.has_partition(relation.table)) {
    root->position->unknown_partitions.push_back(relation.table);
  }
}

void ChangeWriter::forget_encoders() {
  for (auto& [oid, relation] : relations_) {
    relation.encoder.reset();
  }
}

bool ChangeWriter::encode(const StreamMessage& change, const RowEncoder& encoder) {
  using Kind = StreamMessage::Kind;
  const auto encode_key = [&](const SourceRow& row, std::string& key) {
    return row.size() == encoder.column_count() && encoder.append_key(row, key);
  };
  old_key_.clear();
  key_.clear();
  value_.clear();
  if (change.kind != Kind::kInsert && !encode_key(change.old_row, old_key_)) {
    return false;
  }
  if (change.kind == Kind::kDelete) {
    return true;
  }
  if (change.lacks_values || !encode_key(change.row, key_)) {
    return false;
  }
  const bool is_update = key_ == old_key_;
  if (is_update) {
    old_key_.clear();
  }
  encoder.append_event(is_update ? 'u' : 'c', change.row, value_);
  return true;
}

Result<bool> ChangeWriter::write(const StreamMessage& change, Timestamp time, ImportWriter& out) {
  last_described_ = 0;
  const ImportedTable* const table = tables_.find(change.table);
  if (table == nullptr) {
    return false;
  }
  Relation& relation = relations_[change.table];
  if (!relation.encoder) {
    WEIR_TRY_ASSIGN(relation.encoder,
                    RowEncoder::make(relation.columns, table->catalog.key, types_));
  }
  // Stopping would not help, because the slot would send the same change again.
  if (!relation.encoder || !encode(change, *relation.encoder)) {
    if (table->position->copies_from != 0 || !table->position->cursor.empty()) {
      WEIR_WARN(
          "table {} is copied again, because it was changed without REPLICA IDENTITY FULL or with "
          "another primary key",
          json_string(table->catalog.text()));
    }
    table->position->copy_again();
    copier_.restart();
    return true;
  }
  if (!old_key_.empty()) {
    copier_.on_change(change.table, old_key_);
    WEIR_TRY(out.write(table->topic, {ByteView(old_key_), {}, time, {}}));
  }
  if (!key_.empty()) {
    copier_.on_change(change.table, key_);
    WEIR_TRY(out.write(table->topic, {ByteView(key_), ByteView(value_), time, {}}));
  }
  return true;
}

Result<bool> ChangeWriter::truncate(const StreamMessage& message, ImportWriter& out) {
  last_described_ = 0;
  bool is_imported = false;
  for (const std::uint32_t oid : message.tables) {
    if (const ImportedTable* const table = tables_.find(oid)) {
      WEIR_TRY_ASSIGN(table->position->sweep.emplace().ends, out.end_offsets(table->topic));
      copier_.on_truncate(oid);
      is_imported = true;
    }
  }
  return is_imported;
}

}  // namespace weir::importing
