#include "apps/lib/import/postgres/table_copier.h"

#include "apps/lib/import/postgres/repair_plan.h"
#include "apps/lib/import/postgres/slot.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::importing {
namespace {

constexpr std::size_t kKeysPerLookup = 5000;
constexpr Duration kCopyDelayWarned = std::chrono::seconds(10);

// Returns whether the COPY had no more rows.
Result<bool> discard_rest_of_copy(Connection& sql) {
  for (bool is_first = true;; is_first = false) {
    WEIR_TRY_ASSIGN(const std::string_view line, sql.read_copy());
    if (line.empty()) {
      return is_first;
    }
  }
}

}  // namespace

Result<std::string> emit_mark(Connection& sql) {
  std::string mark = fmt::format("{:016x}", entropy_seed());
  WEIR_TRY(sql.execute("SELECT pg_logical_emit_message(true, 'weir', $1::text)", {mark}));
  return mark;
}

void TableCopier::restart() {
  await_open_transactions();
  table_ = 0;
  mark_.clear();
  has_stream_arrived_ = false;
}

Result<bool> TableCopier::is_ready(const ImportedTable& table, MonotonicTime now) {
  if (!barrier_) {
    WEIR_TRY_ASSIGN(const Rows own, ports_.sql.query("SELECT pg_current_xact_id()"));
    barrier_ = static_cast<Xid>(own.integer(0, 0));
  }
  WEIR_TRY_ASSIGN(const SourceSnapshot snapshot, SourceSnapshot::of(ports_.sql));
  if (ports_.streamed.are_seen_by(snapshot) &&
      (has_passed_barrier_ || snapshot.sees_all_through(*barrier_))) {
    has_passed_barrier_ = true;
    waits_since_.reset();
    WEIR_TRY_ASSIGN(mark_, has_stream_arrived_ ? std::string() : emit_mark(ports_.sql));
    return has_stream_arrived_;
  }
  waits_since_ = waits_since_.value_or(now);
  const Duration waited = now - *waits_since_;
  due_ = now + std::min<Duration>(waited / 4, std::chrono::milliseconds(500));
  if (waited >= kCopyDelayWarned && !std::exchange(has_warned_, true)) {
    WEIR_TRY_ASSIGN(const std::string owners, oldest_transactions(ports_.sql));
    ports_.problems.set(
        SourceProblems::Kind::kDelayed, "",
        fmt::format("the copy of table {} waits until open transactions have ended; the oldest: {}",
                    table.catalog.text(), owners));
  }
  return false;
}

Status TableCopier::read_rows(const ImportedTable& table, TableSql& statements, Pace& pace) {
  WEIR_ASSERT(pace.rows > 0 && pace.keys > 0);
  const std::set<std::string>& lacking = table.position->lacking;
  const auto count = static_cast<std::ptrdiff_t>(std::min(pace.keys, lacking.size()));
  answered_ = {lacking.begin(), std::next(lacking.begin(), count)};
  WEIR_TRY(pace.job == Job::kCopy ? statements.copy_next(*table.position->copy, pace.rows)
                                  : statements.copy_keys(answered_));
  WEIR_TRY_ASSIGN(const bool has_ended, chunk_.read(ports_.sql, *encoder_));
  WEIR_TRY_ASSIGN(const bool has_all, has_ended ? true : discard_rest_of_copy(ports_.sql));
  if (pace.job == Job::kCopy) {
    is_last_ = has_all && chunk_.size() < pace.rows;
    pace.rows = is_last_ ? Pace().rows : chunk_.rows_that_fit();
  } else if (has_all) {
    pace.keys = std::min(Pace().keys, chunk_.rows_that_fit());
  } else {
    pace.keys = std::max<std::size_t>(1, chunk_.size() / 2);
    answered_.clear();
    chunk_.clear();
  }
  return {};
}

