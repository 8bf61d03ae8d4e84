#include "apps/lib/import/postgres/slot.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <cctype>
#include <charconv>
#include <sstream>

namespace weir::importing {
namespace {

// Where the server's history left the timeline; nullopt if it never was on it.
Result<std::optional<Lsn>> end_of_timeline(Connection& replication, std::int64_t timeline,
                                           const ServerIdentity& server) {
  if (timeline > server.timeline) {
    return std::optional<Lsn>();
  }
  WEIR_TRY_ASSIGN(const Rows file,
                  replication.query(fmt::format("TIMELINE_HISTORY {}", server.timeline)));
  std::istringstream history(file.text(0, 1));
  for (std::string line; std::getline(history, line);) {
    if (exporting::leading_integer(line) == timeline) {
      return std::optional(parse_lsn(std::string_view(line).substr(line.find('\t') + 1)));
    }
  }
  return std::optional<Lsn>();
}

}  // namespace

Lsn parse_lsn(std::string_view text) {
  const auto half = [](std::string_view digits) {
    std::uint32_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
    return Lsn{number};
  };
  return (half(text) << 32U) | half(text.substr(text.find('/') + 1));
}

std::string lsn_text(Lsn lsn) {
  return fmt::format("{:X}/{:X}", lsn >> 32U, lsn & UINT32_MAX);
}

Result<ServerIdentity> ServerIdentity::of(Connection& replication) {
  WEIR_TRY_ASSIGN(const Rows row, replication.query("IDENTIFY_SYSTEM"));
  return ServerIdentity{row.text(0, 0), row.integer(0, 1), parse_lsn(row.text(0, 2))};
}

Result<std::optional<SlotState>> SlotState::of(Connection& sql, const std::string& slot) {
  WEIR_TRY_ASSIGN(
      const Rows row,
      sql.query(
          "SELECT active_pid, wal_status = 'lost', confirmed_flush_lsn, greatest(0, "
          "pg_current_wal_lsn() - restart_lsn) FROM pg_replication_slots WHERE slot_name = $1 "
          "AND database = current_database()",
          {slot}));
  if (row.size() == 0) {
    return std::optional<SlotState>();
  }
  return std::optional(SlotState{row.integer(0, 0), row.is_true(0, 1), parse_lsn(row.text(0, 2)),
                                 static_cast<std::uint64_t>(row.integer(0, 3))});
}

std::string new_slot_name(std::string_view import_name) {
  constexpr std::size_t kNameBytesKept = 40;
  std::string name = "weir_";
  for (const char byte : import_name.substr(0, kNameBytesKept)) {
    const auto letter = static_cast<unsigned char>(byte);
    name += std::isalnum(letter) != 0 ? static_cast<char>(std::tolower(letter)) : '_';
  }
  return fmt::format("{}_{:016x}", name, entropy_seed());
}

Status check_chosen_slot(Connection& sql, const std::string& slot) {
  WEIR_TRY_ASSIGN(const Rows row, sql.query(R"sql(
    SELECT CASE WHEN (plugin, database) IS DISTINCT FROM ('pgoutput', current_database())
                THEN 'is not a pgoutput slot of this database'
                WHEN active THEN 'has a reader' WHEN wal_status = 'lost' THEN 'has lost its WAL' END
    FROM pg_replication_slots WHERE slot_name = $1)sql",
                                            {slot}));
  if (row.size() == 1 && !row.is_null(0, 0)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("slot {} exists and {}; drop it, or choose another --slot", slot,
                             row.text(0, 0)));
  }
  if (row.size() == 1) {
    WEIR_WARN("slot {} exists, and this import takes it over; nothing else may read it", slot);
  }
  return {};
}

Error discontinuity(const std::string& cause) {
  return {Errc::kOffsetOutOfRange,
          cause + "; to copy the tables again, start the import once with --resync"};
}

