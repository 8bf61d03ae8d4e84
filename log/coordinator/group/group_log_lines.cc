#include "log/coordinator/group/group_log_lines.h"

#include <weir/runtime/logger.h>

namespace weir::log {

void log_group_note(const GroupNote& note) {
  switch (note.kind) {
    case GroupNote::Kind::kRebalance:
      WEIR_DEBUG("group rebalances group={} generation={} members={} reason=\"{}\"", note.group,
                 note.generation, note.members, note.detail);
      return;
    case GroupNote::Kind::kStable:
      WEIR_DEBUG("group is stable group={} generation={} members={}", note.group, note.generation,
                 note.members);
      return;
    case GroupNote::Kind::kEmpty:
      WEIR_DEBUG("group is empty group={} generation={}", note.group, note.generation);
      return;
    case GroupNote::Kind::kMemberRemoved:
      WEIR_LOG(note.detail == "it left" ? LogLevel::kDebug : LogLevel::kInfo,
               "member removed group={} generation={} member={} members={} reason=\"{}\"",
               note.group, note.generation, note.member_id, note.members, note.detail);
      return;
    case GroupNote::Kind::kMemberFenced:
      WEIR_INFO("member fenced group={} generation={} member={} reason=\"{}\"", note.group,
                note.generation, note.member_id, note.detail);
      return;
    case GroupNote::Kind::kMigrated:
      WEIR_INFO("group changed its protocol group={} protocol={} generation={} members={}",
                note.group, note.detail, note.generation, note.members);
      return;
    case GroupNote::Kind::kNobodyRejoined:
      WEIR_WARN("no member joined the rebalance; retrying group={} generation={}", note.group,
                note.generation);
      return;
  }
}

void log_expired_offsets(const std::string& group, GroupState state,
                         const std::vector<TopicPartition>& expired, std::size_t stored,
                         std::int64_t retention_ms) {
  WEIR_WARN(
      "committed offsets expired and were deleted group={} state={} offsets={} left={} first={} "
      "retention_ms={}: a reader of this group starts where auto.offset.reset says; raise "
      "offsets.retention.minutes to keep them longer",
      group, group_state_name(state), expired.size(), stored - expired.size(),
      expired.front().to_string(), retention_ms);
}

}  // namespace weir::log
