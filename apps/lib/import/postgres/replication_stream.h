#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::importing {

// A message of the streaming replication protocol, or of version 1 of pgoutput.
struct StreamMessage {
  enum class Kind : char {
    kKeepalive = 'k',  // lsn, wants_reply
    kBegin = 'B',      // lsn of its commit record, time, xid
    kCommit = 'C',     // lsn after its commit record
    kRelation = 'R',   // table, columns, identity
    kInsert = 'I',     // table, row
    kUpdate = 'U',     // table, old_row, row
    kDelete = 'D',     // table, old_row
    kTruncate = 'T',   // tables
    kMessage = 'M',    // content
  };

  Kind kind = Kind::kKeepalive;
  Lsn lsn = 0;
  std::int64_t time = 0;  // in microseconds since 2000
  std::uint32_t xid = 0;
  bool wants_reply = false;
  std::uint32_t table = 0;
  std::vector<std::uint32_t> tables;
  std::vector<SourceColumn> columns;
  std::vector<std::string> identity;  // the columns of the replica identity
  SourceRow old_row;                  // empty if the replica identity omits it
  SourceRow row;
  bool lacks_values = false;  // an unchanged TOAST value is in neither row
  std::string_view content;
};

// Reads a slot, and keeps the connection alive.
//
// Threading: confined to its owner. It borrows the connection.
class ReplicationStream {
 public:
  ReplicationStream(Connection& replication, Duration timeout)
      : replication_(replication), timeout_(timeout) {}

  // The server starts at the slot's position if that is later.
  Status start(const std::string& slot, const std::string& publication, Lsn from);
  // Null if nothing has arrived within `wait`. The message is valid until the next call.
  Result<const StreamMessage*> next(Duration wait);
  // Lets the server discard the WAL before `lsn`.
  Status confirm(Lsn lsn);
  Status reply() { return send_status(false); }
  // Call it regularly. Errors: kTimedOut if the server is silent.
  Status keep_alive(MonotonicTime now);
  // The same while next() is not called, so that the server's silence means nothing.
  Status keep_alive_unread(MonotonicTime now) {
    has_heard_ = true;
    return keep_alive(now);
  }
  // Waits briefly until the server has released the slot.
  void stop();

 private:
  Status send_status(bool wants_reply);

  Connection& replication_;
  const Duration timeout_;
  StreamMessage message_;
  Lsn confirmed_ = 0;
  bool has_heard_ = true;  // since the last keep_alive() that was due
  MonotonicTime heard_at_{};
  MonotonicTime status_due_{};
};

}  // namespace weir::importing