Status TableCopier::read_absent(const ImportedTable& table, TableSql& statements,
                                std::span<const std::string> keys) {
  chunk_.clear();
  for (std::size_t at = 0; at < keys.size(); at += kKeysPerLookup) {
    const auto absent =
        statements.absent_keys(keys.subspan(at, std::min(kKeysPerLookup, keys.size() - at)));
    if (!absent.ok()) {
      if (!is_retriable(absent.error().code())) {
        plan_new_copy(table.catalog, *table.position, "its partitions have changed");
      }
      return absent.error();
    }
    for (const std::string& key : *absent) {
      chunk_.add_tombstone(key);
    }
    ports_.keep_alive();
  }
  return {};
}

Status TableCopier::begin_append(TableSql& statements) {
  WEIR_TRY_ASSIGN(SourceSnapshot snapshot, SourceSnapshot::of(ports_.sql));
  WEIR_TRY_ASSIGN(const Rows end, ports_.sql.query("SELECT pg_current_wal_insert_lsn()"));
  WEIR_TRY(statements.copy_all());
  WEIR_TRY_ASSIGN(is_last_, chunk_.read(ports_.sql, *encoder_));
  appended_ = {std::move(snapshot), parse_lsn(end.text(0, 0))};
  return {};
}

// The mark is committed under the table's lock, so no DDL comes between the rows and it. Policies
// apply as they are at the lock, which the snapshot may not show.
Status TableCopier::end_reading(const PublishedTable& table) {
  WEIR_TRY_ASSIGN(std::string mark, emit_mark(ports_.sql));
  WEIR_TRY(ports_.sql.execute("COMMIT"));
  if (!table.policies.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<PublishedTable> now, ports_.catalog.tables(table.oid));
    if (now.empty() || now.front().policies != table.policies) {
      return Error(Errc::kUnavailable,
                   fmt::format("the policies of table {} changed while it was read", table.text()));
    }
  }
  mark_ = std::move(mark);
  return {};
}

// Returns false if the catalog has changed. Lacking rows take turns with other work, because they
// may never end.
Result<bool> TableCopier::read_chunk(const ImportedTable& table, ImportWriter& out) {
  WEIR_ASSERT(has_passed_barrier_ && has_stream_arrived_ && mark_.empty());
  TablePosition& position = *table.position;
  Pace& pace = paces_[table.topic];
  const bool may_do_other = position.lacking.empty() || pace.job == Job::kLacking;
  pace.job = Job::kLacking;
  ImportWriter::Keys live;
  if (may_do_other && position.copy) {
    pace.job = Job::kCopy;
  } else if (may_do_other && position.prune_part) {
    pace.job = Job::kPrune;
    WEIR_TRY_ASSIGN(live, out.live_keys(table.topic, *position.prune_part, ports_.keep_alive));
    next_part_ = live.next_part;
  }
  WEIR_ASSERT(pace.job != Job::kLacking || !position.lacking.empty());
  if (position.sweep && position.is_before_copy()) {
    WEIR_TRY_ASSIGN(position.sweep->ends, out.end_offsets(table.topic));
  }
  TableSql statements(ports_.sql, table.catalog);
  WEIR_TRY_ASSIGN(const bool is_current, statements.begin(ports_.catalog));
  WEIR_TRY_ASSIGN(encoder_, RowEncoder::make(table.catalog.columns, table.catalog.key.names,
                                             position.form.key_text, ports_.types));
  if (!is_current || !encoder_) {
    return false;
  }
  if (table.catalog.has_key()) {
    WEIR_TRY(pace.job == Job::kPrune ? read_absent(table, statements, live.keys)
                                     : read_rows(table, statements, pace));
    WEIR_TRY(end_reading(table.catalog));
  } else {
    WEIR_TRY(begin_append(statements));
  }
  table_ = table.catalog.oid;
  return true;
}

Error TableCopier::note_failure(const ImportedTable& table, const Error& error) {
  Error failure = Error(error).with_context("copy table " + table.catalog.text());
  ports_.problems.on_read_failure(table.topic, failure, system_clock().monotonic() - began_at_);
  if (error.code() == Errc::kTimedOut) {
    std::size_t& rows = paces_[table.topic].rows;
    rows = std::max<std::size_t>(1, rows / 4);
  }
  return failure;
}

