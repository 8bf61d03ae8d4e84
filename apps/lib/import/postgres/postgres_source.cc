#include "apps/lib/import/postgres/slot.h"
#include "apps/lib/import/postgres/slot_reader.h"

#include <weir/import/postgres_source.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir {
namespace importing {
namespace {

constexpr int kServerVersionMin = 14;
constexpr int kServerVersionTested = 18;
constexpr int kFailoverSlotsVersion = 17;
constexpr Duration kSlotDelayWarned = std::chrono::seconds(10);

using MaybePosition = std::optional<std::string>;

// Connects, commits the name of the slot, creates it, and then leaves the work to a SlotReader.
class PostgresSource final : public ImportSource {
 public:
  explicit PostgresSource(PostgresSourceOptions options)
      : options_(std::move(options)), problems_(options_.timeout) {}

  std::string name() const override {
    return fmt::format("publication {} ({})", options_.publication,
                       exporting::database_of(options_.connection));
  }

  Status open(const std::string& import_name, const MaybePosition& stored) override {
    WEIR_TRY_ASSIGN(position_, stored ? SourcePosition::decode(*stored) : fresh_);
    WEIR_TRY_ASSIGN(sql_, connect(Connection::Purpose::kImport));
    if (position_.lsn != 0) {
      WEIR_TRY_ASSIGN(replication_, connect(Connection::Purpose::kReplication));
      WEIR_TRY(check_continuity(*sql_, *replication_, position_).status());
    }
    catalog_.emplace(*sql_, options_.publication);
    // Before the slot exists, a refusal costs nothing, and somebody is there to read it.
    const Status ready = position_.lsn == 0 ? catalog_->check_all() : catalog_->check_server();
    if (!ready.ok()) {
      return has_run_ ? as_outage(ready.error()) : ready.error();
    }
    has_topics_ = false;
    if (position_.lsn == 0) {
      WEIR_TRY_ASSIGN(replication_, connect(Connection::Purpose::kReplication));
    }
    WEIR_TRY(stored ? check_slot_name() : choose_slot(import_name));
    if (sql_->server_version() > kServerVersionTested && !has_run_) {
      WEIR_WARN(
          "PostgreSQL {} is newer than the versions that this import knows, up to {}, so new "
          "features of publications can make topics differ from tables; upgrade Weir",
          sql_->server_version(), kServerVersionTested);
    }
    tables_.emplace(import_name, *sql_, *catalog_, position_, problems_);
    return {};
  }

  Result<MaybePosition> read(ImportWriter& out, Duration timeout) override {
    if (reader_) {
      WEIR_TRY_ASSIGN(const bool is_due, reader_->read(out, timeout));
      retained_bytes_ = reader_->retained_bytes();
      has_run_ = true;
      return is_due ? MaybePosition(tables_->encode_position()) : std::nullopt;
    }
    if (!std::exchange(has_topics_, true)) {
      // A position would end an outage, although the stream may still be stuck.
      WEIR_TRY_ASSIGN(const TableSet::Update update, tables_->update(out));
      return update.has_changed || position_.lsn == 0 ? MaybePosition(tables_->encode_position())
                                                      : std::nullopt;
    }
    if (position_.lsn == 0) {
      WEIR_TRY(create_slot(timeout));
      return position_.lsn == 0 ? std::nullopt : MaybePosition(tables_->encode_position());
    }
    reader_.emplace(SlotReader::Ports{*sql_, *replication_, options_, *catalog_, problems_,
                                      [this] { return reconnect(); }},
                    position_, *tables_);
    WEIR_TRY(reader_->start());
    return MaybePosition();
  }

