#include "log/directory/growth_control.h"

#include "log/directory/growth_rules.h"
#include "log/storage/partition/partition_view.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

// The ends of the parents, up to the first one that is not ready.
std::vector<Offset> ready_ends(const std::map<PartitionId, ParentReport>& reports,
                               std::span<const PartitionImage> parents, bool is_sealed) {
  std::vector<Offset> ends;
  for (const PartitionImage& state : parents) {
    const auto found = reports.find(PartitionId(static_cast<std::int32_t>(ends.size())));
    if (found == reports.end() || found->second.leader_epoch != state.leader_epoch ||
        found->second.is_sealed != is_sealed || found->second.end < Offset(0)) {
      break;
    }
    ends.push_back(found->second.end);
  }
  return ends;
}

}  // namespace

// The end is read last, so that it lies above every batch that was accepted under an earlier rule.
std::optional<ParentFacts> parent_facts(const PartitionView& log, LeaderEpoch epoch) {
  const PartitionId partition = log.options().name.partition;
  const KeyPlacement placement = log.settings().placement;
  if (!placement.is_growing() || !placement.is_open(partition)) {
    return std::nullopt;
  }
  return ParentFacts{partition, epoch, placement.sealed == placement.partitions,
                     log.traffic().misplaced_batches(), log.offsets().log_end};
}

ParentReport ParentWatch::observe(const ParentFacts& facts, MonotonicTime now) {
  if (!last_change_ || last_change_->leader_epoch != facts.leader_epoch ||
      last_change_->is_sealed != facts.is_sealed ||
      (!facts.is_sealed && last_change_->misplaced_batches != facts.misplaced_batches)) {
    last_change_ = facts;
    replicated_since_.reset();
  }
  // A producer that waits for acknowledgements may have more stale batches.
  if (facts.replicated_end < last_change_->log_end) {
    replicated_since_.reset();
  } else if (!replicated_since_) {
    replicated_since_ = now;
  }
  const bool is_ready =
      replicated_since_ && (facts.is_sealed || now - *replicated_since_ >= kGrowthQuietTime);
  return {facts.partition, facts.leader_epoch, facts.is_sealed,
          is_ready ? last_change_->log_end : kNoOffset};
}

GrowthControl::Change GrowthControl::advance(const MetadataImage& image, const Uuid& topic_id,
                                             std::span<const ParentReport> reports,
                                             MonotonicTime now) {
  std::erase_if(topics_, [&image](const auto& entry) {
    const TopicImage* const known = image.find(entry.first);
    return known == nullptr || !known->config.contains(weir::internal::kGrowthSetting) ||
           known->config.at(weir::internal::kGrowthSetting) != entry.second.growth;
  });
  const TopicImage* const topic = image.find(topic_id);
  Result<weir::internal::TopicGrowth> growth =
      growth_of(topic == nullptr ? TopicConfig() : topic->config);
  if (topic == nullptr || !growth.ok() || !growth->is_in_progress()) {
    return {};
  }
  const std::string& text = topic->config.at(weir::internal::kGrowthSetting);
  Progress& progress = topics_.try_emplace(topic_id, Progress{text, now}).first->second;
  WEIR_ASSERT(progress.growth == text);
  weir::internal::GrowthStep& step = growth->steps.back();
  const auto parents = image.partitions(topic_id).first(static_cast<std::size_t>(step.from));
  for (const ParentReport& report : reports) {
    const auto slot = static_cast<std::size_t>(report.partition.value());
    if (slot < parents.size() && parents[slot].leader_epoch == report.leader_epoch) {
      progress.reports.insert_or_assign(report.partition, report);
    }
  }
  WEIR_ASSERT(progress.reports.size() <= parents.size());
  const bool is_sealed = step.phase == weir::internal::GrowthPhase::kSealed;
  std::vector<Offset> ends = ready_ends(progress.reports, parents, is_sealed);
  const bool is_ready = ends.size() == parents.size();
  if (!is_ready && (is_sealed || now - progress.since < kGrowthAnnouncementMax)) {
    return {};
  }
  std::string message;
  if (is_sealed) {
    step.phase = weir::internal::GrowthPhase::kOpen;
    step.cuts = std::move(ends);
    message = fmt::format("the new partitions are open topic={} before={} after={}", topic->name,
                          step.from, step.to);
  } else {
    WEIR_ASSERT(step.phase == weir::internal::GrowthPhase::kAnnounced);
    step.phase = weir::internal::GrowthPhase::kSealed;
    message = is_ready
                  ? fmt::format("keys must now be placed by the new partition count topic={}",
                                topic->name)
                  : fmt::format(
                        "the growth stops waiting for a partition that is unavailable or still "
                        "receives misplaced keys; check that "
                        "all producers use the partitioner of weir.key.hash partition={}-{}",
                        topic->name, ends.size());
  }
  return {plan_growth_phase(image, *topic, *growth), std::move(message), !is_ready};
}

}  // namespace weir::log
