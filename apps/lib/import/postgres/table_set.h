#pragma once

#include "apps/lib/import/postgres/problems.h"
#include "apps/lib/import/postgres/repair_plan.h"
#include "apps/lib/import/postgres/source_position.h"

#include <weir/import/source.h>

#include <map>
#include <set>
#include <string>

namespace weir::importing {

// A published table with its topic.
struct ImportedTable {
  std::string topic;
  PublishedTable catalog;
  TablePosition* position = nullptr;
};

// The tables of one attempt. It compares the catalog with the position, because DDL changes rows
// without an event. A table that cannot be imported is left out, and becomes a problem.
//
// Threading: confined to the import's thread. It borrows its arguments.
class TableSet {
 public:
  TableSet(std::string import_name, Connection& sql, Catalog& catalog, SourcePosition& position,
           SourceProblems& problems)
      : import_name_(std::move(import_name)),
        sql_(sql),
        catalog_(catalog),
        position_(position),
        problems_(problems) {
    encoder_.update_all(position);
  }

  struct Update {
    bool has_changed = false;  // the position
    bool has_new_catalog = false;
    bool has_new_copy = false;
  };
  // Opens the topics, and plans the copies. It invalidates what find() has returned.
  // Errors: kInvalidConfig if a table is refused before the slot exists; those of the writer.
  Result<Update> update(ImportWriter& out);
  // Whether the catalog is as at the last update().
  Result<bool> is_current();
  // Reports that a topic without keys may lack inserts.
  void note_gap(const ImportedTable& table);
  // Reports that a table without a key has changed otherwise than by inserts.
  void note_other_change(const ImportedTable& table);

  // Notes that this row must be read. Returns false if the position then had too many such keys, so
  // that a table is copied instead.
  bool add_lacking(const ImportedTable& table, const std::string& key);
  // Compares a table with the catalog at once, if the role may read only some of its columns. Returns
  // false if a hidden column may have had the name and the place of a granted one.
  Result<bool> has_same_columns(const ImportedTable& table);
  // Whether a transaction holds the lock that DDL takes.
  Result<bool> is_locked(const ImportedTable& table);
  std::string encode_position();

  // Null if the table is not imported, or not known yet. Its position may be changed until the next
  // encode_position(), and for as long as it has work.
  const ImportedTable* find(std::uint32_t oid);
  // Whether the stream alone does not make the topics equal the tables. Unreadable ones do not count.
  bool has_work() const;
  // Whether the stream has had something that the catalog must confirm.
  bool has_doubts() const;
  // The tables take turns: it is the first after `previous`.
  const ImportedTable* next_to_read(std::uint32_t previous, MonotonicTime now) const;
  const ImportedTable* next_to_sweep() const;

 private:
  Status admit(const std::string& topic, const PublishedTable& table, ImportWriter& out);
  Status open_topic(const std::string& topic, const PublishedTable& table, ImportWriter& out);
  bool has_work(const ImportedTable& table) const;
  void check_children(const ImportedTable& table);
  bool plan(const ImportedTable& table);
  void plan_inserts(const ImportedTable& table, const KeepsRows& keeps_rows);
  void exclude(const std::string& topic, SourceProblems::Kind kind, const Error& error);
  Status exclude_gone(const std::set<std::string>& published, ImportWriter& out);

  const std::string import_name_;
  Connection& sql_;
  Catalog& catalog_;
  SourcePosition& position_;
  SourceProblems& problems_;
  std::vector<PublishedTable> published_;
  std::map<std::uint32_t, ImportedTable> tables_;
  // Those that have work or were found since the position was encoded. The others cost nothing.
  std::map<std::uint32_t, const ImportedTable*> active_;
  PositionEncoder encoder_;
  std::size_t lacking_bytes_ = SIZE_MAX / 2;  // at least those of all tables' lacking keys
};

}  // namespace weir::importing
