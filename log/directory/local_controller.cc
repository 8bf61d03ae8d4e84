#include "log/directory/local_controller.h"

#include "log/directory/directory_owner.h"
#include "log/directory/growth_control.h"
#include "log/directory/growth_rules.h"
#include "log/directory/kafka_files.h"
#include "log/directory/topic_rules.h"
#include "log/format/metadata/setting_changes.h"
#include "log/format/metadata/topic_defaults.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

Status set_all(const std::vector<std::shared_ptr<Partition>>& partitions,
               const PartitionSettings& settings) {
  Status first;
  for (const std::shared_ptr<Partition>& partition : partitions) {
    Status set = partition->set_settings(settings);
    if (!set.ok() && first.ok()) {
      first = std::move(set);
    }
  }
  return first;
}

// Gives the open partitions of one topic, or of all, the settings and leader epochs of the image.
Status apply_current_settings(const LogManager& logs, std::string_view only_topic = {}) {
  struct Wanted {
    std::shared_ptr<Partition> partition;
    PartitionSettings settings;
    LeaderEpoch epoch;
  };
  std::vector<Wanted> all_wanted;
  logs.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& all) {
    for (const auto& [name, opened] : all) {
      const PartitionImage* state =
          only_topic.empty() || only_topic == name.topic ? image.partition(name) : nullptr;
      if (opened.partition && state != nullptr) {
        all_wanted.push_back({opened.partition, partition_settings_of(*image.find(name.topic)),
                              state->leader_epoch});
      }
    }
  });
  for (const auto& [partition, settings, epoch] : all_wanted) {
    if (!(partition->settings() == settings)) {
      WEIR_TRY(partition->set_settings(settings));
    }
    if (partition->offsets().leader_epoch < epoch) {
      partition->set_leader_epoch(epoch).ignore("a failed partition accepts no appends");
    }
  }
  return {};
}

}  // namespace

LocalController::LocalController(const DirectoryContext& context, MetadataCache& cache,
                                 LogManager& logs, Checkpointer& checkpointer,
                                 CleanerService& cleaning, TopicFolders& folders)
    : context_(context),
      cache_(cache),
      logs_(logs),
      checkpointer_(checkpointer),
      cleaning_(cleaning),
      folders_(folders),
      log_(context, cache, logs, checkpointer, cleaning),
      rng_(context.options.seed) {}

Status LocalController::load() {
  const MutexLock change(mutex_);
  WEIR_TRY(log_.load_snapshot());
  WEIR_TRY(log_.replay());
  // A seed that is the same at every start must not repeat the ids of the previous start.
  rng_ = Rng(context_.options.seed ^
             (0x9e3779b97f4a7c15ULL * static_cast<std::uint64_t>(log_.next_offset().value() + 1)));
  return {};
}

Status LocalController::bootstrap() {
  const MutexLock change(mutex_);
  WEIR_TRY(log_.append_leader_change());
  RegisterBrokerMetadataRecord node;
  node.broker_id = kNodeId;
  node.incarnation_id = rng_.uuid();
  node.directory = context_.start.directory_id;
  return commit(first_metadata_records(node, logs_.metadata()->offsets().log_end));
}

Status LocalController::begin_change(std::string_view action) {
  if (closed_) {
    return Error(Errc::kClosed,
                 fmt::format("cannot {}: {} is closed", action, context_.layout.root));
  }
  Status settled = complete_pending_locked();
  return settled.ok() ? Status()
                      : Status(std::move(settled).error().with_context(fmt::format("{}", action)));
}

Result<TopicImage> LocalController::begin_topic_change(const std::string& name,
                                                       std::string_view action) {
  WEIR_TRY(begin_change(fmt::format("{} topic {}", action, name)));
  return cache_.topic(name);
}

Status LocalController::commit(std::vector<MetadataRecord> records) {
  WEIR_TRY(complete_pending_locked());
  snapshot_if_due_locked();  // all earlier changes are complete here, including their folders
  return log_.append(std::move(records));
}

Status LocalController::complete_pending() {
  const MutexLock change(mutex_);
  return complete_pending_locked();
}

Status LocalController::complete_pending_locked() {
  if (!log_.has_pending()) {
    return {};
  }
  WEIR_TRY(log_.apply_pending());
  const std::optional<TopicDescription> removed = logs_.take_pending_removal();
  WEIR_TRY(apply_current_settings(logs_));
  if (removed) {
    WEIR_TRY_ASSIGN(const std::vector<std::string> renamed, folders_.rename_deleted(*removed));
    folders_.remove_renamed(*removed, renamed);
  }
  cache_.topics_changed();
  return {};
}

