#include "apps/lib/import/postgres/slot_reader.h"

#include "apps/lib/import/postgres/slot.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::importing {
namespace {

constexpr Duration kBusyCommitInterval = std::chrono::milliseconds(100);
constexpr Duration kIdleCommitInterval = std::chrono::seconds(10);
constexpr Duration kCatalogInterval = std::chrono::seconds(10);
constexpr Duration kSenderInterval = std::chrono::seconds(5);
constexpr Duration kCatalogCheckDelay = std::chrono::seconds(1);
// The server sends each message by itself. A pause lets one system call receive many.
constexpr Duration kReceivePause = std::chrono::milliseconds(1);
constexpr Duration kLackingReported = std::chrono::minutes(1);
constexpr int kMessagesPerClockRead = 64;

Timestamp commit_timestamp(std::int64_t time) {
  constexpr Timestamp kYear2000 = 946'684'800'000;
  return kYear2000 + (time / 1000);
}

Error other_reader(const std::string& slot) {
  return {Errc::kUnavailable,
          fmt::format("slot {} has another reader, or the connections lead to different "
                      "servers; connect without a pooler",
                      slot)};
}

}  // namespace

// A walsender that has failed has released the slot. Its error follows the messages that it has sent.
Error SlotReader::explain_lost_slot() {
  const MonotonicTime until = system_clock().monotonic() + std::chrono::seconds(5);
  while (system_clock().monotonic() < until) {
    if (const auto message = stream_.next(kBusyCommitInterval); !message.ok()) {
      return message.error();
    }
  }
  return other_reader(position_.slot);
}

Status SlotReader::acquire() {
  WEIR_TRY_ASSIGN(const Continuation before,
                  check_continuity(ports_.sql, ports_.replication, position_));
  // Such a database accepts any bytes, and one row that is not UTF-8 would end the stream for good.
  WEIR_TRY_ASSIGN(const Rows encoding, ports_.sql.query("SHOW server_encoding"));
  if (encoding.text(0, 0) == "SQL_ASCII") {
    WEIR_TRY(ports_.replication.execute("SET client_encoding = 'SQL_ASCII'"));
    changes_.validate_text();
  }
  Status started =
      stream_.start(position_.slot, ports_.options.publication, position_.last_commit.lsn);
  // Only a slot that this connection holds cannot move any more.
  WEIR_TRY_ASSIGN(const auto slot, SlotState::of(ports_.sql, position_.slot));
  if (!started.ok() && before.slot.reader == 0 && (!slot || slot->reader == 0)) {
    return started;
  }
  if (!slot || slot->reader != ports_.replication.server_process() ||
      slot->confirmed != before.slot.confirmed) {
    return started.ok() && slot && slot->reader == 0 ? explain_lost_slot()
                                                     : other_reader(position_.slot);
  }
  WEIR_TRY(std::move(started));
  time_ = position_.last_commit.time;
  position_.timeline = before.timeline;
  position_.lsn = slot->confirmed;
  awaits_last_commit_ = position_.last_commit.lsn >= slot->confirmed;
  retained_bytes_ = slot->retained_bytes;
  return {};
}

// A transaction that was open while a table was published can leave the sender with the earlier
// catalog. The stream has passed those now, and a new sender skips them. Whatever the old one has
// withheld must be visible to the copy.
Status SlotReader::renew_stream() {
  WEIR_ASSERT(!transaction_.has_value());
  WEIR_TRY_ASSIGN(const bool is_affected, may_keep_stale_catalog(ports_.sql));
  if (!is_affected) {
    return {};
  }
  stop();
  WEIR_TRY(ports_.reconnect());
  copier_.await_open_transactions();
  return acquire();
}

Status SlotReader::start() {
  WEIR_TRY(acquire());
  catalog_due_ = system_clock().monotonic() + kCatalogInterval;
  WEIR_TRY_ASSIGN(end_mark_, emit_mark(ports_.sql));
  return check_standby();
}

Status SlotReader::check_standby() {
  WEIR_TRY_ASSIGN(is_standby_, is_named_as_standby(ports_.sql));
  if (is_standby_) {
    ports_.problems.set(
        SourceProblems::Kind::kStandby, "",
        "synchronous_standby_names matches the import, so it can acknowledge commits that no "
        "standby has; list only the names of the standbys in that setting");
    commit_within(Duration::zero());
  } else {
    ports_.problems.clear(SourceProblems::Kind::kStandby, "");
  }
  return {};
}

