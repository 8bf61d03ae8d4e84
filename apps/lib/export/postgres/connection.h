#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>

#include <libpq-fe.h>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// The integer with which `text` starts, or 0.
std::int64_t leading_integer(std::string_view text);

// The host, port and database that a connection string names, without its other parameters.
std::string database_of(const std::string& parameters);

// The result of a statement, in text format.
class Rows {
 public:
  explicit Rows(PGresult* result = nullptr) : result_(result, PQclear) {}

  const PGresult* get() const { return result_.get(); }
  int size() const { return PQntuples(get()); }
  bool is_null(int row, int column) const { return PQgetisnull(get(), row, column) != 0; }
  std::string text(int row, int column) const { return PQgetvalue(get(), row, column); }
  bool is_true(int row, int column) const { return text(row, column) == "t"; }
  std::int64_t integer(int row, int column) const { return leading_integer(text(row, column)); }
  // The number of rows that the statement inserted, updated, deleted or copied.
  std::int64_t affected() const { return leading_integer(PQcmdTuples(result_.get())); }

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> result_;
};

// A PostgreSQL connection on which no call waits much longer than the timeout.
//
// Errors: kUnavailable and kTimedOut for an outage; kInvalidRecord if the server rejects data;
//         kUnauthorized; kInvalidConfig for the rest. No message contains the connection string.
class Connection {
 public:
  enum class Purpose : std::uint8_t { kExport, kImport, kReplication };

  // Of several hosts, an export chooses one that accepts writes, and an import a primary.
  static Result<std::unique_ptr<Connection>> open(const std::string& parameters, Duration timeout,
                                                  Purpose purpose = Purpose::kExport);
  int server_version() const { return PQserverVersion(get()) / 10'000; }
  std::int64_t server_process() const { return PQbackendPID(get()); }

  // Returns the last result. Without parameters, `sql` may hold several statements.
  Result<Rows> query(const std::string& sql, const std::vector<std::string>& parameters = {});
  Status execute(const std::string& sql, const std::vector<std::string>& parameters = {}) {
    return query(sql, parameters).status();
  }
  // The steps of query(), for a statement without a time limit.
  Status send(const std::string& sql, const std::vector<std::string>& parameters = {});
  Result<bool> await_result(Duration wait);
  Result<Rows> finish();

  // These follow a COPY FROM STDIN. The server's verdict on the data comes from end_copy().
  Status copy(std::string_view data);
  Result<Rows> end_copy();
  // These follow a COPY TO STDOUT or the start of a replication. They return a row or a message,
  // which is valid until the next call and empty at the end. nullopt: none arrived within `wait`.
  Result<std::optional<std::string_view>> read_copy(Duration wait);
  Result<std::string_view> read_copy();
  // Ends a replication and discards its messages, for at most `wait`.
  void leave_copy(Duration wait);

 private:
  Connection(PGconn* connection, Duration timeout)
      : connection_(connection, PQfinish), timeout_(timeout) {}
  // `target` is a value of target_session_attrs, or null for the user's.
  static Result<std::unique_ptr<Connection>> connect(const std::string& parameters,
                                                     Duration timeout, Purpose purpose,
                                                     const char* target);
  PGconn* get() const { return connection_.get(); }
  MonotonicTime deadline() const;
  Status wait(bool wants_to_write, MonotonicTime deadline);
  Status flush(MonotonicTime deadline);
  Status poll(bool wants_to_write, Duration wait);
  Error silent() const;
  Error lost() const;

  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
  Duration timeout_;
  std::unique_ptr<char, void (*)(void*)> copied_{nullptr, PQfreemem};
};

// `name` as a quoted identifier. Requires: it is UTF-8, is not empty and contains no NUL.
std::string quote_identifier(std::string_view name);

// PostgreSQL silently truncates longer identifiers.
inline constexpr std::size_t kIdentifierBytesMax = 63;

}  // namespace weir::exporting
