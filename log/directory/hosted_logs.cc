#include "log/directory/hosted_logs.h"

#include "log/directory/deleted_folders.h"
#include "log/directory/topic_rules.h"
#include "log/storage/partition/log_checkpoints.h"
#include "log/storage/partition/truncation_file.h"

#include <utility>

namespace weir::log {

HostedLogs::HostedLogs(const DirectoryContext& context, LogManager& logs,
                       Checkpointer& checkpointer, CleanerService& cleaning, ReplicaStore& replicas)
    : context_(context),
      logs_(logs),
      checkpointer_(checkpointer),
      cleaning_(cleaning),
      replicas_(replicas),
      ids_(~context.options.seed) {}

Status HostedLogs::apply(const StorageChange& change, const std::function<Status()>& publish) {
  if (!change.must_be_recorded) {
    return publish();
  }
  // A node that cannot apply metadata misses its changes of role, so this may use the reserve.
  const auto release_reserve_if_full = [this](Status status) {
    if (!status.ok() && status.error().code() == Errc::kNoSpace) {
      logs_.reserve().give_up();  // for the next attempt
    }
    return status;
  };
  WEIR_TRY(release_reserve_if_full(remove(change.removed)));
  // No partition may open with settings that are about to change.
  const MutexLock opening(logs_.open_mutex());
  WEIR_TRY(release_reserve_if_full(make_durable(change.reconfigured)));
  WEIR_TRY(release_reserve_if_full(publish()));
  logs_.end_removals();
  for (const TopicImage& topic : change.reconfigured) {
    const PartitionSettings settings = partition_settings_of(topic);
    for (const std::shared_ptr<Partition>& partition : logs_.opened_partitions(topic)) {
      partition->set_settings(settings).ignore("a failed partition reports it at its next append");
    }
  }
  return {};
}

// Recovery treats damage in an fsync partition as corruption, so all data must be on disk before
// the topic becomes fsync. In the other direction, fsync applies until the change is durable.
Status HostedLogs::make_durable(const std::vector<TopicImage>& topics) {
  bool has_fsync = false;
  for (const TopicImage& topic : topics) {
    if (partition_settings_of(topic).durability != DurabilityMode::kFsync) {
      continue;
    }
    for (const std::shared_ptr<Partition>& partition : logs_.opened_partitions(topic)) {
      has_fsync = true;
      PartitionSettings synced = partition->settings();
      synced.durability = DurabilityMode::kFsync;
      WEIR_TRY(partition->set_settings(synced));
    }
  }
  // Otherwise recovery would look for these records in the write-ahead log.
  return has_fsync ? checkpointer_.write_recovery_points() : Status();
}

Status HostedLogs::remove(const std::vector<StorageChange::Replica>& removed) {
  if (removed.empty()) {
    return {};
  }
  std::set<Uuid> deleted_topics;
  for (const StorageChange::Replica& replica : removed) {
    logs_.begin_removal(replica.name, replica.topic_id);
    if (!replica.may_return) {
      deleted_topics.insert(replica.topic_id);
    }
  }
  for (const Uuid& topic_id : deleted_topics) {
    cleaning_.cleaner().forget(topic_id);
  }
  for (const StorageChange::Replica& replica : removed) {
    WEIR_TRY(replica.may_return ? rename_moved(replica) : rename_deleted(replica));
  }
  WEIR_TRY(context_.files.sync_directory(context_.layout.log));
  if (path_exists(context_.files, context_.layout.checksums)) {
    WEIR_TRY(context_.files.sync_directory(context_.layout.checksums));
  }
  {
    // On a full disk, their deletion makes room for the files below.
    const MutexLock lock(leftovers_mutex_);
    leftovers_.insert(leftovers_.end(), unsynced_.begin(), unsynced_.end());
    unsynced_.clear();
  }
  std::vector<PartitionKey> moved;  // the damage of a deleted topic applies to no later log
  for (const StorageChange::Replica& replica : removed) {
    const PartitionKey key{replica.topic_id, replica.name.partition};
    WEIR_TRY(to_void_.contains(key) ? void_wal_entries(replica) : Status());
    to_void_.erase(key);
    if (replica.may_return) {
      moved.push_back(key);
    }
  }
  WEIR_TRY(checkpointer_.write_offset_files());
  WEIR_TRY(checkpointer_.write_producers());
  WEIR_TRY(moved.empty() ? Status() : replicas_.forget_damage(moved));
  return cleaning_.write_checkpoint();
}

// The next start removes whatever else has the id of a deleted topic.
Status HostedLogs::rename_deleted(const StorageChange::Replica& replica) {
  if (!path_exists(context_.files, context_.partition_folder(replica.name))) {
    return {};
  }
  WEIR_TRY_ASSIGN(std::string renamed, mark_folder_deleted(context_.files, context_.layout.log,
                                                           replica.name, ids_.uuid()));
  const DirectoryLayout& layout = context_.layout;
  unsynced_.push_back({std::move(renamed)});
  unsynced_.push_back({layout.checksum_folder(replica.topic_id, replica.name.partition)});
  unsynced_.push_back({layout.truncation_file(replica.topic_id, replica.name.partition), false});
  return {};
}

// The new names have a random id, because those of an earlier removal may still be in use.
Status HostedLogs::rename_moved(const StorageChange::Replica& replica) {
  FileSystem& files = context_.files;
  const DirectoryLayout& layout = context_.layout;
  const PartitionKey key{replica.topic_id, replica.name.partition};
  if (path_exists(files, context_.partition_folder(replica.name))) {
    to_void_.insert(key);
    WEIR_TRY(cleaning_.cleaner().while_paused(key, [] { return Status(); }));
    WEIR_TRY_ASSIGN(std::string renamed,
                    mark_folder_deleted(files, layout.log, replica.name, ids_.uuid()));
    unsynced_.push_back({std::move(renamed)});
  } else if (checkpointed(context_.start.recovery_points, replica.name) > Offset(0) ||
             path_exists(files, layout.truncation_file(key.first, key.second))) {
    to_void_.insert(key);  // a crash followed the rename, or an empty log was restarted
  }
  cleaning_.cleaner().rewind(key, Offset(0));
  // Unlike a removal, a rename cannot fail because the scrubber is still writing there.
  if (const std::string checksums = layout.checksum_folder(key.first, key.second);
      path_exists(files, checksums)) {
    std::string renamed = layout.checksum_folder(ids_.uuid(), key.second);
    WEIR_TRY(files.rename(checksums, renamed));
    unsynced_.push_back({std::move(renamed)});
  }
  return {};
}

// The write-ahead log would otherwise replay them into a later replica of the partition.
Status HostedLogs::void_wal_entries(const StorageChange::Replica& replica) {
  Partition::OpenOptions log;
  log.name = replica.name;
  log.topic_id = replica.topic_id;
  log.path = context_.partition_folder(replica.name);
  log.truncation_file = context_.layout.truncation_file(replica.topic_id, replica.name.partition);
  WEIR_TRY_ASSIGN(const Truncation last, recover_truncation(context_.files, log));
  const Truncation emptied{.generation = last.generation + 1};
  WEIR_TRY(begin_truncation(context_.files, log, emptied));
  return finish_truncation(context_.files, log, emptied);
}

bool HostedLogs::delete_next_leftover() {
  Leftover next;
  {
    const MutexLock lock(leftovers_mutex_);
    if (leftovers_.empty()) {
      return false;
    }
    next = std::move(leftovers_.front());
    leftovers_.pop_front();
  }
  if (next.is_folder) {
    remove_deleted_folder(context_.files, next.path);
  } else {
    context_.files.remove_file(next.path).ignore("most logs have none; the next start retries");
  }
  return true;
}

}  // namespace weir::log
