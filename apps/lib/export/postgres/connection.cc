#include "apps/lib/export/postgres/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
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
    {"2200H", Errc::kInvalidConfig, "widen or restart the sequence, and run the export again"},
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
     "docs/reference/export.md and import.md list the privileges that are needed"},
    {"3D000", Errc::kInvalidConfig, "create the database, or correct its name"},
    {"42P10", Errc::kInvalidConfig,
     "an upsert needs a primary key or unique index on its key alone. A table that is partitioned "
     "by another column cannot have one: partition it by the key, or export with --mode append"}};

struct Refusal {
  std::string_view text;
  Errc code;
  std::string_view remedy;
};
// libpq's own errors have no SQLSTATE, and PgBouncer gives all of its errors 08P01. Only the text
// tells a refusal from an outage.
constexpr std::string_view kPoolerState = "08P01";
constexpr std::string_view kCheckLogin = "check the user and the password";
constexpr std::string_view kCheckSecurity =
    "check the connection's security settings, such as sslmode and sslrootcert";
constexpr std::string_view kCheckAddress = "check the host and the port";
constexpr Refusal kRefusals[] = {
    {"authentication failed", Errc::kUnauthorized, kCheckLogin},
    {"no such user", Errc::kUnauthorized, kCheckLogin},
    {"login rejected", Errc::kUnauthorized, kCheckLogin},
    {"no such database", Errc::kInvalidConfig, "add it to the pooler, or correct its name"},
    {"unsupported startup parameter", Errc::kInvalidConfig, "remove it from the connection"},
    {"statement pooling mode", Errc::kInvalidConfig, "set pool_mode to transaction or session"},
    {"SSL required", Errc::kInvalidConfig, kCheckSecurity},
    {"does not support SSL", Errc::kInvalidConfig, kCheckSecurity},
    {"certificate", Errc::kInvalidConfig, kCheckSecurity},
    {"alert unknown ca", Errc::kInvalidConfig, kCheckSecurity},
    {"alert protocol version", Errc::kInvalidConfig, kCheckSecurity},
    {"private key file", Errc::kInvalidConfig, kCheckSecurity},
    {"channel binding", Errc::kInvalidConfig, kCheckSecurity},
    {"GSSAPI encryption", Errc::kInvalidConfig, kCheckSecurity},
    {"authentication method", Errc::kInvalidConfig, kCheckSecurity},
    {"requirepeer specifies", Errc::kInvalidConfig, kCheckSecurity},
    {"session is read-only", Errc::kUnavailable,
     "connect to the primary, and turn default_transaction_read_only off for the role"},
    {"invalid response to SSL negotiation", Errc::kInvalidConfig, kCheckAddress},
    {"expected authentication request", Errc::kInvalidConfig, kCheckAddress}};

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

// The text without its quoted parts, which are names that the user chose.
std::string without_names(std::string_view text) {
  std::string rest;
  bool is_quoted = false;
  for (const char byte : text) {
    is_quoted = is_quoted != (byte == '"');
    rest.append(is_quoted ? 0 : 1, byte);
  }
  return rest;
}

// `text` is the server's or libpq's message in full, of which `message` may be a part.
Error classified(std::string_view state, std::string_view text, const std::string& message) {
  if (state.empty() || state == kPoolerState) {
    const std::string words = without_names(text);
    for (const Refusal& known : kRefusals) {
      if (words.find(known.text) != std::string::npos) {
        return Error(known.code, fmt::format("{}; {}", message, known.remedy));
      }
    }
  }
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
  const std::string state = field(PG_DIAG_SQLSTATE);
  // Only the bounds of partitions are checked without a named constraint.
  if (state == "23514" && field(PG_DIAG_CONSTRAINT_NAME).empty() &&
      !field(PG_DIAG_TABLE_NAME).empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("PostgreSQL: {}; create a partition for the row or a default "
                             "partition, and run the export again",
                             message));
  }
  return classified(state, message, "PostgreSQL: " + message);
}

bool has_state(const PGresult* result, std::string_view state) {
  const char* const text = PQresultErrorField(result, PG_DIAG_SQLSTATE);
  return text != nullptr && text == state;
}