Result<bool> TableCopier::step(ImportWriter& out, MonotonicTime now) {
  const ImportedTable* const table = ports_.tables.next_to_read(last_table_, now);
  if (table == nullptr || !waits_since_) {
    waits_since_.reset();
    has_warned_ = false;
    ports_.problems.clear(SourceProblems::Kind::kDelayed, "");
  }
  WEIR_TRY_ASSIGN(const bool is_due,
                  table != nullptr && mark_.empty() && now >= due_ ? is_ready(*table, now) : false);
  if (!is_due) {
    return true;
  }
  last_table_ = table->catalog.oid;
  began_at_ = now;
  const Result<bool> read = read_chunk(*table, out);
  if (read.ok() && *read) {
    return true;
  }
  const Error failure =
      note_failure(*table, read.ok() ? Error(Errc::kUnavailable, "its definition keeps changing")
                                     : read.error());
  if (!ports_.sql.execute("ROLLBACK").ok()) {
    return Error(Errc::kUnavailable, failure.message());
  }
  return false;
}

void TableCopier::end_copy(const ImportedTable& table) {
  table.position->copy.reset();
  paces_.erase(table.topic);
  WEIR_INFO("table {} is copied to topic {}", table.catalog.text(), table.topic);
}

// Only an outage discards the rows that are written, so a failure is reported as one.
Status TableCopier::append(ImportWriter& out, Timestamp time) {
  WEIR_ASSERT(is_appending() && table_ != 0 && encoder_.has_value());
  const ImportedTable& table = *ports_.tables.find(table_);
  if (const Status written = chunk_.write(out, table.topic, time); !written.ok()) {
    return written.error().code() != Errc::kRecordTooLarge
               ? written
               : Error(Errc::kUnavailable, note_failure(table, written.error()).message());
  }
  if (!is_last_) {
    const Result<bool> has_ended = chunk_.read(ports_.sql, *encoder_);
    is_last_ = has_ended.ok() && *has_ended;
    return has_ended.ok()
               ? Status()
               : Error(Errc::kUnavailable, note_failure(table, has_ended.error()).message());
  }
  WEIR_TRY(end_reading(table.catalog));
  table_ = 0;
  table.position->copied = std::exchange(appended_, std::nullopt);
  table.position->form.has_inserts = true;
  ports_.problems.on_read_success(table.topic);
  end_copy(table);
  return {};
}

// The chunk's row is still written, so that one which changes all the time does not fall behind.
void TableCopier::on_lacking(std::uint32_t table, const std::string& key_literal) {
  if (table == table_) {
    answered_.erase(key_literal);
  }
}

void TableCopier::on_truncate(std::uint32_t table) {
  if (table == table_) {
    chunk_.forget_all();
  }
}

Result<bool> TableCopier::on_mark(std::string_view mark, ImportWriter& out, Timestamp time) {
  if (mark_.empty() || mark != mark_) {
    return false;
  }
  WEIR_ASSERT(!is_appending());
  mark_.clear();
  is_arrival_new_ |= !std::exchange(has_stream_arrived_, true);
  const ImportedTable* const table = ports_.tables.find(std::exchange(table_, 0));
  if (table == nullptr) {
    return true;
  }
  if (const Status written = chunk_.write(out, table->topic, time); !written.ok()) {
    WEIR_TRY(written.error().code() == Errc::kRecordTooLarge ? Status() : written);
    std::ignore = note_failure(*table, written.error());
    return true;
  }
  TablePosition& position = *table->position;
  const Job job = paces_[table->topic].job;
  if (job == Job::kLacking) {
    std::erase_if(position.lacking,
                  [this](const std::string& key) { return answered_.contains(key); });
  } else if (job == Job::kPrune) {
    position.prune_part = next_part_;
  } else if (is_last_) {
    end_copy(*table);
  } else {
    position.copy->cursor = chunk_.cursor();
  }
  // A few rows say nothing about the copy that fails in the turns between them.
  if (job != Job::kLacking || (!position.copy && !position.prune_part)) {
    ports_.problems.on_read_success(table->topic);
  }
  return true;
}

}  // namespace weir::importing
