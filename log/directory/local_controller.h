#pragma once

#include "log/directory/metadata_log.h"
#include "log/directory/topic_folders.h"

#include <weir/runtime/rng.h>

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

class GrowthControl;  // log/directory/growth_control.h
struct ParentReport;

// Carries out all metadata changes: topics, ACLs, leader epochs and blocks of producer ids. A change
// is validated, written to the MetadataLog, and then applied to the open partitions. LogDirectory
// documents the operations.
//
// Threading: thread-safe. Changes are serialized by mutex_, which is held across their I/O.
class LocalController {
 public:
  LocalController(const DirectoryContext& context, MetadataCache& cache, LogManager& logs,
                  Checkpointer& checkpointer, CleanerService& cleaning, TopicFolders& folders);

  // --- Startup
  Status load();
  // Writes the first records of an empty metadata log, as Kafka's first start does.
  Status bootstrap();
  void snapshot_if_due();

  Result<TopicDescription> create_topic(const TopicSpec& spec);
  // Returns the id of the deleted topic.
  Result<Uuid> delete_topic(const std::string& name);
  // Returns the number of new partitions.
  Result<std::int32_t> grow_topic(const std::string& name, std::int32_t partitions,
                                  OrderedGrowth ordered);
  // Makes the change that `control` decides on, if any.
  Status advance_growth(const std::string& name, GrowthControl& control,
                        std::span<const ParentReport> reports);
  Status adopt_growth(const std::string& name, std::int32_t partitions, const TopicConfig& config);
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove);
  Status alter_topic_defaults(const TopicConfig& set, const std::vector<std::string>& remove);
  Status create_acls(const std::vector<Acl>& acls);
  Status delete_acls(const std::vector<Acl>& acls);
  Status change_settings(const std::vector<MetadataRecord>& wanted);
  Result<std::shared_ptr<Partition>> partition_for_append(const TopicPartition& name);
  Status raise_epoch_above(const TopicPartition& name, LeaderEpoch epoch);
  Result<ProducerId> next_producer_id();

  // Completes a change that timed out, if it has become durable.
  Status complete_pending();
  // Applies the writer's new metadata. Requires: read-only.
  Status catch_up();
  // Refuses further changes and runs `close_files` under the lock. Later calls return its result.
  Status close(const std::function<Status()>& close_files);
  // Abandons all partitions, unless close() was called.
  void abandon();

 private:
  // Errors: kClosed; kTimedOut while an earlier change is pending.
  Status begin_change(std::string_view action) WEIR_REQUIRES(mutex_);
  Result<TopicImage> begin_topic_change(const std::string& name, std::string_view action)
      WEIR_REQUIRES(mutex_);
  Status commit(std::vector<MetadataRecord> records) WEIR_REQUIRES(mutex_);
  Status commit_growth(const std::string& name, std::vector<MetadataRecord> records)
      WEIR_REQUIRES(mutex_);
  Status complete_pending_locked() WEIR_REQUIRES(mutex_);
  void snapshot_if_due_locked() WEIR_REQUIRES(mutex_);
  Uuid new_topic_id() WEIR_REQUIRES(mutex_);
  // In one batch, for the partitions that need a new epoch after an unclean shutdown.
  Status raise_epochs();

  const DirectoryContext& context_;
  MetadataCache& cache_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  CleanerService& cleaning_;
  TopicFolders& folders_;

  Mutex producer_ids_mutex_;  // taken before mutex_; held while a block is allocated
  ProducerId next_producer_id_ WEIR_GUARDED_BY(producer_ids_mutex_);
  ProducerId producer_ids_end_ WEIR_GUARDED_BY(producer_ids_mutex_);

  Mutex mutex_;
  MetadataLog log_ WEIR_GUARDED_BY(mutex_);
  Rng rng_ WEIR_GUARDED_BY(mutex_);
  bool closed_ WEIR_GUARDED_BY(mutex_) = false;
  Status close_status_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
