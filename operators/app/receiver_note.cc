#include "operators/upgrade/plan_registry.h"

#include <weir/operators/internal/gaps.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <sstream>

namespace weir::internal {

std::string ReceiverNote::key() const {
  return fmt::format("receiver/{}/{}", names_.application_id, names_.topic);
}

Status ReceiverNote::write(const std::string& note) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(names_.topic));
  return PlanRegistry(log_, names_.application_id).put_note(key(), topic.id.to_string() + note);
}

Result<std::vector<PartitionOffset>> ReceiverNote::offsets() const {
  WEIR_TRY_ASSIGN(std::vector<PartitionOffset> commits, log_.admin().group_offsets(names_.group));
  std::erase_if(commits, [this](const auto& commit) { return commit.first.topic != names_.topic; });
  return commits;
}

// Saved offsets are of no use without a topic id, because a recreated topic loses its offsets too.
Result<std::vector<PartitionOffset>> ReceiverNote::restore(const std::string& note) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(names_.topic));
  std::istringstream fields(note);
  std::string id_text;
  fields >> id_text;
  const Result<Uuid> id = Uuid::parse(id_text);
  const bool has_ids = id.ok() && !id->is_zero() && !topic.id.is_zero();
  std::vector<PartitionOffset> saved;
  if (has_ids && *id != topic.id) {
    return saved;
  }
  for (std::int64_t partition = 0, offset = 0; fields >> partition >> offset;) {
    saved.push_back({{names_.topic, PartitionId(static_cast<std::int32_t>(partition))},
                     {Offset(offset), kNoLeaderEpoch, {}}});
  }
  if (!has_ids || saved.empty()) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("the callback of topic {0} has run before, but its group {1} has no committed "
                    "offsets: they expired (offsets.retention.minutes) or were deleted, and it "
                    "would get all records again. Choose where to continue with `weir group reset "
                    "{1} --topic {0}`",
                    names_.topic, names_.group));
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log_.make_group(names_.group));
  WEIR_TRY(group->commit(saved));
  WEIR_INFO("the expired offsets of a callback were restored group={}", names_.group);
  return saved;
}

Status ReceiverNote::resume(Gaps& gaps) {
  WEIR_TRY_ASSIGN(std::vector<PartitionOffset> commits, offsets());
  if (commits.empty()) {
    PlanRegistry registry(log_, names_.application_id);
    WEIR_TRY(registry.load());
    const std::string note = registry.note(key());
    WEIR_TRY_ASSIGN(commits, offsets());  // another instance may have just begun
    if (commits.empty() && !note.empty()) {
      WEIR_TRY_ASSIGN(commits, restore(note));
    }
  }
  for (const auto& [partition, committed] : commits) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, log_.admin().offsets(partition));
    if (const std::string deleted = deleted_offsets(partition, committed.offset, log.log_start);
        !deleted.empty()) {
      gaps.add(names_.topic, deleted + " before the callback got them");
    }
  }
  // From here on, saved offsets would be outdated.
  return gaps.status().ok() ? note_run() : Status();
}

Status ReceiverNote::note_run() {
  if (has_noted_run_) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, offsets());
  if (!commits.empty()) {
    WEIR_TRY(write(""));
    has_noted_run_ = true;
  }
  return {};
}

Status ReceiverNote::save() {
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(names_.topic));
  if (topic.id.is_zero()) {
    return note_run();
  }
  // A log that cannot describe groups has only the members of this process.
  const Result<GroupDescription> group = log_.admin().describe_group(names_.group);
  if (group.ok() ? !group->members.empty() : group.error().code() != Errc::kUnsupported) {
    return note_run();
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, offsets());
  std::string text;
  for (const auto& [partition, committed] : commits) {
    text += fmt::format(" {} {}", partition.partition.value(), committed.offset.value());
  }
  return text.empty() ? Status() : write(text);
}

}  // namespace weir::internal
