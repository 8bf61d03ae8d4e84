#include "operators/session/checked_group.h"

#include "operators/commit/lane_map_topic.h"
#include "operators/session/session_calls.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/session_claim.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>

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
  // The records of a child that was added while the group was reading its family are all new.
  const TopicPartition lead = families_.lead_of(partition);
  const bool is_added =
      !committed.has_value() && (families_.layout(partition.topic).is_gated(partition.partition) ||
                                 (lead != partition && source_.has_begun(lead)));
  const bool is_redrive = redriven_input(options_, partition).has_value();
  const OffsetReset reset =
      is_added || is_redrive
          ? OffsetReset::kEarliest
          : offset_reset_of(options_.auto_offset_reset, options_.accepted_changes, partition.topic);
  WEIR_TRY_ASSIGN(StartDecision start, decide_start(partition, facts, reset));
  if (!is_redrive && committed.has_value() && start.offset > committed->offset) {
    after_gap_.insert(partition);
  }
  if (!start.warning.empty()) {
    WEIR_WARN("{}", start.warning);
  }
  if (is_redrive && start.offset > facts.log.log_start) {
    purge_redriven(log_.admin(), partition, start.offset);
  }
  return start;
}

Status CheckedGroup::check(const TopicPartition& partition,
                           std::optional<CommittedOffset>& committed) {
  StartFacts facts{.committed = committed, .log = {}, .epoch_end = {}};
  WEIR_TRY_ASSIGN(const StartDecision start, decide(partition, facts));
  if (!committed.has_value() || committed->offset > start.offset) {
    committed = CommittedOffset{start.offset, start.epoch, {}};
    return {};
  }
  WEIR_TRY(put_lane_map_back(log_, group_id_, partition, *committed));
  if (facts.epoch_end.has_value()) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(partition.topic));
    if (may_lose_records(topic)) {
      cut_lane_map(*committed, *facts.epoch_end);
    }
  }
  if (committed->offset != start.offset) {
    committed = move_up(*committed, {start.offset, start.epoch, {}});
  }
  return {};
}

Result<std::int64_t> CheckedGroup::highest_generation(const std::string& topic,
                                                      Generations& known) {
  if (known.try_emplace(topic, 0).second) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits,
                    log_.admin().group_offsets(group_id_));
    for (const auto& [partition, commit] : commits) {
      if (auto metadata = decode_commit_metadata(commit.metadata); metadata.ok()) {
        known[partition.topic] =
            std::max(known[partition.topic], metadata->processors[kGenerationEntry]);
      }
    }
  }
  return known.at(topic);
}

// The engine keeps the entries of `start` in its commits.
Status CheckedGroup::note_families(const TopicPartition& partition, CommittedOffset& start,
                                   Generations& generations) {
  const FamilyLayout& layout = families_.layout(partition.topic);
  const std::int32_t recorded = recorded_families(start);
  if (recorded == layout.families && !layout.is_gated(partition.partition)) {
    return {};
  }
  Result<CommitMetadata> decoded = decode_commit_metadata(start.metadata);
  const bool is_new = !decoded.ok() || start.metadata.empty();
  CommitMetadata metadata = decoded.ok() ? std::move(decoded).value() : CommitMetadata();
  if (is_new) {
    renew_generation(metadata, clock_.now());
  }
  if (is_new || recorded > 0) {
    // Sessions may have come from other families, and their tokens must not fall.
    WEIR_TRY_ASSIGN(const std::int64_t highest, highest_generation(partition.topic, generations));
    std::int64_t& generation = metadata.processors[kGenerationEntry];
    generation = std::max(generation, highest);
  }
  metadata.processors[kFamiliesEntry] = layout.families;
  metadata.processors.erase(kGrownFromEntry);
  if (layout.has_gated()) {
    metadata.processors[kGrownFromEntry] = layout.grown_from;
  }
  start.metadata = encode_commit_metadata(metadata);
  if (layout.grown_from > 0 && recorded != layout.families) {
    unrecorded_.insert(partition);
  }
  return {};
}

Result<std::vector<std::optional<CommittedOffset>>> CheckedGroup::committed(
    std::span<const TopicPartition> partitions) {
  using Origin = FamilySource::Origin;
  WEIR_TRY_ASSIGN(auto found, group_->committed(partitions));
  Generations generations;
  for (std::size_t i = 0; i < found.size(); ++i) {
    const TopicPartition& partition = partitions[i];
    std::optional<CommittedOffset>& committed = found[i];
    const Origin origin = committed.has_value() ? Origin::kCommit : Origin::kOffsetReset;
    WEIR_TRY(check(partition, committed));
    CommittedOffset start = committed.value_or(CommittedOffset());
    if (!redriven_input(options_, partition).has_value()) {
      WEIR_TRY(note_families(partition, start, generations));
    }
    source_.note_offset(partition, start, origin);
    committed = std::move(start);
  }
  return found;
}

Status CheckedGroup::commit(std::span<const PartitionOffset> offsets) {
  if (host_.before_commit) {
    WEIR_TRY(host_.before_commit());
  }
  std::vector<PartitionOffset> all = source_.idle_children(offsets);
  all.insert(all.begin(), offsets.begin(), offsets.end());
  WEIR_TRY(group_->commit(all));
  if (host_.calls != nullptr) {
    host_.calls->note_commit(all);
  }
  for (const auto& [partition, offset] : all) {
    if (redriven_input(options_, partition).has_value() &&
        offset.offset > source_.offset_of(partition).value_or(offset).offset) {
      purge_redriven(log_.admin(), partition, offset.offset);
    }
    source_.note_offset(partition, offset, FamilySource::Origin::kCommit);
    unrecorded_.erase(partition);
    after_gap_.erase(partition);
  }
  return {};
}

Status CheckedGroup::poll() {
  WEIR_TRY(group_->poll());
  redrives_.advance();
  commit_without_progress(unrecorded_starts());
  commit_without_progress(source_.paused_children());
  return {};
}

// A member that starts after a growth must know the earlier count and where the parents start, even
// if they have had no record. In a single process, the growth itself is noticed early enough.
std::vector<PartitionOffset> CheckedGroup::unrecorded_starts() const {
  std::vector<PartitionOffset> offsets;
  for (const TopicPartition& lead : unrecorded_) {
    const bool is_urgent = log_.is_shared() || families_.layout(lead.topic).has_gated();
    if (auto offset = is_urgent ? source_.offset_of(lead) : std::nullopt; offset.has_value()) {
      offsets.emplace_back(lead, *std::move(offset));
    }
  }
  // A gap is accepted only once.
  for (const TopicPartition& partition : after_gap_) {
    if (auto offset = source_.offset_of(partition);
        offset.has_value() &&
        std::ranges::count(offsets, partition, &PartitionOffset::first) == 0) {
      offsets.emplace_back(partition, *std::move(offset));
    }
  }
  return offsets;
}

void CheckedGroup::commit_without_progress(std::span<const PartitionOffset> offsets) {
  if (!offsets.empty() && clock_.monotonic() >= next_record_ &&
      group_->assured_time() > Duration::zero() && !commit(offsets).ok()) {
    next_record_ = clock_.monotonic() + std::chrono::seconds(1);
  }
}

}  // namespace weir::internal