// Such a sender answers keepalives. A short wait is normal.
Status SlotReader::check_withheld(MonotonicTime now) {
  sender_due_ = now + std::min(kSenderInterval, ports_.options.timeout / 4);
  WEIR_TRY_ASSIGN(const auto slots,
                  awaited_standbys(ports_.sql, ports_.replication.server_process()));
  if (!slots || !withheld_ || withheld_->second != position_.lsn) {
    withheld_ = slots ? std::optional(std::pair(now, position_.lsn)) : std::nullopt;
    ports_.problems.clear(SourceProblems::Kind::kWithheld, "");
    return {};
  }
  const Error error(
      Errc::kUnavailable,
      fmt::format("PostgreSQL withholds all changes until the standbys of "
                  "synchronized_standby_slots ({}) have them; start those standbys, or remove "
                  "their slots from that setting",
                  *slots));
  ports_.problems.set(SourceProblems::Kind::kWithheld, "", error);
  return now - withheld_->first >= ports_.options.timeout ? error : Status();
}

bool SlotReader::is_caught_up() const {
  return end_mark_.empty() && !transaction_ && !has_records_ && !copier_.is_appending() &&
         !tables_.has_work();
}

// The catalog is read after the position, so it shows all DDL before it, also in a backlog.
Result<bool> SlotReader::is_consistent() {
  if (awaits_last_commit_ || has_records_ || copier_.is_appending() || tables_.has_work()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const bool is_visible, streamed_.await_visible(ports_.sql));
  WEIR_TRY_ASSIGN(const bool is_current, tables_.is_current());
  catalog_due_ = is_current ? catalog_due_ : MonotonicTime();
  return is_visible && is_current;
}

void SlotReader::commit_within(Duration time) {
  commit_due_ = std::min(commit_due_, system_clock().monotonic() + time);
}

Status SlotReader::confirm() {
  has_records_ = false;
  commit_due_ = MonotonicTime::max();
  return stream_.confirm(position_.lsn);
}

Status SlotReader::check_catalog(ImportWriter& out, MonotonicTime now) {
  catalog_due_ = now + kCatalogInterval;
  WEIR_TRY_ASSIGN(const auto slot, SlotState::of(ports_.sql, position_.slot));
  retained_bytes_ = slot ? slot->retained_bytes : 0;
  WEIR_TRY(check_standby());
  ports_.problems.expire(SourceProblems::Kind::kLacksValues, now - kLackingReported);
  if (const Status ready = ports_.catalog.check_server(); !ready.ok()) {
    return as_outage(ready.error());
  }
  // If the catalog does not show the stream's DDL yet, that only costs a copy.
  WEIR_TRY(streamed_.await_visible(ports_.sql).status());
  WEIR_TRY_ASSIGN(const TableSet::Update update, tables_.update(out));
  if (update.has_new_catalog) {
    changes_.forget_encoders();
  }
  if (update.has_new_copy) {
    copier_.restart();
  }
  // A new table is known to the position before its topic has records.
  if (update.has_changed) {
    commit_within(Duration::zero());
    has_records_ = true;
  }
  return {};
}

Status SlotReader::sweep(const ImportedTable& table, ImportWriter& out) {
  std::optional<TableSweep>& sweep = table.position->sweep;
  WEIR_ASSERT(sweep.has_value() && !table.position->copies_all());
  WEIR_TRY_ASSIGN(const auto next,
                  out.sweep(table.topic, sweep->ends, sweep->part, commit_timestamp(time_)));
  sweep->part = next.value_or(0);
  if (!next) {
    sweep.reset();
  }
  commit_within(Duration::zero());
  has_records_ = true;
  return {};
}

Status SlotReader::work_between_transactions(ImportWriter& out, MonotonicTime now) {
  if (copier_.take_arrival()) {
    return renew_stream();
  }
  if (now >= catalog_due_ || tables_.has_doubts()) {
    return check_catalog(out, now);
  }
  if (const ImportedTable* const stale = tables_.next_to_sweep()) {
    return sweep(*stale, out);
  }
  WEIR_TRY_ASSIGN(const bool is_known, copier_.step(out, now));
  catalog_due_ = is_known ? catalog_due_ : now;
  return {};
}

Result<bool> SlotReader::append(ImportWriter& out) {
  WEIR_ASSERT(!transaction_.has_value());
  WEIR_TRY(keep_alive());
  has_records_ = true;
  WEIR_TRY(copier_.append(out, commit_timestamp(time_)));
  return !copier_.is_appending();
}

