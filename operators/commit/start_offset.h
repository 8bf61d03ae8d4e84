#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <optional>
#include <string>

namespace weir::internal {

enum class OffsetReset { kUnset, kEarliest, kLatest, kNone };
// If the setting is empty, the entry loss:TOPIC has the effect of `earliest`.
OffsetReset offset_reset_of(const std::string& setting, const std::string& accepted_changes,
                            const std::string& topic);

struct StartFacts {
  std::optional<CommittedOffset> committed;
  PartitionOffsets log;
  // Admin::epoch_end_offset of the committed epoch; nullopt: unknown.
  std::optional<Offset> epoch_end;
};

struct StartDecision {
  Offset offset;
  LeaderEpoch epoch = kNoLeaderEpoch;
  // What an operator must know: how many records are missing. Empty: nothing.
  std::string warning;
};

// Where an input partition is read from (Kafka's auto.offset.reset). Pure.
//   no commit           earliest, also if unset | latest; none: an error
//   below the log       earliest | latest, and a warning that says how many records are gone; none
//                       or unset: an error that names both offsets
//   beyond the end      of its epoch or of the log: set back to that end, with a warning; none: an
//                       error
// Errors: kOffsetOutOfRange.
Result<StartDecision> decide_start(const TopicPartition& partition, const StartFacts& facts,
                                   OffsetReset reset);

}  // namespace weir::internal
