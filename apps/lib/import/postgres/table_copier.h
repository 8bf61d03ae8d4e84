#pragma once

#include "apps/lib/import/postgres/chunk.h"
#include "apps/lib/import/postgres/table_set.h"
#include "apps/lib/import/postgres/table_sql.h"

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace weir::importing {

// Writes a message into the stream, and returns its content, which no other mark has.
Result<std::string> emit_mark(Connection& sql);

// Copies tables in chunks while the stream runs (ADR 0055 and 0066). A chunk is read in a snapshot that sees
// every streamed transaction, and written when the stream reaches the mark after it. A table without
// a key has no cursor, so all its chunks are written at once, while the stream waits.
//
// Threading: confined to the import's thread. It borrows its ports.
class TableCopier {
 public:
  struct Ports {
    Connection& sql;
    Catalog& catalog;
    TableSet& tables;
    ValueTypes& types;
    StreamedTransactions& streamed;
    SourceProblems& problems;
    std::function<void()> keep_alive;  // called during long work
  };

  explicit TableCopier(Ports ports) : ports_(std::move(ports)) {}

  // Discards the chunk. Before the next one, the open transactions must end: the stream may lack
  // their changes, or may have had them before a restart. Then the stream must reach the present,
  // because its older events may have rows as they were before DDL.
  void restart();
  bool has_stream_arrived() const { return has_stream_arrived_; }
  // Lets the open transactions end once more before the next chunk.
  void await_open_transactions() {
    barrier_.reset();
    has_passed_barrier_ = false;
  }
  // Whether queries see every streamed transaction, for which it waits briefly.
  Result<bool> await_streamed() { return ports_.streamed.await_visible(ports_.sql); }
  // Returns true once each time that the stream has arrived.
  bool take_arrival() { return std::exchange(is_arrival_new_, false); }
  // Reads a chunk, unless one is waiting or none is due. Call it between transactions. Returns
  // false if the catalog may have changed.
  Result<bool> step(ImportWriter& out, MonotonicTime now);
  // While a table without a key is copied, call only append(), and commit no position.
  bool is_appending() const { return appended_.has_value(); }
  Status append(ImportWriter& out, Timestamp time);

  // Events of the stream.
  void on_change(std::uint32_t table, std::string_view key) {
    if (table == table_) {
      chunk_.forget(key);
    }
  }
  void on_lacking(std::uint32_t table, const std::string& key_literal);
  void on_truncate(std::uint32_t table);
  // Returns whether it was awaited.
  Result<bool> on_mark(std::string_view mark, ImportWriter& out, Timestamp time);

 private:
  enum class Job : std::uint8_t { kCopy, kLacking, kPrune };
  // How the last chunks of a table have turned out.
  struct Pace {
    std::size_t rows = 1000;
    std::size_t keys = 1000;
    Job job = Job::kCopy;
  };

  Result<bool> is_ready(const ImportedTable& table, MonotonicTime now);
  Result<bool> read_chunk(const ImportedTable& table, ImportWriter& out);
  Status read_rows(const ImportedTable& table, TableSql& statements, Pace& pace);
  Status read_absent(const ImportedTable& table, TableSql& statements,
                     std::span<const std::string> keys);
  Status end_reading(const PublishedTable& table);
  Status begin_append(TableSql& statements);
  void end_copy(const ImportedTable& table);
  Error note_failure(const ImportedTable& table, const Error& error);

  const Ports ports_;
  std::optional<Xid> barrier_;  // a transaction that began after restart()
  bool has_passed_barrier_ = false;
  bool has_stream_arrived_ = false;
  bool is_arrival_new_ = false;
  MonotonicTime due_{};
  std::optional<MonotonicTime> waits_since_;
  bool has_warned_ = false;
  std::map<std::string, Pace> paces_;  // by topic
  std::uint32_t last_table_ = 0;
  std::string mark_;  // empty unless one is awaited

  // Of the chunk.
  Chunk chunk_;
  std::uint32_t table_ = 0;  // 0 if there is none
  MonotonicTime began_at_{};
  std::optional<RowEncoder> encoder_;
  bool is_last_ = false;
  std::set<std::string> answered_;  // of the lacking keys
  std::optional<std::uint32_t> next_part_;
  std::optional<CopiedInserts> appended_;
};

}  // namespace weir::importing