// The last one belongs to the last host that was tried. "DETAIL:  text" has none.
std::string last_state(std::string_view text) {
  constexpr std::string_view kStateBytes = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
  std::string state;
  for (std::size_t at = 0; (at = text.find(":  ", at)) != std::string_view::npos; at += 3) {
    const std::string_view rest = text.substr(at + 3);
    if (rest.find_first_not_of(kStateBytes) == 5 && rest[5] == ':') {
      state = rest.substr(0, 5);
    }
  }
  return state;
}

// A verbose message has "FATAL:  28P01: text" and a line with the server's source file.
Error connect_error(const PGconn* connection) {
  std::string text = PQerrorMessage(connection);
  for (std::size_t at = 0; (at = text.find("\nLOCATION:", at)) != std::string::npos;) {
    text.erase(at, text.find('\n', at + 1) - at);
  }
  std::string state = last_state(text);
  if (state.empty() && PQconnectionNeedsPassword(connection) != 0) {
    state = "28000";
  }
  const Error error = classified(state, text, "cannot connect to PostgreSQL: " + one_line(text));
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

std::string database_of(const std::string& parameters) {
  if (!check_parameters(parameters).ok()) {
    return "an invalid connection string";
  }
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(
      PQconninfoParse(parameters.c_str(), nullptr), PQconninfoFree);
  if (options == nullptr) {
    return "dbname=" + parameters;
  }
  std::string text;
  for (const PQconninfoOption* one = options.get(); one->keyword != nullptr; ++one) {
    const std::string_view name = one->keyword;
    if (one->val != nullptr &&
        (name == "service" || name == "host" || name == "port" || name == "dbname")) {
      text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, one->val);
    }
  }
  return text.empty() ? "the default database" : text;
}

std::int64_t leading_integer(std::string_view text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string quote_identifier(std::string_view name) {
  WEIR_ASSERT(!name.empty() && name.find('\0') == std::string_view::npos);
  std::string quoted = "\"";
  for (const char byte : name) {
    quoted.append(byte == '"' ? 2 : 1, byte);
  }
  return quoted + '"';
}

// Asking for a writable server from the start would rely on what it reports at login. A pooler
// repeats an old report, even after that server has been promoted.
Result<std::unique_ptr<Connection>> Connection::open(const std::string& parameters,
                                                     Duration timeout, Purpose purpose) {
  WEIR_TRY(check_parameters(parameters));
  WEIR_TRY_ASSIGN(std::unique_ptr<Connection> first,
                  connect(parameters, timeout, purpose, nullptr));
  // An import writes only logical messages, which a read-only transaction may.
  const bool writes = purpose == Purpose::kExport;
  WEIR_TRY_ASSIGN(const Rows is_unfit, first->query(writes ? "SHOW transaction_read_only"
                                                           : "SELECT pg_is_in_recovery()"));
  if (is_unfit.text(0, 0) == (writes ? "off" : "f")) {
    return first;
  }
  first.reset();
  return connect(parameters, timeout, purpose, writes ? "read-write" : "primary");
}

Result<std::unique_ptr<Connection>> Connection::connect(const std::string& parameters,
                                                        Duration timeout, Purpose purpose,
                                                        const char* target) {
  const std::string seconds =
      std::to_string(std::chrono::ceil<std::chrono::seconds>(timeout).count());
  // The user's parameters override those before them, but not those after them.
  const std::array<const char*, 7> names = {"connect_timeout",
                                            "fallback_application_name",
                                            "dbname",
                                            "client_encoding",
                                            "target_session_attrs",
                                            "replication",
                                            nullptr};
  const std::array<const char*, 7> values = {
      seconds.c_str(),
      purpose == Purpose::kExport ? "weir export" : "weir import",
      parameters.c_str(),
      "UTF8",
      target,
      purpose == Purpose::kReplication ? "database" : nullptr,
      nullptr};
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
  WEIR_TRY(send(sql, parameters));
  return finish();
}

Status Connection::send(const std::string& sql, const std::vector<std::string>& parameters) {
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const std::string& parameter : parameters) {
    values.push_back(parameter.c_str());
  }
  const int sent = values.empty()
                       ? PQsendQuery(get(), sql.c_str())
                       : PQsendQueryParams(get(), sql.c_str(), static_cast<int>(values.size()),
                                           nullptr, values.data(), nullptr, nullptr, 0);
  return sent == 1 ? Status() : lost();
}

