#pragma once

#include "log/directory/replica_store.h"
#include "log/format/metadata/metadata_change.h"

#include <weir/runtime/rng.h>

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace weir::log {

// Keeps the partitions on a node's disk in step with its metadata.
//
// Threading: confined to the MetadataStore, except as noted.
class HostedLogs {
 public:
  HostedLogs(const DirectoryContext& context, LogManager& logs, Checkpointer& checkpointer,
             CleanerService& cleaning, ReplicaStore& replicas);

  // Prepares the disk for a committed change, calls `publish`, which makes it durable and visible,
  // and then applies the new settings. Nothing of a removed replica is left by then, so a later log
  // with its name cannot inherit anything. After kNoSpace the call can be repeated.
  Status apply(const StorageChange& change, const std::function<Status()>& publish);
  // Deletes one of the files and folders that apply() has left. Returns false if there is none.
  // Thread-safe.
  bool delete_next_leftover();

 private:
  struct Leftover {
    std::string path;
    bool is_folder = true;
  };

  Status remove(const std::vector<StorageChange::Replica>& removed);
  Status rename_deleted(const StorageChange::Replica& replica);
  Status rename_moved(const StorageChange::Replica& replica);
  Status void_wal_entries(const StorageChange::Replica& replica);
  Status make_durable(const std::vector<TopicImage>& topics);

  const DirectoryContext& context_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  CleanerService& cleaning_;
  ReplicaStore& replicas_;
  Rng ids_;
  std::vector<Leftover> unsynced_;  // not to be deleted before the renames are durable
  std::set<PartitionKey> to_void_;  // kept, because a repeated call no longer finds their folders

  Mutex leftovers_mutex_;
  std::deque<Leftover> leftovers_ WEIR_GUARDED_BY(leftovers_mutex_);
};

}  // namespace weir::log
