#include "operators/session/checked_group.h"

#include "operators/commit/lane_map_topic.h"

#include <weir/runtime/logger.h>

namespace weir::internal {

bool may_lose_records(const TopicDescription& topic) {
  const auto durability = topic.config.find("weir.durability");
  return durability != topic.config.end() && durability->second != "fsync";
}

Result<StartDecision> CheckedGroup::decide(const TopicPartition& partition, StartFacts& facts) {
  const std::optional<CommittedOffset>& committed = facts.committed;
  WEIR_TRY_ASSIGN(facts.log, log_.admin().offsets(partition));
  if (committed.has_value() && committed->leader_epoch != kNoLeaderEpoch) {
    WEIR_TRY_ASSIGN(facts.epoch_end,
                    log_.admin().epoch_end_offset(partition, committed->leader_epoch));
  }
  WEIR_TRY_ASSIGN(StartDecision start, decide_start(partition, facts, reset_));
  if (!start.warning.empty()) {
    WEIR_WARN("{}", start.warning);
  }
  return start;
}

Result<std::vector<std::optional<CommittedOffset>>> CheckedGroup::committed(
    std::span<const TopicPartition> partitions) {
  WEIR_TRY_ASSIGN(auto found, group_->committed(partitions));
  for (std::size_t i = 0; i < found.size(); ++i) {
    std::optional<CommittedOffset>& committed = found[i];
    StartFacts facts{.committed = committed, .log = {}, .epoch_end = {}};
    WEIR_TRY_ASSIGN(const StartDecision start, decide(partitions[i], facts));
    if (!committed.has_value() || committed->offset > start.offset) {
      committed = CommittedOffset{start.offset, start.epoch, {}};
      continue;
    }
    WEIR_TRY(put_lane_map_back(log_, group_id_, partitions[i], *committed));
    if (facts.epoch_end.has_value()) {
      WEIR_TRY_ASSIGN(const TopicDescription topic,
                      log_.admin().describe_topic(partitions[i].topic));
      if (may_lose_records(topic)) {
        cut_lane_map(*committed, *facts.epoch_end);
      }
    }
    if (committed->offset != start.offset) {
      committed = move_up(*committed, {start.offset, start.epoch, {}});
    }
  }
  return found;
}

}  // namespace weir::internal
