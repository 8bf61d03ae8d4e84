#include "log/directory/log_manager.h"

#include "log/directory/topic_rules.h"
#include "log/storage/partition/log_checkpoints.h"
#include "log/storage/segment/segment_resources.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <sys/resource.h>
#include <utility>

namespace weir::log {
namespace {

// The other half is left for stores, sockets and the rest of the process.
std::size_t open_files_of_process() {
  rlimit limit{};
  const bool known = ::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  return std::clamp<std::size_t>(known ? limit.rlim_cur / 2 : 1024, 64, 1U << 16U);
}

SegmentResources::Limits limits_of(const LogDirectoryOptions& options, FileSystem& files,
                                   const DirectoryLayout& layout) {
  constexpr std::uint64_t kUnusedShare = 100;  // at most a hundredth of the disk
  SegmentResources::Limits limits;
  limits.open_files_max =
      options.open_files_max != 0 ? options.open_files_max : open_files_of_process();
  limits.tail_bytes_max = options.tail_caches_bytes_max;
  if (const Result<DiskSpace> space = files.disk_space(layout.root); space.ok()) {
    limits.unused_bytes_max = space->capacity_bytes / kUnusedShare;
  }
  return limits;
}

// The directory's holder can delete a segment that a reader has just listed.
Result<std::shared_ptr<Partition>> open_beside_holder(const Partition::Environment& environment,
                                                      Partition::OpenOptions options) {
  constexpr int kRetriesMax = 5;
  for (int retry = 0; options.read_only && retry < kRetriesMax; ++retry) {
    Result<std::shared_ptr<Partition>> opened = Partition::open(environment, options);
    if (opened.ok() || opened.error().code() != Errc::kNotFound) {
      return opened;
    }
  }
  return Partition::open(environment, std::move(options));
}

void report_recovery(const Partition& partition) {
  const RecoveryReport& report = partition.recovery();
  if (report.truncated_bytes > 0 || report.segments_removed > 0) {
    // A `memory` topic acknowledges before the sync, and so does a leader with acks=1.
    const bool acknowledges_synced = partition.settings().durability == DurabilityMode::kFsync &&
                                     !partition.options().replicated;
    WEIR_WARN(
        "removed unfinished writes, as is normal after a crash; no acknowledged record is lost "
        "unless {}another message reports damage or loss; "
        "recovered partition={} cut_bytes={} cut_from_offset={} segments_removed={} reason=\"{}\"",
        acknowledges_synced ? "" : "the machine itself failed, or ",
        partition.options().name.to_string(), report.truncated_bytes, report.truncated_from.value(),
        report.segments_removed, report.reason);
  }
}

// After an unclean shutdown. An empty `memory` partition may have lost records that were read.
bool must_raise_epoch(const Partition& partition) {
  return partition.offsets().log_end > Offset(0) ||
         partition.settings().durability == DurabilityMode::kMemory;
}

}  // namespace

LogManager::LogManager(const DirectoryContext& context, const MetadataCache& cache)
    : context_(context),
      cache_(cache),
      resources_(std::make_shared<SegmentResources>(
          limits_of(context.options, context.files, context.layout))),
      reserve_(context.files, context.layout.reserve,
               context.options.read_only ? 0 : context.options.disk_reserve_bytes),
      remote_offsets_(context.files, join_path(context.layout.wal, kRemoteOffsetsName)) {}

void LogManager::start_reader() {
  published_ = std::make_unique<PublishedOffsets>(
      context_.files, context_.layout.log, context_.layout.watermarks,
      context_.is_clustered() ? std::optional(context_.start.metadata_applied) : std::nullopt);
}

Status LogManager::create_watermarks() {
  WEIR_TRY_ASSIGN(watermarks_, Watermarks::create(context_.files, context_.layout.watermarks));
  return {};
}

Partition::OpenOptions LogManager::open_options(const TopicPartition& name,
                                                const TopicImage& topic) const {
  Partition::OpenOptions options;
  options.name = name;
  options.topic_id = topic.id;
  options.path = context_.partition_folder(name);
  options.recovery_point_known = context_.start.recovery_points_known;
  options.clean = context_.start.clean;
  options.read_only = context_.options.read_only;
  options.internal = is_internal_topic(name.topic);
  options.leader_epoch = cache_.read([&name](const MetadataImage& image) {
    const PartitionImage* state = image.partition(name);
    return state != nullptr ? state->leader_epoch : kStandaloneEpoch;
  });
  options.replicated = context_.is_clustered() && !context_.options.read_only;
  if (options.replicated) {
    options.truncation_file = context_.layout.truncation_file(topic.id, name.partition);
  }
  add_start_state(options);
  options.settings = partition_settings_of(topic);
  options.contiguous_segments =
      context_.start.written_only_by_weir || !options.settings.cleanup.compacts;
  options.rebuild_producer_files = context_.options.rebuild_producer_files.contains(name);
  if (context_.options.read_only) {
    published_->fill(options);
  } else {
    options.checksum_folder = context_.layout.checksum_folder(topic.id, name.partition);
  }
  return options;
}

void LogManager::add_start_state(Partition::OpenOptions& options) const {
  const StartState& start = context_.start;
  const TopicPartition& name = options.name;
  const PartitionKey key{options.topic_id, name.partition};
  const bool is_metadata = name.topic == kMetadataTopic;
  const MutexLock lock(mutex_);
  if ((!is_metadata && !start.topics.contains(key.first)) || forgotten_.contains(key)) {
    return;
  }
  options.log_start = checkpointed(start.log_starts, name).value_or(Offset(0));
  options.log_start_known = start.log_starts.contains(name);
  options.recovery_point = checkpointed(start.recovery_points, name).value_or(Offset(0));
  if (const auto known = start.producers.find(key); known != start.producers.end()) {
    options.producers = known->second;
  }
  if (const auto known = start.scrub_memory.damage.find(key);
      known != start.scrub_memory.damage.end()) {
    options.damage = known->second;
  }
  if (options.replicated) {
    // Outside a cluster, whatever survives a restart is committed.
    options.high_watermark =
        start.role == ClusterRole::kNone
            ? kOffsetMax
            : std::max(checkpointed(start.high_watermarks, name).value_or(Offset(0)),
                       is_metadata ? start.metadata_applied : Offset(0));
  } else if (start.written_only_by_weir && !start.recovery_points.contains(name)) {
    // If the recovery points are lost, this is the remaining evidence of a lost last segment.
    options.high_watermark = checkpointed(start.high_watermarks, name).value_or(Offset(0));
  }
}

Partition::Environment LogManager::environment() {
  Partition::Environment result{context_.files, context_.clock, wal_.get(),
                                context_.options.tail_cache_bytes};
  result.resources = resources_;
  result.reserve = &reserve_;
  result.append_gate = context_.is_clustered() ? nullptr : &append_gate_;
  result.producers = context_.options.producers;
  return result;
}

Status LogManager::open_metadata(Partition::OpenOptions options) {
  WEIR_TRY_ASSIGN(metadata_, Partition::open(environment(), std::move(options)));
  report_recovery(*metadata_);
  return refresh(*metadata_);
}

void LogManager::add_recovered(RecoveredPartition recovered) {
  Opened opened;
  opened.slot = recovered.slot;
  if (recovered.partition.ok()) {
    opened.partition = std::move(recovered.partition).value();
    opened.raise_epoch = must_raise_epoch(*opened.partition);
    Watermarks::activate(recovered.slot);
    report_recovery(*opened.partition);
  } else {
    opened.failure = recovered.partition.status();
    WEIR_ERROR("partition is unavailable partition={} error=\"{}\"", recovered.name.to_string(),
               opened.failure.error().to_string());
  }
  const MutexLock lock(mutex_);
  opened_[recovered.name] = std::move(opened);
}

Result<std::shared_ptr<Partition>> LogManager::partition(const TopicPartition& name) {
  if (name.topic == kMetadataTopic) {
    return metadata_;
  }
  {
    const MutexLock lock(mutex_);
    const auto found = opened_.find(name);
    if (found != opened_.end()) {
      if (!found->second.partition) {
        return found->second.failure.error();
      }
      return found->second.partition;
    }
  }
  return open_partition(name);
}

bool LogManager::is_hosted(const TopicPartition& name) const {
  return cache_.read([&](const MetadataImage& image) {
    const PartitionImage* state = image.partition(name);
    return state != nullptr && context_.hosts(*state);
  });
}

Status LogManager::check_may_open(const TopicImage& topic, const TopicPartition& name) const {
  if (closing_) {
    return Error(Errc::kClosed, fmt::format("cannot open a partition of {}: {} is closed",
                                            topic.name, context_.layout.root));
  }
  if (pending_removal_ && pending_removal_->id == topic.id) {
    return Error(
        Errc::kTimedOut,
        fmt::format("topic {} is being deleted, and the deletion is not durable yet", topic.name));
  }
  if (removing_.contains({topic.id, name.partition}) || !is_hosted(name)) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("node {} has no replica of {}; read it from the cluster with "
                             "--bootstrap-server",
                             context_.start.node_id, name.to_string()));
  }
  return {};
}

