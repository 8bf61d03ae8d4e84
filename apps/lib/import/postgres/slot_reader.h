#pragma once

#include "apps/lib/import/postgres/change_writer.h"

#include <weir/import/postgres_source.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace weir::importing {

// One attempt of an import: follows the slot, and copies and sweeps between its transactions.
//
// Threading: confined to the import's thread. It borrows its arguments.
class SlotReader {
 public:
  struct Ports {
    Connection& sql;
    Connection& replication;
    const PostgresSourceOptions& options;
    Catalog& catalog;
    SourceProblems& problems;
    std::function<Status()> reconnect;  // replaces `replication`
  };

  SlotReader(const Ports& ports, SourcePosition& position, TableSet& tables)
      : ports_(ports),
        position_(position),
        tables_(tables),
        stream_(ports.replication, ports.options.timeout),
        types_(ports.sql),
        copier_({ports.sql, ports.catalog, tables, types_, streamed_, ports.problems,
                 [this] { keep_alive().ignore("the next read fails too"); }}),
        changes_(tables, types_, copier_, ports.problems) {}

  // Acquires the slot, and checks that it continues the position.
  Status start();
  // Returns true if the position is to be committed now.
  Result<bool> read(ImportWriter& out, Duration timeout);
  Status confirm();
  void stop() { stream_.stop(); }
  Status keep_alive() { return stream_.keep_alive_unread(system_clock().monotonic()); }

  bool is_caught_up() const;
  Result<bool> is_consistent();
  std::uint64_t retained_bytes() const { return retained_bytes_; }

 private:
  Error explain_lost_slot();
  Status acquire();
  Status renew_stream();
  Status check_standby();
  Status check_withheld(MonotonicTime now);
  Result<bool> append(ImportWriter& out);
  Status check_catalog(ImportWriter& out, MonotonicTime now);
  Status sweep(const ImportedTable& table, ImportWriter& out);
  Status work_between_transactions(ImportWriter& out, MonotonicTime now);
  // Returns false if none has arrived.
  Result<bool> receive(ImportWriter& out, Duration wait);
  Status handle(const StreamMessage& message, ImportWriter& out);
  Result<bool> apply(const StreamMessage& message, ImportWriter& out);
  Status pass(Lsn lsn);
  void commit_within(Duration time);

  const Ports ports_;
  SourcePosition& position_;
  TableSet& tables_;
  ReplicationStream stream_;
  ValueTypes types_;
  StreamedTransactions streamed_;
  TableCopier copier_;
  ChangeWriter changes_;

  bool awaits_last_commit_ = false;  // it comes again, and proves that the history is the same
  std::optional<SourcePosition::Commit> transaction_;  // the one that is being received
  std::int64_t time_ = 0;    // the latest of a commit; concurrent ones are not in the order of time
  bool is_standby_ = false;  // commits of the database may wait for a confirmation
  bool has_records_ = false;  // or any other change of the position that an idle stream commits
  MonotonicTime commit_due_ = MonotonicTime::max();
  MonotonicTime catalog_due_{};
  std::string end_mark_;  // empty once the stream has reached it
  std::uint64_t retained_bytes_ = 0;
  // Since when the sender has been waiting for a standby at this position.
  std::optional<std::pair<MonotonicTime, Lsn>> withheld_;
  MonotonicTime sender_due_{};
};

}  // namespace weir::importing
