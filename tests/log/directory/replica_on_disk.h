#pragma once

#include "log/directory/membership.h"
#include "log/directory/replica_store.h"
#include "log/inspect/verify/partition_check.h"
#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"

#include <string>
#include <vector>

namespace weir::log::test {

inline std::string stamped(SharedBytes batch, std::int64_t offset, std::int32_t epoch) {
  stamp_offset(batch.data(), Offset(offset), LeaderEpoch(epoch));
  return std::string(batch.view());
}

inline BatchHeader header_of_batch(const std::string& batch) {
  return read_batch_header(batch).value();
}

inline SharedSlice slice_of_batches(const std::vector<std::string>& batches) {
  std::string all;
  for (const std::string& batch : batches) {
    all += batch;
  }
  const SharedBytes bytes = SharedBytes::copy_of(all);
  return {bytes, bytes.view()};
}

// A member of a cluster with one replica, lines-0, on a disk in memory.
struct ReplicaOnDisk {
  explicit ReplicaOnDisk(TopicConfig config = {}, std::uint64_t seed = 1) : directory(seed) {
    directory.open();
    directory.create(std::move(config));
    topic_id = directory.partition().options().topic_id;
    DirectoryContext founder("data", directory.options());
    founder.start.cluster_id = "test";
    founder.start.node_id = kNodeId;
    founder.start.directory_id = topic_id;
    const Offset metadata_end =
        directory.log->partition(metadata_partition()).value()->offsets().log_end;
    directory.close();
    EXPECT_TRUE(found_cluster(founder, metadata_end).ok());
    open();
  }

  Status try_open() {
    log.reset();
    LogDirectoryOptions options = directory.options();
    options.tail_cache_bytes = 2048;
    options.membership = Membership{"test", kNodeId};
    WEIR_TRY_ASSIGN(directory.log, LogDirectory::open("data", options));
    WEIR_TRY_ASSIGN(log, store().open(kLines, topic_id));
    return {};
  }
  void open() {
    if (const Status opened = try_open(); !opened.ok()) {
      ADD_FAILURE() << opened.error().to_string();
      std::abort();
    }
  }
  // Unlike Directory::cut_power(), this does not complete the writes that are held.
  void crash(bool loses_power) {
    log.reset();
    loses_power ? directory.cut_power() : directory.kill();
  }
  void close() {
    directory.disk.hold_submits(false);
    complete_writes();
    log.reset();
    directory.close();
  }
  void complete_writes() {
    while (directory.disk.run_submitted() > 0) {
    }
  }
  ReplicaStore& store() const { return directory.log->replica_store(); }
  Status replicate(const std::vector<std::string>& batches) const {
    return log->append_replicated(slice_of_batches(batches));
  }

  // The batches with records, up to the log end.
  std::vector<std::string> batches() const {
    std::vector<std::string> all;
    const PartitionOffsets at = log->offsets();
    for (Offset next = at.log_start; next < at.log_end;) {
      const Result<FetchResult> read = log->read(next, 700, FetchIsolation::kLogEnd);
      if (!read.ok()) {
        ADD_FAILURE() << read.error().to_string();
        break;
      }
      for (const FetchedBatch& batch : read->batches) {
        if (batch.header.records_count > 0) {
          all.emplace_back(batch.bytes.bytes);
        }
      }
      next = read->next_offset;
    }
    return all;
  }
  Ranges damaged() const {
    Ranges ranges;
    for (const ReplicaStore::Range& range : store().damaged_ranges(*log)) {
      ranges.emplace_back(range.from.value(), range.to.value());
    }
    return ranges;
  }
  void scrub() {
    directory.clock.advance(std::chrono::hours(24 * 8));
    const std::uint64_t passes = directory.log->scrub_progress().passes;
    while (directory.log->scrub_progress().passes == passes) {
      directory.log->scrub_step();
    }
  }
  // What `weir log verify` reports as damage. Requires: closed.
  std::vector<std::string> verify(const PartitionOffsets& at) {
    PartitionCheckOptions options;
    options.clean = true;
    options.contiguous_segments = true;
    options.log_start = at.log_start;
    options.recovery_point = at.log_end;
    std::vector<std::string> damage;
    const PartitionCheck check = check_partition(directory.disk, kFolderOfLines, options).value();
    for (const VerifyFinding& finding : check.findings) {
      if (finding.severity == VerifySeverity::kDamage) {
        damage.push_back(fmt::format("{}: {}", finding.file, finding.what));
      }
    }
    return damage;
  }

  Directory directory;
  Uuid topic_id;
  std::shared_ptr<ReplicaLog> log;
};

}  // namespace weir::log::test
