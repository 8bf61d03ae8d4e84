#pragma once

#include "log/metadata/metadata_change.h"
#include "log/storage/cleaner_service.h"

#include <deque>
#include <functional>
#include <string>

namespace weir::log {

// Keeps the partitions on a node's disk in step with its metadata.
//
// Threading: confined to the MetadataStore.
class HostedLogs {
 public:
  HostedLogs(const DirectoryContext& context, LogManager& logs, Checkpointer& checkpointer,
             CleanerService& cleaning)
      : context_(context), logs_(logs), checkpointer_(checkpointer), cleaning_(cleaning) {}

  // Prepares the disk for a committed change, calls `publish`, which makes it durable and visible,
  // and then applies the new settings. Nothing of a removed replica is left by then, so a later log
  // with its name cannot inherit anything. After kNoSpace the call can be repeated.
  Status apply(const StorageChange& change, const std::function<Status()>& publish);
  // Deletes a few of the folders that apply() has renamed; all at once would stall the caller.
  void delete_some_folders();

 private:
  Status remove(const std::vector<StorageChange::Replica>& removed);
  Status remove_one(const StorageChange::Replica& replica);
  Status void_wal_entries(const StorageChange::Replica& replica);
  Status forget_damage(const std::vector<StorageChange::Replica>& removed);
  Status make_durable(const std::vector<TopicImage>& topics);

  const DirectoryContext& context_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  CleanerService& cleaning_;
  std::deque<std::string> renamed_;
};

}  // namespace weir::log