Result<std::shared_ptr<Partition>> LogManager::open_partition(const TopicPartition& name) {
  const MutexLock opening(open_mutex_);
  // Read under the lock, so that its settings are not being changed.
  WEIR_TRY_ASSIGN(const TopicImage topic, cache_.topic_of(name));
  {
    const MutexLock lock(mutex_);
    if (const auto found = opened_.find(name); found != opened_.end() && found->second.partition) {
      return found->second.partition;
    }
    WEIR_TRY(check_may_open(topic, name));
  }
  Opened opened;
  Partition::OpenOptions options = open_options(name, topic);
  if (!context_.options.read_only) {
    opened.slot = watermarks_->claim(topic.id, name.partition);
    options.watermark = opened.slot;
  }
  Result<std::shared_ptr<Partition>> partition =
      open_beside_holder(environment(), std::move(options));
  if (!partition.ok()) {
    if (watermarks_) {
      watermarks_->release(opened.slot);
    }
    return std::move(partition).error().with_context(
        fmt::format("open partition {}", name.to_string()));
  }
  Watermarks::activate(opened.slot);
  report_recovery(**partition);
  WEIR_TRY(refresh(**partition));
  opened.partition = *partition;
  // Recovery skipped this partition, but a power cut may have removed its folder.
  opened.raise_epoch = !context_.start.clean && context_.start.topics.contains(topic.id) &&
                       must_raise_epoch(**partition);
  Status may_open;
  {
    const MutexLock lock(mutex_);
    // If the topic was deleted meanwhile, the caller must not write into its folder. A deletion
    // after this check finds the partition in opened_.
    const bool deleted = cache_.read([&topic](const MetadataImage& image) {
      const TopicImage* now = image.find(topic.name);
      return now == nullptr || now->id != topic.id;
    });
    may_open =
        deleted
            ? Status(Error(Errc::kUnknownTopic, fmt::format("topic {} was deleted", name.topic)))
            : check_may_open(topic, name);
    if (may_open.ok()) {
      opened_[name] = std::move(opened);
      return partition;
    }
  }
  opened.partition->abandon();
  if (watermarks_) {
    watermarks_->release(opened.slot);
  }
  return std::move(may_open).error();
}

