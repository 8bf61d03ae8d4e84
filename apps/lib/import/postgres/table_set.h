#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <weir/import/source.h>

#include <map>
#include <string>

namespace weir::importing {

// A published table with its topic.
struct ImportedTable {
  std::string topic;
  PublishedTable catalog;
  TablePosition* position = nullptr;
};

// The tables of one attempt. It compares the catalog with the position, because DDL changes rows
// without an event.
//
// Threading: confined to the import's thread. It borrows the position.
class TableSet {
 public:
  TableSet(std::string import_name, SourcePosition& position)
      : import_name_(std::move(import_name)), position_(position) {}

  struct Update {
    bool has_changed = false;  // the position
    bool has_new_copy = false;
  };
  // Opens the topics, and plans the copies. It invalidates what find() has returned.
  // Errors: kInvalidConfig if a table cannot be written to its topic; those of the writer.
  Result<Update> update(std::vector<PublishedTable> published, ImportWriter& out);

  // Null if the table is not published, or not known yet.
  const ImportedTable* find(std::uint32_t oid) const {
    const auto found = tables_.find(oid);
    return found == tables_.end() ? nullptr : &found->second;
  }
  // Whether the stream alone does not make the topics equal the tables.
  bool has_work() const;
  // Whether update() would change nothing.
  bool is_current(const std::vector<PublishedTable>& published) const;
  std::vector<std::string> stalled_topics() const;
  const ImportedTable* next_to_copy() const;
  const ImportedTable* next_to_sweep() const;

 private:
  std::string topic_of(const PublishedTable& table) const;
  Status open_topic(const std::string& topic, const PublishedTable& table, ImportWriter& out);

  const std::string import_name_;
  SourcePosition& position_;
  std::map<std::uint32_t, ImportedTable> tables_;
};

}  // namespace weir::importing