Result<Continuation> check_continuity(Connection& sql, Connection& replication,
                                      const SourcePosition& position) {
  WEIR_TRY_ASSIGN(const std::optional<SlotState> slot, SlotState::of(sql, position.slot));
  WEIR_TRY_ASSIGN(const ServerIdentity server, ServerIdentity::of(replication));
  if (server.system_id != position.system_id) {
    return discontinuity("this is not the PostgreSQL cluster that was imported before");
  }
  if (!slot) {
    return discontinuity(
        fmt::format("the database has no replication slot {}: it was dropped, as Patroni does "
                    "unless ignore_slots matches it, or lost in a failover, or this is another "
                    "database",
                    position.slot));
  }
  if (slot->is_lost) {
    return discontinuity(
        fmt::format("the server has removed WAL that slot {} needs; see max_slot_wal_keep_size",
                    position.slot));
  }
  if (slot->confirmed > position.lsn) {
    return discontinuity(fmt::format(
        "slot {} is at {}, after the imported position {}: it was recreated, or a copy of this log "
        "has read it",
        position.slot, lsn_text(slot->confirmed), lsn_text(position.lsn)));
  }
  std::optional<Lsn> shared_end = server.flushed;
  if (server.timeline != position.timeline) {
    WEIR_TRY_ASSIGN(shared_end, end_of_timeline(replication, position.timeline, server));
  }
  if (!shared_end || position.last_commit.lsn >= *shared_end || slot->confirmed > *shared_end) {
    return discontinuity(
        "the database lacks transactions that were imported: it was restored, or has failed over "
        "to "
        "a standby that was behind");
  }
  return Continuation{server.timeline, *slot};
}

Status release_slot(Connection& sql, const SourcePosition& position, bool is_restored) {
  const std::string drop =
      fmt::format("SELECT pg_drop_replication_slot({});", quote_literal(position.slot));
  WEIR_TRY_ASSIGN(const std::optional<SlotState> slot, SlotState::of(sql, position.slot));
  const bool is_ahead = slot && position.lsn != 0 && slot->confirmed > position.lsn;
  if (slot && slot->reader == 0 && !is_restored && (slot->is_lost || !is_ahead)) {
    return sql.execute(drop);
  }
  if (slot) {
    WEIR_WARN(
        "the earlier slot is kept, because the original of this log may need it. If it does not, "
        "the slot fills the database's disk until you run: {}",
        drop);
  } else if (position.lsn != 0) {
    return Error(
        Errc::kNotFound,
        "this database does not have the import's earlier slot. If another one does, run there: " +
            drop);
  }
  return {};
}

Result<bool> is_named_as_standby(Connection& sql) {
  WEIR_TRY_ASSIGN(const Rows row, sql.query(R"sql(
    SELECT FROM regexp_matches(current_setting('synchronous_standby_names'), '"[^"]*"|[^\s,()]+', 'g') name
    WHERE lower(btrim(name[1], '"')) IN ('*', lower(current_setting('application_name'))))sql"));
  return row.size() > 0;
}

Result<bool> may_keep_stale_catalog(Connection& sql) {
  WEIR_TRY_ASSIGN(const Rows row, sql.query(R"sql(
    SELECT FROM unnest('{140018, 150013, 160009, 170005}'::int[]) fixed
    WHERE current_setting('server_version_num')::int BETWEEN fixed / 100 * 100 AND fixed - 1)sql"));
  return row.size() > 0;
}

Result<std::optional<std::string>> awaited_standbys(Connection& sql, std::int64_t sender) {
  WEIR_TRY_ASSIGN(const Rows row, sql.query(R"sql(
    SELECT current_setting('synchronized_standby_slots', true) FROM pg_stat_activity
    WHERE pid = $1 AND wait_event = 'WaitForStandbyConfirmation')sql",
                                            {std::to_string(sender)}));
  return row.size() == 0 ? std::nullopt : std::optional(row.text(0, 0));
}

Result<std::string> oldest_transactions(Connection& sql) {
  WEIR_TRY_ASSIGN(const Rows row, sql.query(R"sql(
    SELECT coalesce(string_agg(owner, ', '), 'none') FROM (
      SELECT format('process %s of user %s', pid, usename), age(backend_xid) FROM pg_stat_activity
      WHERE backend_xid IS NOT NULL
      UNION ALL SELECT format('prepared transaction %L', gid), age(transaction) FROM pg_prepared_xacts
      ORDER BY 2 DESC LIMIT 3) oldest (owner))sql"));
  return row.text(0, 0);
}

}  // namespace weir::importing
