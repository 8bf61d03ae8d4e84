#include "apps/lib/export/postgres/connection.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>

namespace weir::exporting {
namespace {

struct SqlState {
  std::string_view prefix;
  Errc code;
  std::string_view remedy = {};
};
// The first match counts (PostgreSQL manual, appendix A).
constexpr SqlState kSqlStates[] = {
    {"22", Errc::kInvalidRecord},  // data exception
    {"23", Errc::kInvalidRecord},  // constraint violation
    {"54", Errc::kInvalidRecord},  // a row, an index entry or the table is too large
    {"P0", Errc::kInvalidRecord},  // raised by a trigger
    {"57014", Errc::kTimedOut, "if the server is only slow, raise --timeout"},
    {"08", Errc::kUnavailable},     // connection exception
    {"40", Errc::kUnavailable},     // deadlock
    {"53", Errc::kUnavailable},     // out of disk space, memory or connections
    {"55P03", Errc::kUnavailable},  // lock timeout
    {"57", Errc::kUnavailable},     // starting or shutting down
    {"58", Errc::kUnavailable},     // I/O error
    {"25", Errc::kUnavailable},     // a standby, or a transaction that was idle for too long
    {"42P07", Errc::kUnavailable},  // another session has just created the table
    {"28", Errc::kUnauthorized, "check the user, the password and pg_hba.conf"},
    {"42501", Errc::kUnauthorized,
     "docs/reference/export.md lists the privileges that an export needs"},
    {"3D000", Errc::kInvalidConfig, "create the database, or correct its name"},
    {"42P10", Errc::kInvalidConfig, "an upsert needs a primary key or unique index on its key"}};

// One line of bounded length, since it can quote a record.
std::string one_line(std::string_view text) {
  constexpr std::size_t kLineBytesMax = 400;
  std::string line;
  for (const char byte : text) {
    if (line.size() >= kLineBytesMax && (static_cast<unsigned char>(byte) & 0xC0U) != 0x80U) {
      return line + "...";
    }
    if (static_cast<unsigned char>(byte) > ' ') {
      line += byte;
    } else if (!line.empty() && line.back() != ' ') {
      line += ' ';
    }
  }
  return line.substr(0, line.find_last_not_of(' ') + 1);
}

Error classified(std::string_view state, const std::string& message) {
  for (const SqlState& known : kSqlStates) {
    if (state.starts_with(known.prefix)) {
      return Error(known.code,
                   fmt::format("{}{}{}", message, known.remedy.empty() ? "" : "; ", known.remedy));
    }
  }
  return Error(state.empty() ? Errc::kUnavailable : Errc::kInvalidConfig, message);
}

Error statement_error(const PGresult* result) {
  const auto field = [result](int name) {
    const char* const text = PQresultErrorField(result, name);
    return one_line(text != nullptr ? text : "");
  };
  std::string message = field(PG_DIAG_MESSAGE_PRIMARY);
  if (message.empty()) {
    message = one_line(PQresultErrorMessage(result));
  }
  for (const char name : {PG_DIAG_MESSAGE_DETAIL, PG_DIAG_CONTEXT}) {
    if (const std::string text = field(name); !text.empty()) {
      message += fmt::format(" ({})", text);
    }
  }
  return classified(field(PG_DIAG_SQLSTATE), "PostgreSQL: " + message);
}

// A verbose message has "FATAL:  28P01: text" and a line with the server's source file.
Error connect_error(const PGconn* connection) {
  std::string text = PQerrorMessage(connection);
  for (std::size_t at = 0; (at = text.find("\nLOCATION:", at)) != std::string::npos;) {
    text.erase(at, text.find('\n', at + 1) - at);
  }
  std::string state;
  if (const std::size_t at = text.rfind(":  ");
      at != std::string::npos && text.size() > at + 8 && text[at + 8] == ':') {
    state = text.substr(at + 3, 5);
  }
  if (state.empty() && PQconnectionNeedsPassword(connection) != 0) {
    state = "28000";
  }
  const Error error = classified(state, "cannot connect to PostgreSQL: " + one_line(text));
  return error.code() == Errc::kInvalidRecord ? Error(Errc::kInvalidConfig, error.message())
                                              : error;
}

// libpq's own complaints quote the string. An unescaped '@' or '/' in a URI's password would put a
// part of it into the host or the database, which messages do show.
Status check_parameters(const std::string& parameters) {
  const bool is_uri =
      parameters.starts_with("postgresql://") || parameters.starts_with("postgres://");
  if (!is_uri && parameters.find_first_of("=:@") == std::string::npos) {
    return {};  // the name of a database
  }
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(
      PQconninfoParse(parameters.c_str(), nullptr), PQconninfoFree);
  bool is_valid = options != nullptr;
  for (const PQconninfoOption* one = options.get(); is_valid && one->keyword != nullptr; ++one) {
    const std::string_view name = one->keyword;
    const std::string_view value = one->val != nullptr ? one->val : "";
    const bool is_shown = name == "host" || name == "port" || name == "dbname";
    const bool may_hold_password =
        (is_uri && is_shown && value.find('@') != std::string_view::npos) ||
        (name != "password" && value.find("password=") != std::string_view::npos);
    is_valid = !may_hold_password;
  }
  if (!is_valid) {
    return Error(Errc::kInvalidConfig,
                 "the PostgreSQL connection string is invalid (it is not shown because it may hold "
                 "a password); write postgresql://USER@HOST:PORT/DATABASE with special characters "
                 "percent-encoded, or \"host=HOST dbname=DATABASE\"");
  }
  return {};
}

}  // namespace

std::string quote_identifier(std::string_view name) {
  WEIR_ASSERT(!name.empty() && name.find('\0') == std::string_view::npos);
  std::string quoted = "\"";
  for (const char byte : name) {
    quoted.append(byte == '"' ? 2 : 1, byte);
  }
  return quoted + '"';
}

Result<std::unique_ptr<Connection>> Connection::open(const std::string& parameters,
                                                     Duration timeout) {
  WEIR_TRY(check_parameters(parameters));
  const std::string seconds =
      std::to_string(std::chrono::ceil<std::chrono::seconds>(timeout).count());
  // The user's parameters override those before them, but not the encoding.
  const std::array<const char*, 5> names = {"connect_timeout", "fallback_application_name",
                                            "dbname", "client_encoding", nullptr};
  const std::array<const char*, 5> values = {seconds.c_str(), "weir export", parameters.c_str(),
                                             "UTF8", nullptr};
  std::unique_ptr<Connection> self(
      new Connection(PQconnectStartParams(names.data(), values.data(), 1), timeout));
  if (PQstatus(self->get()) == CONNECTION_BAD) {
    const Error error = connect_error(self->get());
    const bool is_invalid = PQpingParams(names.data(), values.data(), 1) == PQPING_NO_ATTEMPT;
    return is_invalid ? Error(Errc::kInvalidConfig, error.message()) : error;
  }
  // Only a verbose message tells a wrong password from a server that is starting, and only the
  // blocking call applies connect_timeout to each host. PQreset() is the way to have both.
  PQsetErrorVerbosity(self->get(), PQERRORS_VERBOSE);
  PQsetNoticeProcessor(self->get(), [](void*, const char*) {}, nullptr);
  PQreset(self->get());
  if (PQstatus(self->get()) != CONNECTION_OK || PQsetnonblocking(self->get(), 1) != 0) {
    return connect_error(self->get());
  }
  PQsetErrorVerbosity(self->get(), PQERRORS_TERSE);
  return self;
}

Result<Rows> Connection::query(const std::string& sql, const std::vector<std::string>& parameters) {
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const std::string& parameter : parameters) {
    values.push_back(parameter.c_str());
  }
  const int sent = values.empty()
                       ? PQsendQuery(get(), sql.c_str())
                       : PQsendQueryParams(get(), sql.c_str(), static_cast<int>(values.size()),
                                           nullptr, values.data(), nullptr, nullptr, 0);
  if (sent != 1) {
    return lost();
  }
  return finish();
}

