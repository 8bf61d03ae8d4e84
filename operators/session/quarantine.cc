#include "operators/session/quarantine.h"

#include "operators/commit/session_keys.h"
#include "operators/session/dead_letter_headers.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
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

// With keep:TOPIC, state stays where it is when partitions are added, and so does a quarantine.
void warn_if_left_behind(const SessionPartition& partition, const RecordView& record) {
  const std::optional<QuarantineTicket> ticket = QuarantineTicket::read(record.headers);
  if (ticket.has_value() && ticket->partitions < static_cast<std::uint64_t>(partition.families)) {
    WEIR_WARN(
        "redriven records reached {} without their quarantine, which predates added partitions: "
        "they are handled as new records, possibly out of order",
        partition.source.to_string());
  }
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

Status Quarantine::spare(SessionPartition& partition, std::vector<StateWrite>& expired) {
  if (expired.empty()) {
    return {};
  }
  StateWrite flag{quarantine_key(QuarantineKeyKind::kFlag, {}), std::nullopt};
  WEIR_TRY(partition.read(flag));
  if (!flag.value.has_value()) {
    return {};
  }
  for (StateWrite& row : std::exchange(expired, {})) {
    ByteView key = row.key;
    WEIR_TRY_ASSIGN(const NullableBytes session, take_element(key));
    StateWrite latest{quarantine_key(QuarantineKeyKind::kActive, session), std::nullopt};
    WEIR_TRY(partition.read(latest));
    // A release that is not committed yet may have to be repeated.
    WEIR_TRY_ASSIGN(const auto committed, partition.state->rows().get_committed(latest.key));
    if (!latest.value.has_value() && !committed.has_value()) {
      expired.push_back(std::move(row));
    }
  }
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

Result<Quarantine::Copy> Quarantine::classify(const RecordView& record,
                                              const std::optional<QuarantineEntry>& entry) const {
  const std::optional<QuarantineTicket> ticket = QuarantineTicket::read(record.headers);
  if (!ticket.has_value()) {
    return Copy::kNone;
  }
  const bool is_signal = record.headers.last(kQuarantineDiscard).has_value() ||
                         record.headers.last(kValueOmitted).has_value();
  if (!entry.has_value() || ticket->id != entry->id) {
    return is_signal ? Copy::kStale : Copy::kNone;
  }
  if (!entry->is_active()) {
    return Copy::kStale;
  }
  // Copies that were made before the last failure must not repeat it.
  if (ticket->round == entry->round) {
    WEIR_TRY_ASSIGN(const auto next, read(held_key(entry->next, 0)));
    const std::optional<std::uint64_t> last = number_header(record.headers, kQuarantineDiscard);
    if (next.has_value() || (last.has_value() && entry->next <= *last) ||
        (ticket->sequence == entry->next && !is_signal)) {
      return Copy::kRelease;
    }
  }
  if (ticket->sequence < entry->next || is_signal) {
    return Copy::kStale;
  }
  WEIR_TRY_ASSIGN(const auto own, read(held_key(ticket->sequence, 0)));
  return own.has_value() ? Copy::kStale : Copy::kEarly;
}

Result<std::string> Quarantine::read_held(std::uint64_t sequence,
                                          std::vector<StateWrite>& deletes) const {
  std::string record;
  bool has_more = true;
  for (std::uint32_t chunk = 0; has_more; ++chunk) {
    WEIR_TRY_ASSIGN(const std::optional<std::string> bytes, read(held_key(sequence, chunk)));
    if (!bytes.has_value() || bytes->empty()) {
      return std::string();
    }
    has_more = bytes->front() == kMoreChunks;
    record.append(*bytes, 1);
    deletes.push_back(row(held_key(sequence, chunk), std::nullopt));
  }
  return record;
}

Result<std::unique_ptr<HeldRecord>> Quarantine::read_next(const QuarantineEntry& entry,
                                                          const RecordView& copy,
                                                          std::vector<StateWrite>& deletes) const {
  auto held = std::make_unique<HeldRecord>();
  WEIR_TRY_ASSIGN(held->bytes, read_held(entry.next, deletes));
  if (held->bytes.empty()) {
    if (QuarantineTicket::read(copy.headers).value_or(QuarantineTicket()).sequence != entry.next) {
      return Error(Errc::kCorrupt,
                   fmt::format("a held record of the quarantined session {} is incomplete in {}",
                               json_bytes(session_), partition_.state->changelog().to_string()));
    }
    held->record = copy;  // it was not stored
    return held;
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
    WEIR_TRY_ASSIGN(step->held, read_next(entry, copy, step->writes));
    ++entry.next;
  }
  for (int i = 0; i < kDiscardedPerStep && entry.is_active() && discards(); ++i, ++entry.next) {
    WEIR_TRY(read_held(entry.next, step->writes).status());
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
  WEIR_TRY_ASSIGN(const Copy copy, classify(record, entry));
  if (copy == Copy::kStale) {
    return QuarantineVerdict{Kind::kDrop};
  }
  if (copy == Copy::kNone && has_quarantine(shared_.options)) {
    warn_if_left_behind(partition_, record);
  }
  if (copy == Copy::kRelease) {
    WEIR_TRY_ASSIGN(auto step, next_step(entry.value_or(QuarantineEntry()), record));
    return QuarantineVerdict{Kind::kReplay, std::move(step)};
  }
  return QuarantineVerdict{entry.has_value() && entry->is_active() ? Kind::kHold : Kind::kRun};
}

Status Quarantine::store(const RecordView& record, std::uint64_t sequence,
                         std::vector<StateWrite>& writes) const {
  // The event id must not change if the session moves to an added partition.
  Headers headers(record.headers);
  if (headers.view().last(kEventId).value_or(NullableBytes()).is_null()) {
    headers.add(kEventId, ByteView(event_id_of(partition_.source, record)));
  }
  RecordView identified = partition_.as_in_source(record);
  identified.headers = headers.view();
  const std::string bytes = encode_held_record(identified);
  // Half of a store in memory is left to the handlers, or a release could not succeed.
  WEIR_TRY(partition_.state->check_room(bytes.size() + partition_.pending.state_bytes() +
                                        shared_.options.state_bytes_max / 2));
  std::vector<StateWrite> chunks;
  for (std::size_t at = 0; at < bytes.size(); at += kHeldChunkBytes) {
    std::string value(1, at + kHeldChunkBytes < bytes.size() ? kMoreChunks : '\0');
    value.append(bytes, at, kHeldChunkBytes);
    chunks.push_back(
        row(held_key(sequence, static_cast<std::uint32_t>(chunks.size())), std::move(value)));
    WEIR_TRY(shared_.topics.check(partition_.changelog, chunks.back().ref()));
  }
  std::ranges::move(chunks, std::back_inserter(writes));
  return {};
}

bool Quarantine::may_enter(const DeadLetter& letter) const {
  return has_quarantine(shared_.options) &&
         !is_own_session(shared_.options, session_, *letter.record);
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
  WEIR_TRY_ASSIGN(const Copy copy, classify(*letter.record, found));
  if (copy == Copy::kStale) {
    return QuarantineHold{.letter = std::nullopt};
  }
  // Unlike the id of any other session or group, or of one whose state was deleted.
  const std::uint64_t new_id = (session_hash(shared_.options.group) * 31 + lane_hash(session_)) ^
                               static_cast<std::uint64_t>(shared_.clock.now());
  QuarantineEntry entry = found.value_or(QuarantineEntry{.id = new_id});
  QuarantineHold hold{.letter = letter};
  DeadLetter written = letter;
  if (!entry.is_active() && !may_enter(letter)) {
    return hold;
  }
  if (!entry.is_active() && is_full()) {
    hold.warning =
        "session.quarantine.max.sessions is reached, so a session continues without its "
        "dead-letter record; redrive or discard other sessions, or raise the setting";
    return hold;
  }
  hold.is_new = !entry.is_active();
  std::uint64_t sequence = entry.next;
  if (copy == Copy::kRelease) {
    std::vector<StateWrite> unused;
    WEIR_TRY_ASSIGN(hold.held, read_next(entry, *letter.record, unused));
    written.record = &hold.held->record;
    ++entry.redrives;
  } else if (copy == Copy::kEarly) {
    sequence = QuarantineTicket::read(letter.record->headers).value_or(QuarantineTicket()).sequence;
  } else {
    sequence = entry.end++;
    // Waiting for room would also block the release, which is behind this record in the lane.
    if (const Status stored = store(*letter.record, sequence, hold.writes); !stored.ok()) {
      hold.warning =
          "a quarantined record is only in the dead-letter topic, so releasing its "
          "session may take several redrives: " +
          stored.error().to_string();
    }
  }
  if (copy == Copy::kRelease || hold.is_new) {
    ++entry.round;
    entry.head = event_id_of(partition_.source, *written.record).substr(0, kHeadBytesMax);
    hold.writes.push_back(
        row(quarantine_key(QuarantineKeyKind::kFlag, {}), std::string(kQuarantineFlag)));
  } else {
    written.reason = DeadLetterReason::kQuarantined;
  }
  hold.writes.push_back(row(quarantine_key(QuarantineKeyKind::kActive, session_), entry.encode()));
  hold.letter = std::move(written);
  hold.head = entry.head;
  const auto partitions = static_cast<std::uint64_t>(partition_.families);
  hold.ticket = QuarantineTicket{entry.id, sequence, entry.round, partitions}.text();
  return hold;
}

}  // namespace weir::internal
