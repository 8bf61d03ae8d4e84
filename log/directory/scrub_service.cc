#include "log/directory/scrub_service.h"

#include "log/format/record/segment_names.h"
#include "log/storage/segment/segment.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <tuple>

namespace weir::log {

void ScrubService::start() {
  scrubber_ =
      std::make_unique<Scrubber>(context_.files, context_.clock, context_.layout.scrub_memory,
                                 context_.options.scrub, context_.start.scrub_memory,
                                 Scrubber::Host{
                                     [this] { return all_partitions(); },
                                     [this](const TopicPartition& name) { return open(name); },
                                     [this] { return damage_by_partition(); },
                                 });
}

void ScrubService::stop() {
  if (scrubber_) {
    scrubber_->stop();
  }
}

Duration ScrubService::step() {
  const MutexLock lock(step_mutex_);
  return scrubber_ ? scrubber_->step() : std::chrono::hours(1);
}

ScrubProgress ScrubService::progress() const {
  return scrubber_ ? scrubber_->progress() : ScrubProgress();
}

std::vector<TopicPartition> ScrubService::all_partitions() const {
  std::vector<TopicPartition> all{logs_.metadata()->options().name};
  cache_.read([&](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      const std::vector<TopicPartition> hosted = context_.hosted_partitions(image, topic);
      all.insert(all.end(), hosted.begin(), hosted.end());
    }
  });
  std::sort(all.begin(), all.end());
  return all;
}

std::shared_ptr<Partition> ScrubService::open(const TopicPartition& name) {
  if (!path_exists(context_.files, context_.partition_folder(name))) {
    return nullptr;
  }
  Result<std::shared_ptr<Partition>> opened = logs_.partition(name);
  if (!opened.ok()) {
    if (opened.error().code() != Errc::kUnknownTopic) {  // deleted meanwhile
      WEIR_WARN("partition not scrubbed partition={} error=\"{}\"", name.to_string(),
                opened.error().message());
    }
    return nullptr;
  }
  return *std::move(opened);
}

DamageByPartition ScrubService::damage_by_partition() const {
  DamageByPartition all;
  const auto add = [&all](const Uuid& id, PartitionId partition,
                          std::vector<SegmentDamage> damage) {
    if (!damage.empty()) {
      all[{id, partition}] = std::move(damage);
    }
  };
  add(logs_.metadata()->options().topic_id, PartitionId(0), logs_.metadata()->damage());
  const std::set<PartitionKey> forgotten = logs_.forgotten();
  logs_.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& partitions) {
    for (const auto& [name, topic] : image.topics()) {
      for (PartitionId partition(0); partition.value() < topic.partitions;
           partition = partition.next()) {
        const auto opened = partitions.find({name, partition});
        if (opened != partitions.end() && opened->second.partition) {
          add(topic.id, partition, opened->second.partition->damage());
        } else if (const auto known =
                       context_.start.scrub_memory.damage.find({topic.id, partition});
                   known != context_.start.scrub_memory.damage.end() &&
                   !forgotten.contains(known->first)) {
          add(topic.id, partition, known->second);
        }
      }
    }
  });
  return all;
}

std::vector<QuarantinedRange> ScrubService::quarantined_ranges() const {
  std::map<Uuid, std::string> names{
      {logs_.metadata()->options().topic_id, std::string(kMetadataTopic)}};
  cache_.read([&](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      names[topic.id] = name;
    }
  });
  std::vector<QuarantinedRange> all;
  for (const auto& [key, ranges] : damage_by_partition()) {
    const TopicPartition name{names[key.first], key.second};
    const std::string folder = context_.partition_folder(name);
    for (const auto& [segment, range] : ranges) {
      all.push_back({name, join_path(folder, segment_file_name(segment, kLogSuffix)),
                     range.position, range.end_position, range.from, range.to, range.what});
    }
  }
  std::sort(all.begin(), all.end(), [](const QuarantinedRange& a, const QuarantinedRange& b) {
    return std::tie(a.name, a.first_offset) < std::tie(b.name, b.first_offset);
  });
  return all;
}

}  // namespace weir::log
