#include "apps/lib/import/postgres/table_copier.h"

#include "apps/lib/import/postgres/slot.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::importing {
namespace {

constexpr std::size_t kFirstChunkRows = 1000;
constexpr int kChunkFailuresMax = 5;
constexpr Duration kCopyDelayWarned = std::chrono::seconds(10);

// The stream has only the low half of a transaction id.
std::uint32_t low_xid(const Rows& rows, int row, int column) {
  return static_cast<std::uint32_t>(rows.integer(row, column));
}

bool precedes(std::uint32_t xid, std::uint32_t other) {
  return static_cast<std::int32_t>(xid - other) < 0;
}

}  // namespace

Result<std::string> emit_mark(Connection& sql) {
  std::string mark = fmt::format("{:016x}", entropy_seed());
  WEIR_TRY(sql.execute("SELECT pg_logical_emit_message(true, 'weir', $1::text)", {mark}));
  return mark;
}

void TableCopier::restart() {
  barrier_.reset();
  streamed_.clear();
  table_ = 0;
  mark_.clear();
  has_stream_arrived_ = false;
}

// A commit is streamed before it is visible, for as long as it waits for a synchronous standby.
Result<bool> TableCopier::sees_streamed() {
  WEIR_TRY_ASSIGN(const Rows snapshot,
                  sql_.query("SELECT pg_snapshot_xmin(s), pg_snapshot_xmax(s), xid FROM "
                             "pg_current_snapshot() s LEFT JOIN pg_snapshot_xip(s) xid ON true"));
  std::vector<std::uint32_t> open;
  for (int i = 0; i < snapshot.size() && !snapshot.is_null(i, 2); ++i) {
    open.push_back(low_xid(snapshot, i, 2));
  }
  const std::uint32_t end = low_xid(snapshot, 0, 1);
  std::erase_if(streamed_, [&](std::uint32_t xid) {
    return precedes(xid, end) && std::ranges::find(open, xid) == open.end();
  });
  if (barrier_ && !precedes(*barrier_, low_xid(snapshot, 0, 0))) {
    return false;
  }
  barrier_ = low_xid(snapshot, 0, 0) - 1;  // or it would seem recent again after a wraparound
  return streamed_.empty();
}

// The lock precedes the snapshot, because an older snapshot would find a rewritten table empty.
Status TableCopier::read_chunk(const ImportedTable& table, ImportWriter& out) {
  const PublishedTable& catalog = table.catalog;
  WEIR_TRY_ASSIGN(
      const Rows locked,
      sql_.query(fmt::format("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK {}{} IN "
                             "ACCESS SHARE MODE; SELECT {}::regclass::oid",
                             catalog.is_partitioned ? "" : "ONLY ", catalog.sql(),
                             quote_literal(catalog.sql()))));
  if (locked.integer(0, 0) != catalog.oid) {
    return Error(Errc::kUnavailable, "it was replaced");
  }
  WEIR_TRY_ASSIGN(const bool is_current, sees_streamed());
  if (!is_current || !has_stream_arrived_) {
    WEIR_TRY(sql_.execute("COMMIT"));
    WEIR_TRY_ASSIGN(mark_, is_current ? emit_mark(sql_) : std::string());
    return {};
  }
  TablePosition& position = *table.position;
  if (position.sweep && position.copies_from == 0 && position.cursor.empty()) {
    WEIR_TRY_ASSIGN(position.sweep->ends, out.end_offsets(table.topic));
  }
  const bool continues = !position.cursor.empty() && position.cursor == chunk_.cursor();
  WEIR_TRY(chunk_.read(sql_, types_, catalog, position,
                       continues ? chunk_.rows_that_fit() : kFirstChunkRows));
  WEIR_TRY(sql_.execute("COMMIT"));
  WEIR_TRY_ASSIGN(mark_, emit_mark(sql_));
  table_ = catalog.oid;
  return {};
}

Result<bool> TableCopier::step(const ImportedTable& table, ImportWriter& out, MonotonicTime now) {
  if (!mark_.empty() || now < due_) {
    return true;
  }
  if (!barrier_) {
    WEIR_TRY_ASSIGN(const Rows own, sql_.query("SELECT pg_current_xact_id()"));
    barrier_ = low_xid(own, 0, 0);
  }
  const Status read = read_chunk(table, out);
  if (read.ok() && !mark_.empty()) {
    waits_since_.reset();
    failures_ = 0;
    return true;
  }
  if (read.ok()) {
    WEIR_TRY(warn_of_delay(table, now));
    return true;
  }
  Error error = Error(read.error()).with_context("copy table " + json_string(table.catalog.text()));
  if (!sql_.execute("ROLLBACK").ok() ||
      (++failures_ >= kChunkFailuresMax && !is_retriable(error.code()))) {
    return error;
  }
  restart();
  if (failures_ == kChunkFailuresMax) {
    WEIR_WARN("{}; the stream continues, and the copy is retried", error.message());
  }
  due_ = system_clock().monotonic() + std::min(failures_, 20) * std::chrono::milliseconds(250);
  return false;
}

Status TableCopier::warn_of_delay(const ImportedTable& table, MonotonicTime now) {
  has_warned_ = has_warned_ && waits_since_.has_value();
  waits_since_ = waits_since_.value_or(now);
  const Duration waited = now - *waits_since_;
  due_ = now + std::min<Duration>(waited / 4, std::chrono::milliseconds(500));
  if (waited >= kCopyDelayWarned && !std::exchange(has_warned_, true)) {
    WEIR_TRY_ASSIGN(const std::string owners, oldest_transactions(sql_));
    WEIR_WARN("the copy of table {} waits until open transactions have ended; the oldest: {}",
              json_string(table.catalog.text()), owners);
  }
  return {};
}

void TableCopier::on_truncate(std::uint32_t table) {
  if (table == table_) {
    chunk_.forget_all();
  }
}

Result<bool> TableCopier::on_mark(std::string_view mark, const TableSet& tables, ImportWriter& out,
                                  Timestamp time) {
  if (mark_.empty() || mark != mark_) {
    return false;
  }
  mark_.clear();
  has_stream_arrived_ = true;
  const ImportedTable* const table = tables.find(std::exchange(table_, 0));
  if (table == nullptr) {
    return true;
  }
  WEIR_TRY(chunk_.write(out, table->topic, time));
  table->position->cursor = chunk_.cursor();
  if (chunk_.is_last()) {
    table->position->copies_from.reset();
    table->position->cursor.clear();
    WEIR_INFO("table {} is copied", json_string(table->catalog.text()));
  }
  return true;
}

}  // namespace weir::importing
