#pragma once

#include <weir/runtime/record.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// What the dispatcher and a worker's lanes send each other: one vector a poll there, one a round
// back.

namespace weir::internal {

// A record on its way to its lane. Borrows record and session from a block that the dispatcher
// holds until the record's completion releases it.
struct Delivery {
  const RecordView* record = nullptr;
  NullableBytes session;
  std::uint64_t hash = 0;  // session_hash()
  std::uint32_t partition = 0;
  std::uint32_t seq = 0;
  std::uint32_t block = 0;
  std::uint16_t failures = 0;  // attempts that a former owner saw fail
  std::uint8_t crashes = 0;    // processes that ended while they ran it
  bool is_refill = false;      // of a hot session, read from the log again
};
static_assert(sizeof(Delivery) == 48);

struct ShardCommand {
  enum class Kind : std::uint8_t {
    kOpen,
    kDrainRunning,
    kDrainQueued,
    kDetach,
    kSkip,
    kSkipBlocked,  // skips the records before `seq` that wait for a skipped record's handler
    kSpillHot,     // the session that holds more than half of the partition's bytes gives them back
    kSpillFloods,  // at most `seq` sessions for which the stash waits give their records back
    kSpillLargeFloods,  // so do those that hold many of the partition's bytes
    kEndSpill,          // nothing of the session waits in the log any more
    // SuspectTurns
    kHold,        // start nothing; report().quiet follows
    kRunSuspect,  // start one that waits to run alone; report().ended_turn follows
    kGoOn,
    kAdmit,  // a throttled partition may start its records before `seq`
    kUnthrottle,
    kFailingElsewhere,  // `seq` sessions of other members are failing
  };
  Kind kind = Kind::kOpen;
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;       // kDetach: the next one
  std::int32_t generation = -1;  // kOpen
  std::uint32_t seq = 0;         // kSkip*, kAdmit; kHold, kRunSuspect: the hold or turn
  // kOpen: RunningRecords::partition_id(); kEndSpill, kSkipBlocked: session_hash()
  std::uint64_t id = 0;
  bool is_guarded = false;  // kSkip: spares a record that waits out an outage
};

// Commands first, then records.
struct ShardMessage {
  std::vector<ShardCommand> commands;
  std::vector<Delivery> records;
};

enum class Fate : std::uint8_t {
  // Terminal (2.3): the commit may pass the record.
  kDone,
  kDeadLettered,
  kGapSkipped,
  kDropped,  // exhausted, by policy kDrop
  // Not terminal: the record belongs to the partition's next owner.
  kDiscarded,  // never ran to an end in this epoch
  kDetached,   // its handler returned after its epoch
  kReleased,   // was terminal before; its handler returned
  kSpilled,    // its lane has no room: it is to be read again
};
constexpr bool is_terminal(Fate fate) {
  return fate <= Fate::kDropped;
}

struct Completion {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint32_t seq = 0;
  std::uint32_t block = 0;
  Fate fate = Fate::kDone;
  bool releases = true;  // nobody reads the record any more
};
static_assert(sizeof(Completion) == 20);

// A record's failed attempts, for the lane map.
struct AttemptNote {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint32_t seq = 0;
  std::uint16_t failures = 0;
  bool has_progress = false;   // Outcome::Quarantine::kProgress
  bool is_unrelieved = false;  // OutageDetector::is_unrelieved()
};

// A record that waits for a turn to run alone.
struct WaitingSuspect {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  Offset offset;
};

// The stash of a partition passed its high or its low mark.
struct Pressure {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  bool is_high = false;
};

// The lane of a spilled session has room for more.
struct Hunger {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint64_t session_hash = 0;
};

// The partition starts no records until the dispatcher admits them.
struct Throttled {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
};

struct Drained {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
};

// In the order of the vectors: completions first, drained last.
struct ShardReport {
  std::vector<Completion> completions;
  std::vector<AttemptNote> notes;
  std::vector<Pressure> pressure;
  std::vector<Hunger> hungry;
  std::vector<Throttled> throttled;
  std::vector<Drained> drained;
  std::vector<WaitingSuspect> suspects;
  std::vector<std::string> warnings;  // for the log
  std::optional<Error> stop;          // a record asked the program to stop
  std::uint32_t batches_received = 0;
  std::uint32_t quiet = 0;       // number of a hold: nothing runs any more
  std::uint32_t ended_turn = 0;  // number of a suspect's turn
  std::optional<bool> is_full;   // came to its bound of lanes (nothing new please), or left it
  std::uint32_t order_violations = 0;

  bool empty() const {
    return completions.empty() && notes.empty() && pressure.empty() && hungry.empty() &&
           throttled.empty() && drained.empty() && !stop.has_value() && batches_received == 0 &&
           !is_full.has_value() && order_violations == 0 && suspects.empty() && quiet == 0 &&
           ended_turn == 0 && warnings.empty();
  }
  void clear() {
    completions.clear();
    notes.clear();
    pressure.clear();
    hungry.clear();
    throttled.clear();
    drained.clear();
    warnings.clear();
    stop.reset();
    is_full.reset();
    batches_received = 0;
    suspects.clear();
    quiet = ended_turn = 0;
    order_violations = 0;
  }
};

}  // namespace weir::internal
