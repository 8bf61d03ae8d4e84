#include "log/directory/growth_service.h"

#include "log/directory/growth_rules.h"
#include "log/storage/partition/await.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {

std::vector<GrowthService::Growing> GrowthService::growing_topics() const {
  std::vector<Growing> all;
  if (context_.is_clustered() || context_.options.read_only) {
    return all;
  }
  cache_.read([&all](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      if (const KeyPlacement placement = key_placement_of(topic); placement.is_growing()) {
        Growing& growing = all.emplace_back(Growing{name, topic.id, {}});
        for (const PartitionImage& parent :
             image.partitions(topic.id).first(static_cast<std::size_t>(placement.first_closed))) {
          growing.parent_epochs.push_back(parent.leader_epoch);
        }
      }
    }
  });
  return all;
}

Duration GrowthService::step() {
  const MutexLock lock(mutex_);
  const std::vector<Growing> topics = growing_topics();
  std::erase_if(watches_, [&topics](const auto& entry) {
    return std::ranges::find(topics, entry.first, &Growing::id) == topics.end();
  });
  bool has_failed = false;
  for (const Growing& topic : topics) {
    const Status polled = poll(topic);
    if (!polled.ok() && !is_failing_ && polled.error().code() != Errc::kUnknownTopic) {
      WEIR_WARN("the growth cannot continue, and will be retried topic={} error=\"{}\"", topic.name,
                polled.error().message());
    }
    has_failed = has_failed || !polled.ok();
  }
  is_failing_ = has_failed;
  return topics.empty() ? std::chrono::hours(24) : kGrowthPollInterval;
}

Status GrowthService::poll(const Growing& topic) {
  std::vector<ParentReport> reports;
  PartitionId index(0);
  for (const LeaderEpoch epoch : topic.parent_epochs) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> parent, logs_.partition({topic.name, index}));
    if (std::optional<ParentFacts> facts = parent_facts(*parent, epoch)) {
      facts->replicated_end = parent->offsets().high_watermark;
      reports.push_back(watches_[topic.id][index].observe(*facts, context_.clock.monotonic()));
    }
    index = index.next();
  }
  return controller_.advance_growth(topic.name, control_, reports);
}

Status GrowthService::finish(Topics which) {
  constexpr int kRoundsMax = 4;  // one for each phase, and more if an append raises the epochs
  const MutexLock lock(mutex_);
  for (int round = 0; round < kRoundsMax; ++round) {
    for (const Growing& topic : growing_topics()) {
      WEIR_TRY(which == Topics::kUnwritten && was_written(topic) ? Status() : end_phase(topic));
    }
  }
  return {};
}

Status GrowthService::end_phase(const Growing& topic) {
  std::vector<ParentReport> reports;
  PartitionId index(0);
  for (const LeaderEpoch epoch : topic.parent_epochs) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> parent, logs_.partition({topic.name, index}));
    if (const std::optional<ParentFacts> facts = parent_facts(*parent, epoch)) {
      WEIR_TRY(await_high_watermark(parent, facts->log_end, context_.options.metadata_timeout));
      reports.push_back({index, epoch, facts->is_sealed, facts->log_end});
    }
    index = index.next();
  }
  return controller_.advance_growth(topic.name, control_, reports);
}

bool GrowthService::was_written(const Growing& topic) const {
  return std::ranges::any_of(
      logs_.opened_partitions(), [&topic](const std::shared_ptr<Partition>& partition) {
        return partition->options().topic_id == topic.id && partition->traffic().in().records > 0;
      });
}

}  // namespace weir::log
