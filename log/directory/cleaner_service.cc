#include "log/directory/cleaner_service.h"

#include "log/directory/growth_rules.h"
#include "log/directory/topic_rules.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>

namespace weir::log {

void CleanerService::start() {
  cleaner_ = std::make_unique<Cleaner>(
      context_.files, context_.clock, context_.layout.tombstone_horizons, context_.options.cleaner,
      Cleaner::Saved{read_clean_ends(), read_horizons()},
      Cleaner::Host{
          [this] { return targets(); },
          [this](const TopicPartition& name) { return open(name); },
          [this](Partition& partition) -> Result<Offset> {
            const Offset flushed = partition.recovery_point();
            WEIR_TRY(checkpointer_.write_recovery_points());
            return flushed;
          },
          [this](Partition& partition, Offset before) {
            return checkpointer_.delete_records(partition, before);
          },
          [this] { return write_checkpoint(); },
          step_mutex_,
          [this](const TopicPartition& name) { return has_older_values(name); },
      });
}

void CleanerService::stop() {
  if (cleaner_) {
    cleaner_->stop();
  }
}

Duration CleanerService::step() {
  return cleaner_ ? cleaner_->step() : std::chrono::hours(1);
}

CleanerProgress CleanerService::progress() const {
  return cleaner_ ? cleaner_->progress() : CleanerProgress();
}

std::optional<Offset> CleanerService::tombstone_horizon(const Partition& partition) const {
  const PartitionKey key{partition.options().topic_id, partition.options().name.partition};
  const Offset log_start = logs_.remote_offsets().log_start(partition);
  if (cleaner_) {
    return std::max(log_start, cleaner_->tombstone_horizon(key));
  }
  const Result<TombstoneHorizons> read =
      read_tombstone_horizons(context_.files, context_.layout.tombstone_horizons);
  if (!read.ok()) {
    return std::nullopt;
  }
  const auto known = read->find(key);
  return known == read->end() ? log_start : std::max(log_start, known->second);
}

// The file identifies topics by name; the cleaner uses their ids.
std::map<PartitionKey, Offset> CleanerService::read_clean_ends() const {
  std::map<PartitionKey, Offset> ends;
  const Result<OffsetCheckpoint> read =
      read_offset_checkpoint(context_.files, context_.layout.clean_ends);
  if (!read.ok()) {
    // Without the file, the next pass begins at the log start offset.
    WEIR_WARN("checkpoint file ignored error=\"{}\"", read.error().message());
    return ends;
  }
  cache_.read([&](const MetadataImage& image) {
    for (const auto& [name, offset] : *read) {
      if (const TopicImage* topic = image.find(name.topic)) {
        ends[{topic->id, name.partition}] = offset;
      }
    }
  });
  return ends;
}

// If the file is damaged, assume that any existing tombstone may have been removed.
TombstoneHorizons CleanerService::read_horizons() {
  Result<TombstoneHorizons> read =
      read_tombstone_horizons(context_.files, context_.layout.tombstone_horizons);
  if (read.ok()) {
    cache_.read([&](const MetadataImage& image) {
      std::erase_if(
          *read, [&image](const auto& entry) { return image.find(entry.first.first) == nullptr; });
    });
    return *std::move(read);
  }
  WEIR_WARN("tombstone horizons are unknown, stores are restored from the log's start error=\"{}\"",
            read.error().message());
  TombstoneHorizons all;
  for (const CleanupTarget& target : targets()) {
    if (const auto partition = target.settings.compacts ? open(target.name) : nullptr) {
      all[{target.topic_id, target.name.partition}] = partition->offsets().log_end;
    }
  }
  if (Status written =
          write_tombstone_horizons(context_.files, context_.layout.tombstone_horizons, all);
      !written.ok()) {
    WEIR_WARN("tombstone horizons not written error=\"{}\"", written.error().message());
  }
  return all;
}

std::vector<CleanupTarget> CleanerService::targets() const {
  std::vector<CleanupTarget> all;
  cache_.read([&](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      const CleanupSettings settings = partition_settings_of(topic).cleanup;
      for (const TopicPartition& partition : context_.hosted_partitions(image, topic)) {
        all.push_back({partition, topic.id, settings});
      }
    }
  });
  return all;
}

std::shared_ptr<Partition> CleanerService::open(const TopicPartition& name) {
  if (!path_exists(context_.files, context_.partition_folder(name))) {
    return nullptr;
  }
  Result<std::shared_ptr<Partition>> opened = logs_.partition(name);
  return opened.ok() && (*opened)->health().ok() ? *std::move(opened) : nullptr;
}

// Of an ancestor without a replica here, nothing is known.
bool CleanerService::has_older_values(const TopicPartition& name) {
  const Result<TopicImage> topic = cache_.topic(name.topic);
  if (!topic.ok()) {
    return false;
  }
  const auto growth = growth_of(topic->config);
  return !growth.ok() ||
         std::ranges::any_of(ancestors_of(*growth, name.partition), [&](const Ancestor& ancestor) {
           const std::shared_ptr<Partition> log = open({name.topic, ancestor.partition});
           return (log != nullptr ? log->offsets().log_start : Offset(0)) < ancestor.cut;
         });
}

}  // namespace weir::log
