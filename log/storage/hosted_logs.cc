#include "log/storage/hosted_logs.h"

#include "log/partition/truncation_file.h"
#include "log/storage/deleted_folders.h"
#include "log/storage/topic_rules.h"

#include <utility>

namespace weir::log {

Status HostedLogs::apply(const StorageChange& change, const std::function<Status()>& publish) {
  if (!change.must_be_recorded) {
    return publish();
  }
  WEIR_TRY(remove(change.removed));
  // No partition may open with settings that are about to change.
  const MutexLock opening(logs_.open_mutex());
  WEIR_TRY(make_durable(change.reconfigured));
  WEIR_TRY(publish());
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
  for (const StorageChange::Replica& replica : removed) {
    WEIR_TRY(remove_one(replica));
  }
  WEIR_TRY(context_.files.sync_directory(context_.layout.log));
  if (path_exists(context_.files, context_.layout.checksums)) {
    WEIR_TRY(context_.files.sync_directory(context_.layout.checksums));
  }
  delete_some_folders();  // on a full disk, this makes room for the checkpoint files
  WEIR_TRY(checkpointer_.write_offset_files());
  WEIR_TRY(checkpointer_.write_producers());
  WEIR_TRY(forget_damage(removed));
  return cleaning_.write_checkpoint();
}

Status HostedLogs::remove_one(const StorageChange::Replica& replica) {
  FileSystem& files = context_.files;
  const PartitionKey key{replica.topic_id, replica.name.partition};
  logs_.begin_removal(replica.name, replica.topic_id);
  Cleaner& cleaner = cleaning_.cleaner();
  if (replica.may_return) {
    WEIR_TRY(cleaner.while_paused(key, [] { return Status(); }));
    cleaner.rewind(key, Offset(0));
  } else {
    cleaner.forget(replica.topic_id);
  }
  if (path_exists(files, context_.partition_folder(replica.name))) {
    // The folder of an earlier removal of this replica may still be there.
    WEIR_TRY(remove_tree(files, join_path(context_.layout.log,
                                          deleted_folder_name(replica.name, replica.topic_id))));
    WEIR_TRY_ASSIGN(std::string renamed, mark_folder_deleted(files, context_.layout.log,
                                                             replica.name, replica.topic_id));
    renamed_.push_back(std::move(renamed));
  }
  WEIR_TRY(remove_tree(files, context_.layout.checksum_folder(key.first, key.second)));
  if (replica.may_return) {
    return void_wal_entries(replica);
  }
  files.remove_file(context_.layout.truncation_file(key.first, key.second))
      .ignore("most logs have none, and the next start removes it");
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

Status HostedLogs::forget_damage(const std::vector<StorageChange::Replica>& removed) {
  const std::string& path = context_.layout.scrub_memory;
  Result<ScrubMemory> memory = read_scrub_memory(context_.files, path);
  if (!memory.ok()) {
    return {};  // the next start ignores it too
  }
  std::size_t erased = 0;
  for (const StorageChange::Replica& replica : removed) {
    erased += memory->damage.erase({replica.topic_id, replica.name.partition});
  }
  return erased > 0 ? replace_file(context_.files, path, encode_scrub_memory(*memory)) : Status();
}

void HostedLogs::delete_some_folders() {
  constexpr int kFoldersMax = 16;
  for (int i = 0; i < kFoldersMax && !renamed_.empty(); ++i) {
    remove_deleted_folder(context_.files, renamed_.front());
    renamed_.pop_front();
  }
}

}  // namespace weir::log