void LocalController::snapshot_if_due() {
  const MutexLock change(mutex_);
  snapshot_if_due_locked();
}

void LocalController::snapshot_if_due_locked() {
  if (!folders_.has_leftovers()) {
    log_.snapshot_if_due();
  }
}

Result<TopicDescription> LocalController::create_topic(const TopicSpec& spec) {
  WEIR_TRY(context_.check_standalone(fmt::format("create topic {}", spec.name)));
  const MutexLock change(mutex_);
  WEIR_TRY(begin_change(fmt::format("create topic {}", spec.name)));
  const Uuid id = new_topic_id();
  const auto plan = [&](const MetadataImage& image) {
    return plan_topic_creation(image, spec, id, standalone_placement(context_.start.directory_id));
  };
  WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records, cache_.read(plan));
  if (cache_.removed_id(spec.name)) {
    WEIR_TRY(folders_.remove_leftovers(spec));
    // Checkpoint files identify topics by name. After a crash, the deleted topic's offsets must not
    // be applied to the new one.
    WEIR_TRY(checkpointer_.write_offset_files());
    WEIR_TRY(cleaning_.write_checkpoint());
  }
  WEIR_TRY(commit(std::move(records)));
  warn_of_ineffective_settings(spec.name, spec.config);
  cache_.topics_changed();
  return description_of(cache_.topic(spec.name).value());
}

// The write-ahead log identifies topics by id, so an id must never be reused.
Uuid LocalController::new_topic_id() {
  for (;;) {
    const Uuid id = rng_.uuid();
    if (cache_.read([&id](const MetadataImage& image) {
          return image.find(id) == nullptr && !image.was_removed(id);
        })) {
      return id;
    }
  }
}

Result<Uuid> LocalController::delete_topic(const std::string& name) {
  WEIR_TRY(context_.check_standalone(fmt::format("delete topic {}", name)));
  WEIR_TRY(check_name_may_be_deleted(name));
  TopicDescription topic;
  Result<std::vector<std::string>> renamed = std::vector<std::string>();
  {
    const MutexLock change(mutex_);
    WEIR_TRY_ASSIGN(const TopicImage image, begin_topic_change(name, "delete"));
    WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records, plan_topic_deletion(image));
    topic = description_of(image);
    if (Status written = commit(std::move(records)); !written.ok()) {
      if (log_.has_pending()) {
        // The deletion may still take effect, so no more appends may be acknowledged.
        logs_.set_pending_removal(topic);
        logs_.abandon(topic);
      }
      return std::move(written).error();
    }
    renamed = folders_.rename_deleted(topic);
  }
  cache_.topics_changed();  // the topic is deleted even if the rename failed
  WEIR_TRY(renamed.status());
  folders_.remove_renamed(topic, renamed.value());
  return topic.id;
}

Result<std::int32_t> LocalController::grow_topic(const std::string& name, std::int32_t partitions,
                                                 OrderedGrowth ordered) {
  WEIR_TRY(context_.check_standalone(fmt::format("grow topic {}", name)));
  WEIR_TRY(check_name_may_grow(name));
  const MutexLock change(mutex_);
  WEIR_TRY_ASSIGN(const TopicImage topic, begin_topic_change(name, "grow"));
  const auto plan = [&](const MetadataImage& image) {
    return plan_topic_growth(image, topic, partitions, ordered,
                             standalone_placement(context_.start.directory_id));
  };
  WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records, cache_.read(plan));
  WEIR_TRY(commit_growth(name, std::move(records)));
  WEIR_LOG(growth_may_reorder_keys(topic, partitions) ? LogLevel::kWarn : LogLevel::kInfo, "{}",
           topic_growth_message(topic, partitions));
  return partitions - topic.partitions;
}

Status LocalController::advance_growth(const std::string& name, GrowthControl& control,
                                       std::span<const ParentReport> reports) {
  const MutexLock change(mutex_);
  WEIR_TRY_ASSIGN(const TopicImage topic, begin_topic_change(name, "grow"));
  GrowthControl::Change next = cache_.read([&](const MetadataImage& image) {
    return control.advance(image, topic.id, reports, context_.clock.monotonic());
  });
  if (!next.records.empty()) {
    WEIR_TRY(commit_growth(name, std::move(next.records)));
    WEIR_LOG(next.is_warning ? LogLevel::kWarn : LogLevel::kInfo, "{}", next.message);
  }
  return {};
}

