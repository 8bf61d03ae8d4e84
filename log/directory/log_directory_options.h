#pragma once

#include "log/coordinator/group/group_shard_options.h"
#include "log/coordinator/transaction/transactions.h"
#include "log/directory/cleaner.h"
#include "log/directory/scrubber.h"
#include "log/directory/tiering_options.h"
#include "log/format/metadata/partition_image.h"
#include "log/storage/partition/partition.h"
#include "log/storage/wal/write_ahead_log.h"

#include <functional>
#include <set>

namespace weir::log {

// Makes a directory one node of a cluster.
struct Membership {
  std::string cluster_id;
  NodeId node_id = kNoNode;
};

struct LogDirectoryOptions {
  FileSystem* files = nullptr;
  const Clock* clock = nullptr;
  std::uint64_t seed = 0;  // for ids; combined with the end offset of the metadata log
  bool read_only = false;
  std::size_t tail_cache_bytes = 4U << 20U;         // per partition
  std::size_t tail_caches_bytes_max = 256U << 20U;  // for all partitions
  // The limit on open segment files; 0: half of the process's limit.
  std::size_t open_files_max = 0;
  std::uint64_t disk_reserve_bytes = 4U << 20U;  // see DiskReserve; 0: none
  std::int32_t offsets_partitions = 50;          // offsets.topic.num.partitions
  std::int32_t transaction_partitions = 50;      // transaction.state.log.num.partitions
  TransactionCoordinatorOptions transactions;
  ProducerState::Limits producers;  // per partition
  GroupShardOptions groups;
  WalOptions wal;
  ScrubOptions scrub;
  CleanerOptions cleaner;
  TieringOptions tiering = {};
  // How long a metadata change waits to become durable. After a timeout the outcome is unknown: the
  // change takes effect if it becomes durable later.
  Duration metadata_timeout = std::chrono::seconds(30);
  // metadata.log.max.record.bytes.between.snapshots
  std::uint64_t metadata_snapshot_bytes = 20U << 20U;
  // Called on any thread when checkpoint() is due. If null, a full write-ahead log forces one.
  std::function<void()> checkpoint_due;
  // See Partition::OpenOptions::rebuild_producer_files.
  std::set<TopicPartition> rebuild_producer_files = {};
  std::optional<Membership> membership = {};
  // For a directory whose owner never calls growth_step().
  bool finishes_growth_at_once = false;
};

}  // namespace weir::log
