#pragma once

#include "apps/lib/import/postgres/chunk.h"
#include "apps/lib/import/postgres/table_set.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::importing {

// Writes a message into the stream, and returns its content, which no other mark has.
Result<std::string> emit_mark(Connection& sql);

// Copies tables in chunks while the stream runs (ADR 0055). A chunk is read in a snapshot that sees
// every streamed transaction, and written when the stream reaches the mark after it.
//
// Threading: confined to the import's thread. It borrows the connection and the types.
class TableCopier {
 public:
  TableCopier(Connection& sql, ValueTypes& types) : sql_(sql), types_(types) {}

  // Discards the chunk. Before the next one, the open transactions must end: the stream may lack
  // their changes, or may have had them before a restart. Then the stream must reach the present,
  // because its older events may have rows as they were before DDL.
  void restart();
  // Reads a chunk, unless one is waiting or it is too early. Call it between transactions. Returns
  // false if it has failed in a way that a changed catalog may explain.
  Result<bool> step(const ImportedTable& table, ImportWriter& out, MonotonicTime now);

  // Events of the stream.
  void on_transaction(std::uint32_t xid) { streamed_.push_back(xid); }
  void on_change(std::uint32_t table, std::string_view key) {
    if (table == table_) {
      chunk_.forget(key);
    }
  }
  void on_truncate(std::uint32_t table);
  // Returns whether it was awaited.
  Result<bool> on_mark(std::string_view mark, const TableSet& tables, ImportWriter& out,
                       Timestamp time);

 private:
  Result<bool> sees_streamed();
  Status read_chunk(const ImportedTable& table, ImportWriter& out);
  Status warn_of_delay(const ImportedTable& table, MonotonicTime now);

  Connection& sql_;
  ValueTypes& types_;
  std::optional<std::uint32_t> barrier_;  // a transaction that began after restart()
  std::vector<std::uint32_t> streamed_;   // and not seen in a snapshot yet
  Chunk chunk_;
  std::uint32_t table_ = 0;  // of the chunk; 0 if there is none
  std::string mark_;         // empty unless one is awaited
  bool has_stream_arrived_ = false;
  MonotonicTime due_{};
  std::optional<MonotonicTime> waits_since_;
  bool has_warned_ = false;
  int failures_ = 0;
};

}  // namespace weir::importing
