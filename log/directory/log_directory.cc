#include "log/directory/log_directory.h"

#include "log/directory/directory_coordinators.h"
#include "log/directory/directory_recovery.h"
#include "log/directory/recovery_result.h"
#include "log/directory/topic_rules.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>

namespace weir::log {

LogDirectory::LogDirectory(const std::string& path, const LogDirectoryOptions& options)
    : context_(path, options),
      logs_(context_, cache_),
      checkpointer_(context_, logs_),
      scrubbing_(context_, cache_, logs_, background_step_mutex_),
      cleaning_(context_, cache_, logs_, checkpointer_, background_step_mutex_),
      folders_(context_, cache_, logs_, cleaning_),
      controller_(context_, cache_, logs_, checkpointer_, cleaning_, folders_),
      replica_store_(context_, cache_, logs_, checkpointer_, cleaning_, background_step_mutex_),
      metadata_store_(context_, cache_, logs_, checkpointer_, cleaning_, replica_store_),
      internal_topics_(context_, cache_, logs_, controller_),
      transactions_(internal_topics_, context_.clock, options.transactions),
      coordinators_(std::make_unique<DirectoryCoordinators>(context_, cache_, internal_topics_,
                                                            checkpointer_, tiering_)) {}

LogDirectory::~LogDirectory() {
  tiering_.stop();
  scrubbing_.stop();
  cleaning_.stop();
  controller_.abandon();
  logs_.stop_wal();  // it can call the Checkpointer until it has stopped
}

Result<std::unique_ptr<LogDirectory>> LogDirectory::open(const std::string& path,
                                                         const LogDirectoryOptions& options) {
  WEIR_ASSERT(options.files != nullptr && options.clock != nullptr);
  std::unique_ptr<LogDirectory> directory(new LogDirectory(path, options));
  if (Status started = directory->start(); !started.ok()) {
    return std::move(started).error();
  }
  return directory;
}

Status LogDirectory::start() {
  WEIR_TRY_ASSIGN(lock_, claim_directory(context_));
  WEIR_TRY(tiering_.open());
  WEIR_TRY(DirectoryRecovery(context_, cache_, logs_, checkpointer_, folders_,
                             {controller_, metadata_store_})
               .run());
  if (!read_only()) {
    scrubbing_.start();
    cleaning_.start();
    if (context_.is_clustered()) {
      return metadata_store_.recover();
    }
    controller_.snapshot_if_due();
  }
  return {};
}

RecoveryResult LogDirectory::recovery() const {
  return collect_recovery_result(context_, logs_);
}

Result<TopicDescription> LogDirectory::describe_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicImage topic, cache_.topic(name));
  return description_of(topic);
}

Result<std::vector<TopicSetting>> LogDirectory::topic_settings(const std::string& name) const {
  WEIR_TRY_ASSIGN(const TopicImage topic, cache_.topic(name));
  return list_topic_settings(topic.config, topic.inherited_config());
}

Status LogDirectory::grow_topic(const std::string& name, std::int32_t partitions,
                                OrderedGrowth ordered) {
  WEIR_TRY_ASSIGN(const std::int32_t added, controller_.grow_topic(name, partitions, ordered));
  count_added_partitions(added);
  return options().finishes_growth_at_once ? finish_growth(GrowthService::Topics::kAll) : Status();
}

Status LogDirectory::delete_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(const Uuid id, controller_.delete_topic(name));
  return groups_.forget_topic(name, id);
}

Result<std::shared_ptr<Partition>> LogDirectory::partition_for_append(const TopicPartition& name) {
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> partition, controller_.partition_for_append(name));
  WEIR_TRY(tiering_.check_may_append(*partition));
  return partition;
}

Status LogDirectory::delete_records(const TopicPartition& name, Offset before) {
  WEIR_TRY_ASSIGN(const auto partition, controller_.partition_for_append(name));
  WEIR_TRY_ASSIGN(const TopicImage topic, cache_.topic(name.topic));
  WEIR_TRY(check_policy_deletes(topic));
  if (before == kNoOffset) {
    before = partition->offsets().high_watermark;
  }
  return checkpointer_.delete_records(*partition, before);
}

Status LogDirectory::clean_now() {
  WEIR_TRY(context_.check_writable("clean the log"));
  WEIR_TRY(checkpoint());
  Status tiered = tiering_.run_now();
  const ReaderGate::Reading admitted = replica_store_.admit_background_step();
  WEIR_TRY(cleaning_.cleaner().clean_now());
  return tiered;
}

Status LogDirectory::compact_topic(const std::string& name) {
  WEIR_TRY(context_.check_writable(fmt::format("compact topic {}", name)));
  WEIR_TRY_ASSIGN(const TopicDescription topic, describe_topic(name));
  WEIR_TRY(checkpoint());
  const ReaderGate::Reading admitted = replica_store_.admit_background_step();
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    WEIR_TRY(cleaning_.cleaner().compact_now({name, PartitionId(i)}));
  }
  return {};
}

Status LogDirectory::checkpoint() {
  if (read_only()) {
    return {};
  }
  const MutexLock lock(checkpoint_or_close_mutex_);
  if (logs_.is_closing()) {
    return {};
  }
  WEIR_TRY(checkpointer_.checkpoint());
  controller_.complete_pending().ignore("the next change reports the error");
  return {};
}

Status LogDirectory::close() {
  tiering_.stop();
  scrubbing_.stop();
  cleaning_.stop();
  const MutexLock lock(checkpoint_or_close_mutex_);
  return controller_.close([this] { return close_files(); });
}

Status LogDirectory::close_files() {
  WEIR_TRY(logs_.close_all());
  if (read_only()) {
    return {};
  }
  const std::int64_t broker_epoch =
      context_.is_clustered()
          ? metadata_store_.broker_epoch()
          : cache_.read([](const MetadataImage& image) { return image.broker_epoch(kNodeId); });
  WEIR_TRY(checkpointer_.write_shutdown_files(broker_epoch));
  lock_.reset();
  return {};
}

}  // namespace weir::log
