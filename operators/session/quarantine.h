#pragma once

#include "operators/session/quarantine_format.h"
#include "operators/session/session_shared.h"

#include <weir/runtime/session_report.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// A held record as its handler sees it. Not movable, because `record` borrows the other members.
struct HeldRecord {
  HeldRecord() = default;
  HeldRecord(const HeldRecord&) = delete;
  HeldRecord& operator=(const HeldRecord&) = delete;

  std::string bytes;
  Headers headers;
  RecordView record;
};

// One step of releasing a session: it runs one held record, or discards some.
struct ReplayStep {
  std::unique_ptr<HeldRecord> held;  // null: no handler runs
  std::vector<StateWrite> writes;    // take effect if the step succeeds
  bool is_last = false;
};

// What happens to a record instead of running its handler on it.
struct QuarantineVerdict {
  enum class Kind : std::uint8_t {
    kRun,     // the quarantine does not concern it
    kHold,    // it joins the held records
    kDrop,    // it is a copy of a record that is held or has finished
    kReplay,  // it is a copy that releases its session: `step` runs
  };
  Kind kind = Kind::kRun;
  std::shared_ptr<ReplayStep> step = {};  // shared with the attempt's span, which ends later
};

// What a dead-letter record changes in the quarantine.
struct QuarantineHold {
  std::optional<DeadLetter> letter;  // the one to write; nullopt: none is needed
  std::string head = {};             // empty: the session is not quarantined
  std::string ticket = {};
  std::vector<StateWrite> writes = {};
  bool is_new = false;                    // the session enters the quarantine
  std::string warning = {};               // a limit is reached
  std::unique_ptr<HeldRecord> held = {};  // that `letter` may borrow
};

// The stored quarantine of one session (docs/adr/0019-durable-quarantine.md). It only reads; the
// caller adds the returned writes to the partition's pending effects. Borrows its arguments.
//
// Threading: any thread.
// Errors:    those of the store; kCorrupt.
class Quarantine {
 public:
  Quarantine(const SessionShared& shared, SessionPartition& partition, NullableBytes session)
      : shared_(shared), partition_(partition), session_(session) {}

  // Whether a quarantine or a redrive may affect the record. False for nearly all, and cheap.
  // The turn is checked first, because the record before it may quarantine the session.
  static bool may_concern(const SessionPartition& partition, const RecordView& record,
                          NullableBytes session) {
    return partition.redrive.has_value() || partition.awaits_turn(record, session) ||
           (partition.state != nullptr && partition.quarantined.may_contain(session)) ||
           (!record.headers.empty() && record.headers.last(kQuarantineTicket).has_value());
  }
  // Fills the partition's filter, once.
  static Status load(SessionPartition& partition);
  // Removes the rows of quarantined sessions from `expired`.
  static Status spare(SessionPartition& partition, std::vector<StateWrite>& expired);
  // Sets the report's quarantine fields.
  static void report(const SessionShared& shared, const SessionQuery& query, SessionReport& report);

  Result<QuarantineVerdict> judge(const RecordView& record) const;
  // Requires: load(), and the filter's mutex until the writes are pending.
  Result<QuarantineHold> hold(const DeadLetter& letter) const;

 private:
  enum class Copy : std::uint8_t {
    kNone,     // not a redriven copy from this quarantine
    kStale,    // nothing is to be done with it
    kRelease,  // record `next` can run, or be discarded
    kEarly,    // of a record that is not stored and whose turn has not come
  };

  Result<std::optional<std::string>> read(std::string key) const;
  Result<std::optional<QuarantineEntry>> read_entry() const;
  Result<Copy> classify(const RecordView& record,
                        const std::optional<QuarantineEntry>& entry) const;
  // Empty if the record is not stored. Adds tombstones for its rows to `deletes`.
  Result<std::string> read_held(std::uint64_t sequence, std::vector<StateWrite>& deletes) const;
  // Record `entry.next`, which borrows `copy` if it is not stored.
  Result<std::unique_ptr<HeldRecord>> read_next(const QuarantineEntry& entry,
                                                const RecordView& copy,
                                                std::vector<StateWrite>& deletes) const;
  Result<std::shared_ptr<ReplayStep>> next_step(QuarantineEntry entry,
                                                const RecordView& copy) const;
  // Errors: there is no room, and `writes` is unchanged.
  Status store(const RecordView& record, std::uint64_t sequence,
               std::vector<StateWrite>& writes) const;
  bool may_enter(const DeadLetter& letter) const;
  bool is_full() const;
  std::string held_key(std::uint64_t sequence, std::uint32_t chunk) const;
  StateWrite row(std::string key, std::optional<std::string> value) const;

  const SessionShared& shared_;
  SessionPartition& partition_;
  NullableBytes session_;
};

}  // namespace weir::internal