  bool is_caught_up() const override { return reader_ && reader_->is_caught_up(); }
  bool supports_steps() const override { return true; }
  Result<bool> is_consistent() override { return reader_ ? reader_->is_consistent() : false; }
  Status keep_alive() override { return reader_ ? reader_->keep_alive() : Status(); }
  std::vector<std::string> stalled_topics() const override { return problems_.stalled_topics(); }
  std::vector<std::string> problems() const override { return problems_.texts(); }
  Status check_complete() const override { return problems_.check_complete(); }
  std::optional<std::uint64_t> retained_bytes() const override { return retained_bytes_; }

  Status confirm(const std::string& /*position*/) override {
    return reader_ ? reader_->confirm() : Status();
  }

  void close() override {
    if (reader_) {
      reader_->stop();
    }
    reader_.reset();
    tables_.reset();
    catalog_.reset();
    creating_since_.reset();
    replication_.reset();
    sql_.reset();
  }

  Result<Use> use_of(const std::string& stored) override {
    WEIR_TRY_ASSIGN(const SourcePosition position, SourcePosition::decode(stored));
    retained_bytes_ = retained_bytes_.value_or(0);
    WEIR_TRY_ASSIGN(sql_, sql_ ? std::move(sql_) : connect(Connection::Purpose::kImport));
    WEIR_TRY_ASSIGN(const auto slot, SlotState::of(*sql_, position.slot));
    return slot && slot->reader != 0 ? Use::kTaken : Use::kFree;
  }

  // The new position knows which topics are this import's, and their keys.
  Status start_over(const std::string& stored) override {
    WEIR_TRY_ASSIGN(const SourcePosition position, SourcePosition::decode(stored));
    replaced_slot_ = position.slot;
    for (const auto& [topic, table] : position.tables) {
      fresh_.tables[topic].form = table.form;
    }
    retained_bytes_ = retained_bytes_.value_or(0);
    return {};
  }

  Status release(const std::string& stored, bool is_restored) override {
    WEIR_TRY_ASSIGN(const SourcePosition position, SourcePosition::decode(stored));
    WEIR_TRY_ASSIGN(const auto sql, connect(Connection::Purpose::kImport));
    WEIR_TRY(release_slot(*sql, position, is_restored));
    WEIR_TRY_ASSIGN(const auto kept, SlotState::of(*sql, position.slot));
    if (kept && !replaced_slot_.empty() && position.slot == options_.slot) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("slot {} is kept, so --resync cannot use its name; choose another "
                               "--slot, or drop it as the warning says",
                               position.slot));
    }
    return {};
  }

 private:
  Status choose_slot(const std::string& import_name) {
    const std::string& chosen = options_.slot;
    position_.slot = chosen.empty() ? new_slot_name(import_name) : chosen;
    if (chosen.size() > exporting::kIdentifierBytesMax ||
        chosen.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos) {
      return Error(Errc::kInvalidConfig,
                   "the name of a slot must have 1 to 63 of the characters [a-z0-9_]");
    }
    // release() deals with the import's own.
    return chosen.empty() || chosen == replaced_slot_ ? Status() : check_chosen_slot(*sql_, chosen);
  }

  Status check_slot_name() const {
    if (options_.slot.empty() || options_.slot == position_.slot) {
      return {};
    }
    return Error(Errc::kInvalidConfig,
                 fmt::format("this import has the slot {}; omit --slot, or start it once with "
                             "--resync to copy the tables again with the new one",
                             position_.slot));
  }

  Status reconnect() {
    WEIR_TRY_ASSIGN(const auto fresh, connect(Connection::Purpose::kReplication));
    *replication_ = std::move(*fresh);
    return {};
  }