Result<bool> SlotReader::read(ImportWriter& out, Duration timeout) {
  MonotonicTime now = system_clock().monotonic();
  const MonotonicTime deadline = now + timeout;
  WEIR_TRY(stream_.keep_alive(now));
  if (!transaction_ && !has_records_ && !awaits_last_commit_) {
    WEIR_TRY(work_between_transactions(out, now));
    now = system_clock().monotonic();
  }
  if (copier_.is_appending()) {
    return append(out);
  }
  WEIR_TRY(now >= sender_due_ ? check_withheld(now) : Status());
  for (int count = 1; transaction_ || now < commit_due_; ++count) {
    if (now >= deadline && count > 1) {
      return false;
    }
    WEIR_TRY_ASSIGN(bool has_received, receive(out, Duration::zero()));
    if (!has_received && (transaction_ || has_records_)) {
      internal::pause_for(kReceivePause);
      WEIR_TRY_ASSIGN(has_received, receive(out, Duration::zero()));
    }
    const bool is_awaited = is_standby_ && commit_due_ != MonotonicTime::max();
    if (!has_received && !transaction_ && (has_records_ || is_awaited)) {
      break;
    }
    WEIR_TRY(has_received ? Status() : receive(out, deadline - now).status());
    if (!has_received || !transaction_ || count % kMessagesPerClockRead == 0) {
      now = system_clock().monotonic();
    }
  }
  WEIR_ASSERT(!transaction_.has_value() && !copier_.is_appending());
  return true;
}

Result<bool> SlotReader::receive(ImportWriter& out, Duration wait) {
  WEIR_TRY_ASSIGN(const StreamMessage* const message, stream_.next(wait));
  WEIR_TRY(message != nullptr ? handle(*message, out) : Status());
  return message != nullptr;
}

// Everything before `lsn` has been received.
Status SlotReader::pass(Lsn lsn) {
  if (awaits_last_commit_ && lsn > position_.last_commit.lsn) {
    return discontinuity(
        "the WAL lacks the last imported transaction, so the database was restored");
  }
  if (lsn > position_.lsn) {
    position_.lsn = lsn;
    commit_within(is_standby_ ? kBusyCommitInterval : kIdleCommitInterval);
  }
  return {};
}

Status SlotReader::handle(const StreamMessage& message, ImportWriter& out) {
  using Kind = StreamMessage::Kind;
  switch (message.kind) {
    case Kind::kKeepalive:
      WEIR_TRY(transaction_ ? Status() : pass(message.lsn));
      // A server that stops waits until everything that it has sent is confirmed.
      if (message.wants_reply && !transaction_ && commit_due_ != MonotonicTime::max()) {
        commit_within(Duration::zero());
        return {};
      }
      return message.wants_reply ? stream_.reply() : Status();
    case Kind::kBegin:
      transaction_ = {message.lsn, message.time};
      time_ = std::max(time_, message.time);
      streamed_.add(message.xid);
      changes_.begin(message.xid, message.lsn);
      return {};
    case Kind::kCommit:
      awaits_last_commit_ = awaits_last_commit_ && transaction_ != position_.last_commit;
      transaction_.reset();
      return pass(message.lsn);
    case Kind::kRelation:
      changes_.describe(message);
      catalog_due_ = std::min(catalog_due_, system_clock().monotonic() + kCatalogCheckDelay);
      return {};
    default:
      break;
  }
  WEIR_TRY_ASSIGN(const bool has_effect,
                  transaction_ && !awaits_last_commit_ ? apply(message, out) : false);
  if (has_effect) {
    position_.last_commit = *transaction_;
    if (!std::exchange(has_records_, true)) {
      commit_within(kBusyCommitInterval);
    }
  }
  return {};
}

Result<bool> SlotReader::apply(const StreamMessage& message, ImportWriter& out) {
  using Kind = StreamMessage::Kind;
  const Timestamp time = commit_timestamp(time_);
  switch (message.kind) {
    case Kind::kInsert:
    case Kind::kUpdate:
    case Kind::kDelete:
      return changes_.write(message, time, out);
    case Kind::kTruncate:
      return changes_.truncate(message, out);
    case Kind::kMessage: {
      const bool is_end = !end_mark_.empty() && message.content == end_mark_;
      end_mark_.erase(0, is_end ? std::string::npos : 0);
      WEIR_TRY_ASSIGN(const bool is_chunk, copier_.on_mark(message.content, out, time));
      if (is_end || is_chunk) {
        commit_within(Duration::zero());
      }
      return is_end || is_chunk;
    }
    default:
      return false;
  }
}

}  // namespace weir::importing