std::vector<std::shared_ptr<Partition>> LogManager::opened_partitions() const {
  const MutexLock lock(mutex_);
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const auto& [name, opened] : opened_) {
    if (opened.partition) {
      partitions.push_back(opened.partition);
    }
  }
  return partitions;
}

std::vector<std::shared_ptr<Partition>> LogManager::opened_partitions(
    const TopicImage& topic) const {
  const MutexLock lock(mutex_);
  std::vector<std::shared_ptr<Partition>> partitions;
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    const auto found = opened_.find({topic.name, PartitionId(i)});
    if (found != opened_.end() && found->second.partition) {
      partitions.push_back(found->second.partition);
    }
  }
  return partitions;
}

bool LogManager::needs_new_epoch(const TopicPartition& name) const {
  const MutexLock lock(mutex_);
  const auto found = opened_.find(name);
  return found != opened_.end() && found->second.raise_epoch;
}

Status LogManager::set_new_epoch(Partition& partition, LeaderEpoch epoch) {
  WEIR_TRY(partition.set_leader_epoch(epoch));
  const MutexLock lock(mutex_);
  if (const auto found = opened_.find(partition.options().name); found != opened_.end()) {
    found->second.raise_epoch = false;
  }
  return {};
}

void LogManager::abandon(const TopicDescription& topic) {
  std::vector<Opened> removed;
  {
    const MutexLock lock(mutex_);
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      if (auto opened = opened_.extract({topic.name, PartitionId(i)}); !opened.empty()) {
        removed.push_back(std::move(opened.mapped()));
      }
    }
  }
  for (const Opened& opened : removed) {
    if (opened.partition) {
      opened.partition->abandon();
    }
    watermarks_->release(opened.slot);
  }
}

