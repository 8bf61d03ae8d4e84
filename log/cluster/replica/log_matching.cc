#include "log/cluster/replica/log_matching.h"

#include <algorithm>

namespace weir::log {

EpochHistory EpochHistory::of(const ReplicaLog& log) {
  const PartitionOffsets offsets = log.offsets();
  return {offsets.log_start, offsets.log_end, log.last_epoch(),
          [&log](LeaderEpoch epoch) { return log.find_epoch_end(epoch); }};
}

LeaderEpoch EpochHistory::epoch_of_last_batch() const {
  return log_start < log_end ? epoch_at(log_end.plus(-1)) : kNoLeaderEpoch;
}

LeaderEpoch EpochHistory::epoch_at(Offset offset) const {
  LeaderEpoch epoch = last_epoch;
  while (epoch > LeaderEpoch(0)) {
    const std::optional<ReplicaLog::EpochEnd> previous = find_end(epoch.plus(-1));
    if (!previous || previous->end <= offset) {
      break;
    }
    epoch = previous->epoch;
  }
  return epoch;
}

bool EpochHistory::contains(const BatchHeader& batch) const {
  if (batch.leader_epoch < LeaderEpoch(0)) {
    return false;
  }
  const std::optional<ReplicaLog::EpochEnd> own = find_end(batch.leader_epoch);
  if (!own || own->epoch != batch.leader_epoch || own->end < batch.next_offset()) {
    return false;
  }
  const std::optional<ReplicaLog::EpochEnd> previous =
      batch.leader_epoch > LeaderEpoch(0) ? find_end(batch.leader_epoch.plus(-1)) : std::nullopt;
  return !previous || previous->end <= batch.last_offset();
}

LogMatch match_logs(const EpochHistory& leader, const FetchPosition& follower) {
  const Offset end(follower.log_end);
  const LeaderEpoch last(follower.last_epoch);
  // The leader has no epochs to compare with records that all precede its start.
  const bool is_unverifiable =
      end == leader.log_start && !follower.is_validated && follower.log_start < follower.log_end;
  if (end < leader.log_start || is_unverifiable) {
    return {.kind = LogMatch::Kind::kBehindStart};  // even if it diverges (KAFKA-12996)
  }
  ReplicaLog::EpochEnd common{kNoLeaderEpoch, leader.log_end};
  if (last < LeaderEpoch(0)) {
    // Without an epoch, only what the follower knows to be committed can stay.
    common.end = std::clamp(Offset(follower.high_watermark), Offset(0), leader.log_end);
  } else {
    common =
        leader.find_end(last).value_or(ReplicaLog::EpochEnd{leader.last_epoch, leader.log_end});
  }
  if (common.epoch < last || common.end < end) {
    return {.kind = LogMatch::Kind::kDiverging, .diverging = common};
  }
  return {};
}

Offset truncation_point(const EpochHistory& follower, ReplicaLog::EpochEnd diverging) {
  const Offset end = std::min(diverging.end, follower.log_end);
  const std::optional<ReplicaLog::EpochEnd> own =
      diverging.epoch < LeaderEpoch(0) ? std::nullopt : follower.find_end(diverging.epoch);
  return own ? std::min(own->end, end) : end;
}

}  // namespace weir::log