// The output buffer is empty before each call, so libpq has room unless it is out of memory.
Status Connection::copy(std::string_view data) {
  if (PQputCopyData(get(), data.data(), static_cast<int>(data.size())) != 1) {
    return lost();
  }
  return flush(deadline());
}

Status Connection::end_copy() {
  if (PQputCopyEnd(get(), nullptr) != 1) {
    return lost();
  }
  return finish().status();
}

// The margin lets a working server report its own statement_timeout first.
MonotonicTime Connection::deadline() const {
  return system_clock().monotonic() + timeout_ + std::chrono::seconds(1);
}

Status Connection::wait(bool wants_to_write, MonotonicTime deadline) {
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(deadline - system_clock().monotonic()).count();
  if (left <= 0) {
    return Error(Errc::kTimedOut,
                 fmt::format("PostgreSQL did not answer within {} ms; check the server and the "
                             "network, or raise --timeout",
                             timeout_ / std::chrono::milliseconds(1)));
  }
  pollfd socket{.fd = PQsocket(get()), .events = POLLIN, .revents = 0};
  if (wants_to_write) {
    socket.events = POLLIN | POLLOUT;
  }
  const int wait_ms = static_cast<int>(std::min<std::int64_t>(left, 60'000));
  if (socket.fd < 0 || (::poll(&socket, 1, wait_ms) < 0 && errno != EINTR) ||
      PQconsumeInput(get()) != 1) {
    return lost();
  }
  return {};
}

Status Connection::flush(MonotonicTime deadline) {
  for (int unsent = PQflush(get()); unsent != 0; unsent = PQflush(get())) {
    if (unsent < 0) {
      return lost();
    }
    WEIR_TRY(wait(true, deadline));
  }
  return {};
}

Result<Rows> Connection::finish() {
  const MonotonicTime until = deadline();
  WEIR_TRY(flush(until));
  Rows last;
  Status failure;
  for (;;) {
    while (PQisBusy(get()) != 0) {
      if (const Status waited = wait(false, until); !waited.ok()) {
        const bool is_explained = !failure.ok() && is_retriable(failure.error().code());
        return is_explained ? failure.error() : waited.error();
      }
    }
    Rows next(PQgetResult(get()));
    if (next.get() == nullptr) {
      break;
    }
    const ExecStatusType status = PQresultStatus(next.get());
    if (status == PGRES_COPY_IN) {
      return next;
    }
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK && failure.ok()) {
      failure = statement_error(next.get());
    }
    last = std::move(next);
  }
  WEIR_TRY(std::move(failure));
  return last;
}

Error Connection::lost() const {
  return Error(Errc::kUnavailable,
               "the connection to PostgreSQL was lost: " + one_line(PQerrorMessage(get())));
}

}  // namespace weir::exporting