Result<bool> Connection::await_result(Duration wait) {
  WEIR_TRY(flush(deadline()));
  WEIR_TRY(PQisBusy(get()) != 0 ? poll(false, wait) : Status());
  return PQisBusy(get()) == 0;
}

Result<std::optional<std::string_view>> Connection::read_copy(Duration wait) {
  char* data = nullptr;
  int size = PQgetCopyData(get(), &data, 1);
  if (size == 0) {
    WEIR_TRY(poll(false, wait));
    size = PQgetCopyData(get(), &data, 1);
  }
  copied_.reset(data);
  if (size < -1) {
    return lost();
  }
  if (size == -1) {
    WEIR_TRY(finish().status());
    return std::optional(std::string_view());
  }
  return size == 0 ? std::nullopt
                   : std::optional(std::string_view(data, static_cast<std::size_t>(size)));
}

Result<std::string_view> Connection::read_copy() {
  WEIR_TRY_ASSIGN(std::optional<std::string_view> data, read_copy(Duration::zero()));
  for (const MonotonicTime until = data ? MonotonicTime() : deadline(); !data;) {
    const Duration left = until - system_clock().monotonic();
    WEIR_TRY_ASSIGN(data, left > Duration::zero() ? read_copy(left) : silent());
  }
  return *data;
}

void Connection::leave_copy(Duration wait) {
  const MonotonicTime until = system_clock().monotonic() + wait;
  timeout_ = Duration::zero();
  bool is_open = PQputCopyEnd(get(), nullptr) == 1 && flush(until).ok();
  while (is_open && system_clock().monotonic() < until) {
    const auto data = read_copy(until - system_clock().monotonic());
    is_open = data.ok() && *data != std::string_view();
  }
}

// The output buffer is empty before each call, so libpq has room unless it is out of memory.
Status Connection::copy(std::string_view data) {
  if (PQputCopyData(get(), data.data(), static_cast<int>(data.size())) != 1) {
    return lost();
  }
  return flush(deadline());
}

Result<Rows> Connection::end_copy() {
  if (PQputCopyEnd(get(), nullptr) != 1) {
    return lost();
  }
  return finish();
}

// The margin lets a working server report its own statement_timeout first.
MonotonicTime Connection::deadline() const {
  return system_clock().monotonic() + timeout_ + std::chrono::seconds(1);
}

Error Connection::silent() const {
  return Error(Errc::kTimedOut,
               fmt::format("PostgreSQL did not answer within {} ms; check the server and the "
                           "network, or raise --timeout",
                           timeout_ / std::chrono::milliseconds(1)));
}

Status Connection::wait(bool wants_to_write, MonotonicTime deadline) {
  const Duration left = deadline - system_clock().monotonic();
  return left > Duration::zero() ? poll(wants_to_write, left) : silent();
}

Status Connection::poll(bool wants_to_write, Duration wait) {
  pollfd socket{.fd = PQsocket(get()), .events = POLLIN, .revents = 0};
  if (wants_to_write) {
    socket.events = POLLIN | POLLOUT;
  }
  const int wait_ms = static_cast<int>(
      std::min<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(wait).count(), 60'000));
  if (socket.fd < 0 || (wait_ms > 0 && ::poll(&socket, 1, wait_ms) < 0 && errno != EINTR) ||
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
  bool explains_loss = false;
  for (;;) {
    while (PQisBusy(get()) != 0) {
      if (const Status waited = wait(false, until); !waited.ok()) {
        return explains_loss ? failure.error() : waited.error();
      }
    }
    Rows next(PQgetResult(get()));
    if (next.get() == nullptr) {
      break;
    }
    const ExecStatusType status = PQresultStatus(next.get());
    if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT || status == PGRES_COPY_BOTH) {
      return next;
    }
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK && failure.ok()) {
      failure = statement_error(next.get());
      explains_loss = is_retriable(failure.error().code()) || has_state(next.get(), kPoolerState);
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
