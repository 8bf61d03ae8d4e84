#pragma once

#include "apps/lib/import/postgres/catalog.h"
#include "apps/lib/import/postgres/snapshot.h"

#include <weir/runtime/types.h>

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::importing {

using Lsn = std::uint64_t;

// Stands for a list of facts, and tells whether a later list only adds to it.
struct FactsDigest {
  static FactsDigest of(std::span<const std::string> facts);
  bool is_start_of(std::span<const std::string> facts) const;
  friend bool operator==(const FactsDigest&, const FactsDigest&) = default;

  std::size_t count = 0;
  std::uint32_t checksum = 0;
};

FactsDigest membership_digest(const PublishedTable& table, std::uint32_t storage);
FactsDigest partitions_digest(std::span<const TablePartition> partitions);

// What the catalog said about a table when it was last compared.
struct TableDigest {
  // With more partitions, any change but an addition copies the whole table.
  static constexpr std::size_t kListedPartitionsMax = 4000;
  struct Details {
    FactsDigest forms;
    FactsDigest type_versions;
    std::uint32_t key_constraint = 0;
    std::uint32_t money_scale = 0;
    std::vector<TablePartition> partitions;  // empty if there are too many
    friend bool operator==(const Details&, const Details&) = default;
  };

  static TableDigest of(const PublishedTable& table);
  // While the table's events are not imported.
  bool is_empty() const { return membership.count == 0; }
  // Whether it is the same table, and has been in the publication since.
  bool is_of(const PublishedTable& table) const {
    return membership == membership_digest(table, storage);
  }
  friend bool operator==(const TableDigest&, const TableDigest&) = default;

  FactsDigest membership;
  std::uint32_t storage = 0;
  FactsDigest columns;
  FactsDigest column_versions;
  FactsDigest type_definitions;
  FactsDigest partitions;
  std::optional<Details> details;  // 0.5 stored none
};

// The stale rows that a sweep must still delete.
struct TableSweep {
  std::vector<Offset> ends;  // empty until a copy of the whole table begins
  std::uint32_t part = 0;
};

// The rows that remain to be copied.
struct TableCopy {
  std::set<std::uint32_t> partitions;  // empty for the whole table
  std::vector<std::string> cursor;     // the last key that was copied
};

// Of a table without a key: the copy has the inserts that its snapshot sees.
struct CopiedInserts {
  SourceSnapshot snapshot;
  Lsn end = 0;  // their commits are before it
};

// What stays true of a topic through a resynchronization.
struct TopicForm {
  std::string table;      // PublishedTable::sql(); 0.5 stored none
  std::string key_types;  // empty without a key
  KeyText key_text = KeyText::kVerbatim;
  bool has_inserts = false;  // without a key: its copy is committed, and another would repeat rows
};

struct TablePosition {
  // Starts a copy of the whole table, and keeps the topic's rows until it has ended.
  void copy_again() {
    copy.emplace();
    sweep.emplace();
    prune_part.reset();
    lacking.clear();
  }
  bool copies_all() const { return copy && copy->partitions.empty(); }
  bool is_before_copy() const { return copies_all() && copy->cursor.empty(); }
  bool needs_reading() const { return copy || prune_part || !lacking.empty(); }
  bool has_doubts() const { return !unknown_marks.empty() || !unknown_partitions.empty(); }

  TopicForm form = {};
  TableDigest digest = {};
  std::optional<TableCopy> copy = {};
  std::optional<TableSweep> sweep = {};
  // While the topic's keys are looked up in the table, to delete those that are gone.
  std::optional<std::uint32_t> prune_part = {};
  // Keys, as SQL, of rows that must be read because their last event could not be written.
  std::set<std::string> lacking = {};
  // What the stream had since the catalog was compared, and the catalog did not.
  std::set<std::uint32_t> unknown_marks = {};
  std::set<std::uint32_t> unknown_partitions = {};
  std::optional<CopiedInserts> copied = {};  // until the stream has passed them
  bool has_gap = false;                      // without a key: the topic may lack inserts
  bool differs = false;                      // without a key: rows have changed since their inserts
};

// docs/internals/log.md describes the stored form.
struct SourcePosition {
  // The last transaction that changed anything here. A restart must find it in the WAL again.
  struct Commit {
    Lsn lsn = 0;
    std::int64_t time = 0;
    friend bool operator==(const Commit&, const Commit&) = default;
  };

  // Errors: kInvalidConfig.
  static Result<SourcePosition> decode(const std::string& text);

  std::string slot;
  std::string system_id;
  std::int64_t timeline = 0;
  Lsn lsn = 0;  // everything before it is imported; 0 until the slot exists
  Commit last_commit;
  Xid horizon =
      0;  // all transactions before it had ended when the catalog was compared; 0 if unknown
  std::map<std::string, TablePosition> tables;  // by topic
};

// Encodes a position at a cost that does not depend on the tables that stay as they are. The table
// that has changed last comes first, so that the text keeps its end.
class PositionEncoder {
 public:
  // These return whether anything has changed.
  bool update(const std::string& topic, const TablePosition& table);
  bool update_all(const SourcePosition& position);
  // Requires: its tables were updated since they last changed.
  std::string encode(const SourcePosition& position) const;

 private:
  std::map<std::string, std::string> members_;  // of the JSON object, by topic; each after a comma
  std::string joined_;
};

}  // namespace weir::importing
