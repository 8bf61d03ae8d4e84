#pragma once

#include "log/directory/local_controller.h"
#include "log/directory/metadata_store.h"

#include <memory>

namespace weir::log {

// Checks that the directory belongs to Weir, creates its folders and locks it. A read-only process
// only checks, and gets no lock. Errors: as LogDirectory::open.
Result<std::unique_ptr<FileLock>> claim_directory(const DirectoryContext& context);

// The startup of a claimed data directory. It reads what the previous process left, opens the
// write-ahead log and the metadata log, and recovers the partitions after an unclean shutdown.
//
// Threading: used once, before the directory is shared with other threads.
class DirectoryRecovery {
 public:
  // The owners of the metadata log outside and inside a cluster.
  struct Metadata {
    LocalController& controller;
    MetadataStore& store;
  };

  DirectoryRecovery(DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
                    Checkpointer& checkpointer, TopicFolders& folders, Metadata metadata)
      : context_(context),
        cache_(cache),
        logs_(logs),
        checkpointer_(checkpointer),
        folders_(folders),
        metadata_(metadata) {}

  Status run();

 private:
  Status open_wal(Rng& ids);
  WalOptions wal_options() const;
  // Moves the partition's batches from the write-ahead log's contents into `options`.
  void add_wal_tail(Partition::OpenOptions& options);
  // Refuses a directory that has lost its metadata log, which would otherwise start without topics.
  // `wal` is null if the write-ahead log was not read.
  Status check_metadata_exists(const WalContents* wal) const;
  Status open_metadata();
  std::vector<Partition::OpenOptions> partitions_to_recover();
  Status recover_all();

  DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  TopicFolders& folders_;
  Metadata metadata_;
  WalContents wal_contents_;
  bool has_wal_contents_ = false;
};

}  // namespace weir::log