  // A mark must reach the WAL at once, and must not wait for a standby.
  Result<std::unique_ptr<Connection>> connect(Connection::Purpose purpose) const {
    const auto timeout_ms = options_.timeout / std::chrono::milliseconds(1);
    if (options_.publication.empty() || options_.publication.find('\0') != std::string::npos ||
        timeout_ms < 1000 || options_.timeout > std::chrono::days(7)) {
      return Error(Errc::kInvalidConfig,
                   "an import needs the name of a publication, and a timeout of 1 s to 7 days");
    }
    WEIR_TRY_ASSIGN(auto connection,
                    Connection::open(options_.connection, options_.timeout, purpose));
    if (connection->server_version() < kServerVersionMin) {
      return Error(Errc::kUnsupported,
                   fmt::format("an import needs PostgreSQL {} or later, and the server has {}",
                               kServerVersionMin, connection->server_version()));
    }
    WEIR_TRY(connection->execute(
        purpose == Connection::Purpose::kReplication
            ? fmt::format("{}; SET wal_sender_timeout = {}; SET statement_timeout = 0; SET "
                          "lock_timeout = 0",
                          kSessionSettings, timeout_ms)
            : fmt::format("{}; SET statement_timeout = {}; SET lock_timeout = '1s'; SET jit = off; "
                          "SET synchronous_commit = local",
                          kSessionSettings, timeout_ms)));
    return connection;
  }

  // The server finishes it only after the open transactions have ended.
  Status create_slot(Duration wait) {
    const MonotonicTime now = system_clock().monotonic();
    if (!creating_since_) {
      WEIR_TRY_ASSIGN(const auto slot, SlotState::of(*sql_, position_.slot));
      if (slot) {
        return adopt(*slot);
      }
      WEIR_TRY(replication_->send(fmt::format(
          "CREATE_REPLICATION_SLOT {} LOGICAL pgoutput {}", position_.slot,
          replication_->server_version() >= kFailoverSlotsVersion ? "(SNAPSHOT 'nothing', FAILOVER)"
                                                                  : "NOEXPORT_SNAPSHOT")));
      creating_since_ = now;
    }
    WEIR_TRY_ASSIGN(const bool has_answered, replication_->await_result(wait));
    if (has_answered) {
      creating_since_.reset();
      return replication_->finish().status();
    }
    if (now - *creating_since_ >= kSlotDelayWarned) {
      WEIR_TRY_ASSIGN(const std::string owners, oldest_transactions(*sql_));
      WEIR_WARN("slot {} waits until open transactions have ended; the oldest: {}", position_.slot,
                owners);
      creating_since_ = now + std::chrono::minutes(1);
    }
    return {};
  }

  Status adopt(const SlotState& slot) {
    if (slot.confirmed == 0 || slot.reader != 0) {
      return Error(Errc::kUnavailable, fmt::format("slot {} is being created", position_.slot));
    }
    WEIR_TRY_ASSIGN(const ServerIdentity server, ServerIdentity::of(*replication_));
    position_.system_id = server.system_id;
    position_.timeline = server.timeline;
    position_.lsn = slot.confirmed;
    WEIR_TRY_ASSIGN(const Rows limit, sql_->query("SHOW max_slot_wal_keep_size"));
    if (limit.text(0, 0) == "-1") {
      WEIR_INFO(
          "slot {} keeps all WAL while this import is stopped, which can fill the database's disk; "
          "set max_slot_wal_keep_size, and retire an import with `weir import --drop`",
          position_.slot);
    }
    return {};
  }

  const PostgresSourceOptions options_;
  SourceProblems problems_;
  SourcePosition fresh_;
  std::string replaced_slot_;  // by a resynchronization
  bool has_run_ = false;
  std::optional<std::uint64_t> retained_bytes_;

  // Of one attempt.
  SourcePosition position_;
  std::unique_ptr<Connection> sql_;
  std::unique_ptr<Connection> replication_;
  std::optional<Catalog> catalog_;
  bool has_topics_ = false;  // from the first read()
  std::optional<TableSet> tables_;
  std::optional<MonotonicTime> creating_since_;
  std::optional<SlotReader> reader_;
};

}  // namespace
}  // namespace importing

std::unique_ptr<ImportSource> make_postgres_source(PostgresSourceOptions options) {
  return std::make_unique<importing::PostgresSource>(std::move(options));
}

}  // namespace weir
