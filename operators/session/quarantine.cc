#include "operators/session/quarantine.h"

#include "operators/commit/session_keys.h"
#include "operators/session/dead_letter_headers.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>

#include <fmt/core.h>

#include <array>
#include <functional>
#include <utility>

namespace weir::internal {
namespace {

// A held record is split, because it may be larger than the changelog's max.message.bytes.
constexpr std::size_t kHeldChunkBytes = 256U << 10U;
constexpr char kMoreChunks = 1;
constexpr int kDiscardedPerStep = 256;
constexpr std::size_t kHeadBytesMax = 512;

// Visits the committed active entries until `visit` returns false.
Status scan_quarantine(SessionPartition& partition,
                       const std::function<bool(NullableBytes, ByteView)>& visit) {
  WEIR_TRY_ASSIGN(const auto rows,
                  partition.state->rows().scan_prefix(quarantine_prefix(QuarantineKeyKind::kActive),
                                                      state::ReadView::kCommitted));
  for (; rows->valid(); rows->next()) {
    ByteView key = key_from_session(rows->key());
    WEIR_TRY_ASSIGN(const NullableBytes session, take_element(key));
    if (!visit(session, rows->value())) {
      break;
    }
  }
  return rows->status();
}

void list_quarantine(SessionPartition& partition, const SessionQuery& query,
                     std::vector<QuarantinedSession>& listed) {
  const std::size_t end = listed.size() + query.stuck_max;
  scan_quarantine(partition, [&](NullableBytes session, ByteView value) {
    Result<QuarantineEntry> entry = QuarantineEntry::decode(value);
    if (entry.ok() && (!query.session.has_value() || query.session == session.to_owned())) {
      listed.push_back(
          {partition.source, session.to_owned(), std::move(entry->head), entry->end - entry->next});
    }
    return listed.size() < end;
  }).ignore("the next attempt of the session reports it");
}

// The record is a redriven copy of one that this entry holds or has held.
bool is_copy_of(const std::optional<QuarantineTicket>& ticket,
                const std::optional<QuarantineEntry>& entry) {
  return ticket.has_value() && entry.has_value() && ticket->id == entry->id;
}

// Copies that were made before the last failure must not repeat it.
bool is_release(const QuarantineTicket& ticket, const QuarantineEntry& entry) {
  return entry.is_active() && ticket.round == entry.round;
}

}  // namespace

Status Quarantine::load(SessionPartition& partition) {
  QuarantineFilter& filter = partition.quarantined;
  if (filter.is_loaded()) {
    return {};
  }
  const MutexLock lock(filter.mutex);
  if (filter.is_loaded()) {
    return {};
  }
  // A scan makes the store keep its keys in order, which slows down every insertion.
  WEIR_TRY_ASSIGN(const auto flag, partition.state->rows().get_committed(
                                       quarantine_key(QuarantineKeyKind::kFlag, {})));
  std::vector<std::optional<std::string>> sessions;
  if (flag.has_value()) {
    WEIR_TRY(scan_quarantine(partition, [&](NullableBytes session, ByteView /*value*/) {
      sessions.push_back(session.to_owned());
      return true;
    }));
  }
  for (const std::optional<std::string>& session : sessions) {
    filter.add(session.has_value() ? NullableBytes(*session) : NullableBytes());
  }
  filter.set_loaded();
  return {};
}

void Quarantine::report(const SessionShared& shared, const SessionQuery& query,
                        SessionReport& report) {
  for (const std::shared_ptr<SessionPartition>& partition : shared.partitions.with_state()) {
    load(*partition).ignore("the partition's next attempt reports it");
    report.sessions_quarantined += partition->quarantined.size();
    if (partition->quarantined.size() > 0 && query.stuck_max > 0) {
      list_quarantine(*partition, query, report.quarantined);
    }
  }
}

StateWrite Quarantine::row(std::string key, std::optional<std::string> value) const {
  return {std::move(key), std::move(value), shared_.clock.now()};
}

std::string Quarantine::held_key(std::uint64_t sequence, std::uint32_t chunk) const {
  std::array<char, sizeof(sequence) + sizeof(chunk)> suffix{};
  store_be(suffix.data(), sequence);
  store_be(suffix.data() + sizeof(sequence), chunk);
  return quarantine_key(QuarantineKeyKind::kHeld, session_).append(suffix.data(), suffix.size());
}

Result<std::optional<std::string>> Quarantine::read(std::string key) const {
  StateWrite entry{std::move(key), std::nullopt};
  WEIR_TRY(partition_.read(entry));
  return std::move(entry.value);
}

Result<std::optional<QuarantineEntry>> Quarantine::read_entry() const {
  for (const auto kind : {QuarantineKeyKind::kActive, QuarantineKeyKind::kReleased}) {
    WEIR_TRY_ASSIGN(const std::optional<std::string> bytes, read(quarantine_key(kind, session_)));
    if (bytes.has_value()) {
      WEIR_TRY_ASSIGN(QuarantineEntry entry, QuarantineEntry::decode(*bytes));
      return std::optional(std::move(entry));
    }
  }
  return std::optional<QuarantineEntry>();
}

Result<std::unique_ptr<HeldRecord>> Quarantine::read_next(const QuarantineEntry& entry,
                                                          std::vector<StateWrite>* deletes) const {
  auto held = std::make_unique<HeldRecord>();
  bool has_more = true;
  for (std::uint32_t chunk = 0; has_more; ++chunk) {
    WEIR_TRY_ASSIGN(const std::optional<std::string> bytes, read(held_key(entry.next, chunk)));
    if (!bytes.has_value() || bytes->empty()) {
      return Error(Errc::kCorrupt,
                   fmt::format("a held record of the quarantined session {} is missing from {}; "
                               "give it up with `weir dlq discard`",
                               json_bytes(session_), partition_.state->changelog().to_string()));
    }
    has_more = bytes->front() == kMoreChunks;
    held->bytes.append(*bytes, 1);
    if (deletes != nullptr) {
      deletes->push_back(row(held_key(entry.next, chunk), std::nullopt));
    }
  }
  WEIR_TRY_ASSIGN(held->record, decode_held_record(held->bytes, held->headers));
  const std::uint64_t before = number_header(held->headers.view(), kRedriveCount).value_or(0);
  held->headers.remove(kRedriveCount);
  held->headers.add(kRedriveCount, ByteView(std::to_string(before + entry.redrives + 1)));
  held->record.headers = held->headers.view();
  return held;
}

Result<std::shared_ptr<ReplayStep>> Quarantine::next_step(QuarantineEntry entry,
                                                          const RecordView& copy) const {
  auto step = std::make_shared<ReplayStep>();
  const std::optional<std::uint64_t> last = number_header(copy.headers, kQuarantineDiscard);
  const auto discards = [&] { return last.has_value() && entry.next <= *last; };
  if (!discards()) {
    WEIR_TRY_ASSIGN(step->held, read_next(entry, &step->writes));
    ++entry.next;
  }
  for (int i = 0; i < kDiscardedPerStep && entry.is_active() && discards(); ++i, ++entry.next) {
    const Status found = read_next(entry, &step->writes).status();
    if (!found.ok() && found.error().code() != Errc::kCorrupt) {
      return found.error();
    }
  }
  entry.redrives = 0;
  step->is_last = !entry.is_active();
  if (step->is_last) {
    entry.head.clear();
    step->writes.push_back(row(quarantine_key(QuarantineKeyKind::kActive, session_), std::nullopt));
  }
  const auto kind = step->is_last ? QuarantineKeyKind::kReleased : QuarantineKeyKind::kActive;
  step->writes.push_back(row(quarantine_key(kind, session_), entry.encode()));
  return step;
}

Result<QuarantineVerdict> Quarantine::judge(const RecordView& record) const {
  using Kind = QuarantineVerdict::Kind;
  std::optional<QuarantineEntry> entry;
  if (partition_.state != nullptr) {
    WEIR_TRY(load(partition_));
    WEIR_TRY_ASSIGN(entry, read_entry());
  }
  const std::optional<QuarantineTicket> ticket = QuarantineTicket::read(record.headers);
  if (is_copy_of(ticket, entry)) {
    if (!is_release(*ticket, *entry)) {
      return QuarantineVerdict{Kind::kDrop};
    }
    WEIR_TRY_ASSIGN(std::shared_ptr<ReplayStep> step, next_step(*std::move(entry), record));
    return QuarantineVerdict{Kind::kReplay, std::move(step)};
  }
  if (record.headers.last(kQuarantineDiscard).has_value()) {
    return QuarantineVerdict{Kind::kDrop};  // meant for another group
  }
  return QuarantineVerdict{entry.has_value() && entry->is_active() ? Kind::kHold : Kind::kRun};
}

Status Quarantine::append(const RecordView& record, QuarantineEntry& entry,
                          std::vector<StateWrite>& writes) const {
  // The event id must not change if the session moves to an added partition.
  Headers headers(record.headers);
  if (headers.view().last(kEventId).value_or(NullableBytes()).is_null()) {
    headers.add(kEventId, ByteView(event_id_of(partition_.source, record)));
  }
  RecordView identified = record;
  identified.headers = headers.view();
  const std::string bytes = encode_held_record(identified);
  // Half of a store in memory is left to the handlers, or a release could not succeed.
  WEIR_TRY(partition_.state->check_room(bytes.size() + partition_.pending.state_bytes() +
                                        shared_.options.state_bytes_max / 2));
  std::uint32_t chunk = 0;
  for (std::size_t at = 0; at < bytes.size(); at += kHeldChunkBytes, ++chunk) {
    std::string value(1, at + kHeldChunkBytes < bytes.size() ? kMoreChunks : '\0');
    value.append(bytes, at, kHeldChunkBytes);
    writes.push_back(row(held_key(entry.end, chunk), std::move(value)));
    WEIR_TRY(shared_.topics.check(partition_.changelog, writes.back().ref()));
  }
  ++entry.end;
  return {};
}

// With session.null.session=unordered, a record without a session is a session of its own, which is
// named by its offset and has no later records.
bool Quarantine::may_enter(const DeadLetter& letter) const {
  const Offset offset = letter.record->offset;
  const bool is_alone =
      shared_.options.lanes.has_unordered_null_sessions &&
      session_.view_or_empty() == ByteView(reinterpret_cast<const char*>(&offset), sizeof(offset));
  return has_quarantine(shared_.options) && !is_alone;
}

bool Quarantine::is_full() const {
  std::uint64_t sessions = 0;
  for (const std::shared_ptr<SessionPartition>& partition : shared_.partitions.with_state()) {
    sessions += partition->quarantined.size();
  }
  return sessions >= shared_.options.lanes.quarantine_sessions_max;
}

Result<QuarantineHold> Quarantine::hold(const DeadLetter& letter) const {
  WEIR_TRY_ASSIGN(const std::optional<QuarantineEntry> found, read_entry());
  const std::optional<QuarantineTicket> ticket = QuarantineTicket::read(letter.record->headers);
  const bool is_copy = is_copy_of(ticket, found);
  if (is_copy ? !is_release(*ticket, *found)
              : letter.record->headers.last(kQuarantineDiscard).has_value()) {
    return QuarantineHold{.letter = std::nullopt};
  }
  // Unlike the id of any other session or group, or of one whose state was deleted.
  const std::uint64_t new_id = (session_hash(shared_.options.group) * 31 + lane_hash(session_)) ^
                               static_cast<std::uint64_t>(shared_.clock.now());
  QuarantineEntry entry = found.value_or(QuarantineEntry{.id = new_id});
  QuarantineHold hold{.letter = letter};
  DeadLetter& written = *hold.letter;
  hold.is_new = !entry.is_active();
  if (hold.is_new && (!may_enter(letter) || is_full())) {
    return QuarantineHold{.letter = letter, .is_overflow = may_enter(letter)};
  }
  const std::uint64_t sequence = is_copy ? entry.next : entry.end;
  if (is_copy) {
    WEIR_TRY_ASSIGN(hold.held, read_next(entry, nullptr));
    written.record = &hold.held->record;
    ++entry.redrives;
  } else {
    WEIR_TRY(append(*letter.record, entry, hold.writes));
  }
  if (is_copy || hold.is_new) {
    ++entry.round;
    entry.head = event_id_of(partition_.source, *written.record).substr(0, kHeadBytesMax);
    hold.writes.push_back(
        row(quarantine_key(QuarantineKeyKind::kFlag, {}), std::string(kQuarantineFlag)));
  } else {
    written.reason = DeadLetterReason::kQuarantined;
  }
  hold.writes.push_back(row(quarantine_key(QuarantineKeyKind::kActive, session_), entry.encode()));
  hold.head = entry.head;
  const auto partitions = static_cast<std::uint64_t>(partition_.source_partitions);
  hold.ticket = QuarantineTicket{entry.id, sequence, entry.round, partitions}.text();
  return hold;
}

}  // namespace weir::internal