Status LocalController::adopt_growth(const std::string& name, std::int32_t partitions,
                                     const TopicConfig& config) {
  WEIR_TRY(context_.check_standalone(fmt::format("grow topic {}", name)));
  const MutexLock change(mutex_);
  WEIR_TRY_ASSIGN(const TopicImage topic, begin_topic_change(name, "grow"));
  WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records,
                  plan_growth_adoption(topic, partitions, config,
                                       standalone_placement(context_.start.directory_id)));
  return records.empty() ? Status() : commit_growth(name, std::move(records));
}

Status LocalController::commit_growth(const std::string& name,
                                      std::vector<MetadataRecord> records) {
  // No partition may open with settings that are about to change.
  const MutexLock opening(logs_.open_mutex());
  WEIR_TRY(commit(std::move(records)));
  Status done = apply_current_settings(logs_, name);
  cache_.topics_changed();
  return done;
}

Status LocalController::alter_topic(const std::string& name, const TopicConfig& set,
                                    const std::vector<std::string>& remove) {
  WEIR_TRY(context_.check_standalone(fmt::format("change the settings of {}", name)));
  const MutexLock change(mutex_);
  // No partition may open with settings that are about to change.
  const MutexLock opening(logs_.open_mutex());
  WEIR_TRY_ASSIGN(const TopicImage topic, begin_topic_change(name, "change the settings of"));
  WEIR_TRY_ASSIGN(const std::vector<MetadataRecord> records, plan_topic_change(topic, set, remove));
  if (records.empty()) {
    return {};
  }
  const PartitionSettings before = partition_settings_of(topic);
  TopicImage changed = topic;
  changed.config = changed_config(topic, set, remove);
  const PartitionSettings after = partition_settings_of(changed);
  const std::vector<std::shared_ptr<Partition>> partitions = logs_.opened_partitions(topic);
  // Recovery treats damage in an fsync partition as corruption, so all data must be on disk before
  // the topic becomes fsync. In the other direction, fsync applies until the change is durable.
  const bool stricter =
      before.durability == DurabilityMode::kMemory && after.durability == DurabilityMode::kFsync;
  if (stricter) {
    PartitionSettings synced = before;
    synced.durability = DurabilityMode::kFsync;
    WEIR_TRY(set_all(partitions, synced));
    // Otherwise recovery would look for these records in the write-ahead log.
    WEIR_TRY(checkpointer_.write_recovery_points());
  }
  if (Status written = commit(records); !written.ok()) {
    set_all(partitions, before).ignore("a failed partition reports it at its next append");
    return written;
  }
  warn_of_ineffective_settings(name, changed.config);
  Status done = set_all(partitions, after);
  cache_.topics_changed();
  return done;
}

Status LocalController::alter_topic_defaults(const TopicConfig& set,
                                             const std::vector<std::string>& remove) {
  WEIR_TRY(context_.check_standalone("change the defaults of topics"));
  const MutexLock change(mutex_);
  // No partition may open with settings that are about to change.
  const MutexLock opening(logs_.open_mutex());
  WEIR_TRY(begin_change("change the defaults of topics"));
  std::vector<MetadataRecord> records =
      TopicDefaultsChange{set, remove}.records(cache_.topic_defaults());
  if (records.empty()) {
    return {};
  }
  WEIR_TRY(commit(std::move(records)));
  Status done = apply_current_settings(logs_);
  cache_.topics_changed();
  return done;
}

Status LocalController::create_acls(const std::vector<Acl>& acls) {
  WEIR_TRY(context_.check_standalone("create ACLs"));
  const MutexLock change(mutex_);
  WEIR_TRY(begin_change("create ACLs"));
  const AclImage present = cache_.read([](const MetadataImage& image) { return image.acls(); });
  WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records, present.records_to_create(acls, rng_));
  return records.empty() ? Status() : commit(std::move(records));
}

Status LocalController::delete_acls(const std::vector<Acl>& acls) {
  WEIR_TRY(context_.check_standalone("delete ACLs"));
  const MutexLock change(mutex_);
  WEIR_TRY(begin_change("delete ACLs"));
  std::vector<MetadataRecord> records = cache_.read(
      [&acls](const MetadataImage& image) { return image.acls().records_to_delete(acls); });
  return records.empty() ? Status() : commit(std::move(records));
}

Status LocalController::change_settings(const std::vector<MetadataRecord>& wanted) {
  WEIR_TRY(context_.check_standalone("change settings"));
  const MutexLock change(mutex_);
  WEIR_TRY(begin_change("change settings"));
  WEIR_TRY_ASSIGN(std::vector<MetadataRecord> records, cache_.read(plan_setting_changes, wanted));
  return records.empty() ? Status() : commit(std::move(records));
}

