#pragma once

#include "log/format/protocol/replica_messages.h"
#include "log/storage/partition/replica_log.h"

#include <functional>
#include <optional>

// Finds the common prefix of two copies of a log by their leader epochs (KIP-101, KIP-279). Pure.

namespace weir::log {

using FetchPosition = protocol::ReplicaFetchRequest::ReplicaFetchPosition;

// The extent of a log and its leader epoch cache.
struct EpochHistory {
  Offset log_start;
  Offset log_end;
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  std::function<std::optional<ReplicaLog::EpochEnd>(LeaderEpoch)> find_end;

  // The result borrows `log`.
  static EpochHistory of(const ReplicaLog& log);
  // Unlike `last_epoch`, it skips an epoch without records. kNoLeaderEpoch if the log is empty.
  LeaderEpoch epoch_of_last_batch() const;
  // Requires: `offset` is in the log.
  LeaderEpoch epoch_at(Offset offset) const;
  // Whether this log's batch at these offsets was written in the same epoch, and thus is the same.
  bool contains(const BatchHeader& batch) const;
};

struct LogMatch {
  enum class Kind { kPrefix, kDiverging, kBehindStart };
  Kind kind = Kind::kPrefix;
  ReplicaLog::EpochEnd diverging = {kNoLeaderEpoch, kNoOffset};
};

// The leader's verdict on a follower's log.
LogMatch match_logs(const EpochHistory& leader, const FetchPosition& follower);

// Where a follower truncates after kDiverging. Its log may still diverge afterwards.
Offset truncation_point(const EpochHistory& follower, ReplicaLog::EpochEnd diverging);

}  // namespace weir::log