void LogManager::begin_removal(const TopicPartition& name, const Uuid& topic_id) {
  const MutexLock opening(open_mutex_);
  Opened removed;
  {
    const MutexLock lock(mutex_);
    removing_.emplace(topic_id, name.partition);
    if (context_.start.topics.contains(topic_id)) {
      forgotten_.emplace(topic_id, name.partition);
    }
    if (auto opened = opened_.extract(name); !opened.empty()) {
      removed = std::move(opened.mapped());
    }
  }
  if (removed.partition) {
    removed.partition->abandon();
  }
  watermarks_->release(removed.slot);
}

void LogManager::end_removals() {
  const MutexLock lock(mutex_);
  removing_.clear();
}

std::set<PartitionKey> LogManager::forgotten() const {
  const MutexLock lock(mutex_);
  return forgotten_;
}

void LogManager::set_pending_removal(const TopicDescription& topic) {
  const MutexLock lock(mutex_);
  pending_removal_ = topic;
}

std::optional<TopicDescription> LogManager::take_pending_removal() {
  const MutexLock lock(mutex_);
  return std::exchange(pending_removal_, std::nullopt);
}

Status LogManager::refresh(Partition& partition) {
  return context_.options.read_only ? published_->refresh(partition) : Status();
}

void LogManager::drop_deleted_partitions() {
  const MutexLock lock(mutex_);
  std::erase_if(opened_, [this](const auto& entry) {
    return !is_hosted(entry.first) || cache_.read([&entry](const MetadataImage& image) {
      const TopicImage* topic = image.find(entry.first.topic);
      return topic == nullptr ||
             (entry.second.partition && entry.second.partition->options().topic_id != topic->id);
    });
  });
}

bool LogManager::is_closing() const {
  const MutexLock lock(mutex_);
  return closing_;
}

bool LogManager::has_failed_partitions() const {
  const MutexLock lock(mutex_);
  return std::any_of(opened_.begin(), opened_.end(),
                     [](const auto& entry) { return !entry.second.partition; });
}

Status LogManager::close_all() {
  {
    const MutexLock lock(mutex_);
    closing_ = true;
  }
  std::vector<std::shared_ptr<Partition>> partitions = opened_partitions();
  partitions.push_back(metadata_);
  // A few partitions are synced file by file; many share one sync of the file system.
  constexpr std::size_t kByFileMax = 16;
  const FlushMode mode =
      partitions.size() > kByFileMax && context_.files.can_sync_disk(context_.layout.log)
          ? FlushMode::kByDisk
          : FlushMode::kByFile;
  if (!context_.options.read_only) {
    wal_->drain();
  }
  Status first;
  for (const auto& partition : partitions) {
    Status closed = partition->close(mode);
    if (!closed.ok() && first.ok()) {
      first = std::move(closed);
    }
  }
  if (context_.options.read_only || !first.ok()) {
    return first;
  }
  if (mode == FlushMode::kByDisk) {
    WEIR_TRY(context_.files.sync_disk(context_.layout.log));
    for (const auto& partition : partitions) {
      partition->on_flushed(partition->offsets().log_end);
    }
  }
  return {};
}

void LogManager::abandon_all() {
  const MutexLock lock(mutex_);
  if (metadata_) {
    metadata_->abandon();  // first: from now on, no checkpoint trims the write-ahead log
  }
  for (auto& [name, opened] : opened_) {
    if (opened.partition) {
      opened.partition->abandon();
    }
  }
}

}  // namespace weir::log