Result<std::shared_ptr<Partition>> LocalController::partition_for_append(
    const TopicPartition& name) {
  WEIR_TRY(context_.check_standalone(fmt::format("write to {}", name.to_string())));
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> result, logs_.partition(name));
  while (logs_.needs_new_epoch(name)) {
    WEIR_TRY(raise_epochs());
  }
  return result;
}

Status LocalController::raise_epochs() {
  constexpr std::size_t kBatchMax = 50'000;
  const MutexLock change(mutex_);
  WEIR_TRY(begin_change("raise leader epochs"));
  std::vector<MetadataRecord> records;
  std::vector<std::pair<std::shared_ptr<Partition>, LeaderEpoch>> raised;
  logs_.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& all) {
    for (const auto& [name, opened] : all) {
      if (records.size() == kBatchMax) {
        break;
      }
      const TopicImage* topic = opened.raise_epoch ? image.find(name.topic) : nullptr;
      if (topic == nullptr) {
        continue;
      }
      records.emplace_back(PartitionChangeMetadataRecord{
          name.partition, opened.partition->options().topic_id, kNodeId});
      raised.emplace_back(opened.partition, image.partition(name)->leader_epoch.next());
    }
  });
  if (records.empty()) {
    return {};
  }
  WEIR_TRY(commit(records));
  Status first;
  for (const auto& [partition, epoch] : raised) {
    Status set = logs_.set_new_epoch(*partition, epoch);
    if (!set.ok() && first.ok()) {
      first = std::move(set);
    }
  }
  return first;
}

Status LocalController::raise_epoch_above(const TopicPartition& name, LeaderEpoch epoch) {
  constexpr std::int64_t kBatchMax = 50'000;
  const MutexLock change(mutex_);
  WEIR_TRY_ASSIGN(const TopicImage topic, begin_topic_change(name.topic, "raise an epoch of"));
  const LeaderEpoch current = cache_.read(
      [&name](const MetadataImage& image) { return image.partition(name)->leader_epoch; });
  // Each record raises the epoch by one.
  const MetadataRecord record = PartitionChangeMetadataRecord{name.partition, topic.id, kNodeId};
  for (std::int64_t left = std::int64_t{epoch.value()} - current.value() + 1; left > 0;
       left -= kBatchMax) {
    WEIR_TRY(commit(std::vector(static_cast<std::size_t>(std::min(left, kBatchMax)), record)));
  }
  return {};
}

Result<ProducerId> LocalController::next_producer_id() {
  constexpr std::int64_t kBlock = 1000;
  WEIR_TRY(context_.check_standalone("allocate a producer id"));
  const MutexLock ids(producer_ids_mutex_);
  if (next_producer_id_ == producer_ids_end_) {
    const MutexLock change(mutex_);
    if (closed_) {
      return Error(Errc::kClosed, fmt::format("{} is closed", context_.layout.root));
    }
    ProducerIdsMetadataRecord block;
    block.broker_id = kNodeId;
    ProducerId begin;
    cache_.read([&](const MetadataImage& image) {
      block.broker_epoch = image.broker_epoch(kNodeId);
      begin = image.next_producer_id();
    });
    block.next_producer_id = begin.plus(kBlock);
    WEIR_TRY(commit({block}));
    next_producer_id_ = begin;
    producer_ids_end_ = block.next_producer_id;
  }
  return std::exchange(next_producer_id_, next_producer_id_.next());
}

Status LocalController::catch_up() {
  WEIR_TRY(check_same_directory(context_.files, context_.layout, context_.start.directory_id));
  logs_.published().follow_writer();
  WEIR_TRY(logs_.refresh(*logs_.metadata()));
  {
    const MutexLock change(mutex_);
    if (logs_.metadata()->offsets().high_watermark <= log_.next_offset()) {
      return {};
    }
    logs_.published().reload_checkpoints();
    WEIR_TRY(log_.replay());
  }
  logs_.drop_deleted_partitions();
  cache_.topics_changed();
  return {};
}

Status LocalController::close(const std::function<Status()>& close_files) {
  const MutexLock change(mutex_);
  if (!closed_) {
    closed_ = true;
    close_status_ = close_files();
  }
  return close_status_;
}

void LocalController::abandon() {
  const MutexLock change(mutex_);
  if (!closed_) {
    logs_.abandon_all();
  }
}

}  // namespace weir::log
