#pragma once

#include "apps/lib/import/postgres/catalog.h"

#include <weir/runtime/types.h>

#include <map>
#include <optional>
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

// What the catalog said about a table when it was last compared.
struct TableDigest {
  static TableDigest of(const PublishedTable& table);
  // Why all rows must be copied again; empty if the stream has all changes.
  std::string_view silent_change(const PublishedTable& now) const;
  friend bool operator==(const TableDigest&, const TableDigest&) = default;

  FactsDigest membership;  // empty while the table is not published
  std::uint32_t storage = 0;
  FactsDigest columns;
  FactsDigest column_versions;
  FactsDigest type_definitions;
  FactsDigest partitions;
};

// The stale rows that a sweep must still delete.
struct TableSweep {
  std::vector<Offset> ends;  // empty until a copy of the whole table begins
  std::uint32_t part = 0;
};

struct TablePosition {
  // Starts a copy of the whole table, and keeps the topic's rows until it has ended.
  void copy_again() {
    copies_from = 0;
    cursor.clear();
    sweep.emplace();
  }

  std::string key_types;
  TableDigest digest;
  // While rows remain to be copied: 0 for the whole table, or else the first new partition,
  // counted from 1.
  std::optional<std::size_t> copies_from;
  std::vector<std::string> cursor;  // the last key that was copied
  std::optional<TableSweep> sweep;
  // Partitions whose rows were streamed since the catalog was compared, and which it did not have.
  std::vector<std::uint32_t> unknown_partitions;
};

// docs/internals/log.md describes the stored form.
struct SourcePosition {
  // The last transaction that changed anything here. A restart must find it in the WAL again.
  struct Commit {
    Lsn lsn = 0;
    std::int64_t time = 0;
    friend bool operator==(const Commit&, const Commit&) = default;
  };

  std::string encode() const;
  // Errors: kInvalidConfig.
  static Result<SourcePosition> decode(const std::string& text);

  std::string slot;
  std::string system_id;
  std::int64_t timeline = 0;
  Lsn lsn = 0;  // everything before it is imported; 0 until the slot exists
  Commit last_commit;
  std::map<std::string, TablePosition> tables;  // by topic
};

}  // namespace weir::importing
