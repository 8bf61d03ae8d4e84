#include "log/directory/directory_owner.h"
#include "log/directory/log_directory.h"
#include "log/directory/membership.h"
#include "log/directory/topic_rules.h"
#include "log/storage/compaction/segment_erasure.h"
#include "log/storage/segment/segment.h"

#include <weir/log/log_erasure.h>
#include <weir/log/log_repair.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

// The design is in docs/adr/0059-erasure.md.

namespace weir::log {
namespace {

// Erases the segments of a directory that has no clients and no background work.
class TopicEraser {
 public:
  TopicEraser(FileSystem& files, LogDirectory& directory) : files_(files), directory_(directory) {}

  Result<ErasureResult> run() {
    const std::string& folder = directory_.layout().log;
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(folder));
    for (const DirectoryEntry& entry : entries) {
      if (is_folder(files_, folder, entry) && entry.name != metadata_partition().to_string()) {
        unvisited_.insert(entry.name);
      }
    }
    for (const TopicDescription& topic : directory_.list_topics()) {
      if (Status erased = erase(topic); !erased.ok()) {
        return std::move(erased).error().with_context(fmt::format(
            "erase the deleted records of topic {} (remove the cause, then repeat the erasure)",
            topic.name));
      }
    }
    for (const std::string& name : unvisited_) {
      result_.remnants.push_back(
          {join_path(folder, name),
           "it belongs to no partition of this log; delete it if you do not need it"});
    }
    return std::move(result_);
  }

 private:
  using Logs = std::vector<std::shared_ptr<Partition>>;

  static bool has_deleted_prefix(Partition& log) {
    return log.segments().front()->base_offset() < log.offsets().log_start;
  }

  Result<Logs> open_logs(const TopicDescription& topic) {
    Logs logs;
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      const TopicPartition name{topic.name, PartitionId(i)};
      const bool is_hosted =
          !directory_.options().membership ||
          directory_.metadata().read([&](const MetadataImage& image) {
            return has_node(image.partition(name)->replicas, directory_.node_id());
          });
      if (is_hosted && unvisited_.erase(name.to_string()) > 0) {
        WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, directory_.partition(name));
        WEIR_TRY(log->health());
        if (!log->segments().empty()) {
          logs.push_back(std::move(log));
        }
      }
    }
    return logs;
  }

  Status erase(const TopicDescription& topic) {
    WEIR_TRY_ASSIGN(const TopicImage image, directory_.metadata().topic(topic.name));
    const bool compacts = partition_settings_of(image).cleanup.compacts;
    WEIR_TRY_ASSIGN(const Logs logs, open_logs(topic));
    for (const std::shared_ptr<Partition>& log : logs) {
      if (compacts || log->segments().back()->base_offset() < log->offsets().log_start) {
        WEIR_TRY(log->roll_active());
        WEIR_TRY(log->flush());
      }
    }
    WEIR_TRY(directory_.checkpoint());
    for (const std::shared_ptr<Partition>& log : logs) {
      WEIR_TRY(log->remove_old_segments());
      WEIR_TRY(has_deleted_prefix(*log) ? erase_prefix(*log) : Status());
    }
    if (!compacts) {
      return {};
    }
    result_.compacted_topics.push_back(topic);
    return compact(topic.name, logs);
  }

  // The bucket's manifest identifies the log by the checksums of its batches.
  Status erase_prefix(Partition& log) {
    if (!log.settings().cleanup.is_tiered) {
      return erase_below_log_start(files_, log);
    }
    note(log, fmt::format("a tiered segment is erased only as a whole; delete the records before "
                          "offset {}",
                          log.segments().front()->next_offset().value()));
    return {};
  }

  // A pass ends where its map is full, and a tombstone outlives the first pass that sees it.
  Status compact(const std::string& topic, const Logs& logs) {
    std::vector<Offset> clean_ends;
    for (std::vector<Offset> before; clean_ends.size() != logs.size() || clean_ends != before;) {
      WEIR_TRY(directory_.compact_topic(topic));
      before = std::exchange(clean_ends, {});
      for (const std::shared_ptr<Partition>& log : logs) {
        const PartitionKey key{log->options().topic_id, log->options().name.partition};
        clean_ends.push_back(directory_.compaction_state(key).clean_end);
      }
    }
    for (std::size_t i = 0; i < logs.size(); ++i) {
      Partition& log = *logs[i];
      const PartitionOffsets at = log.offsets();
      if (const Offset from = std::max(clean_ends[i], at.log_start); from < at.log_end) {
        note(log, fmt::format("it is not compacted from offset {}; {}", from.value(),
                              at.last_stable < at.log_end
                                  ? "run the log until its last records are committed"
                                  : "lower min.compaction.lag.ms, or wait that long"));
      }
      // The keys of Weir's own topics are the names of groups, producers and applications.
      WEIR_TRY(is_internal_topic(topic) || topic.starts_with("__weir_") ? Status()
                                                                        : note_tombstones(log));
    }
    return {};
  }

  Status note_tombstones(Partition& log) {
    WEIR_TRY_ASSIGN(const std::uint64_t count, count_tombstones(files_, log));
    if (count > 0) {
      note(log, fmt::format("it has the keys of tombstones ({}); {}", count,
                            log.settings().cleanup.delete_retention_ms > 0
                                ? "set delete.retention.ms=0 once all consumers have read them"
                                : "they stay while older values may exist, as before a growth"));
    }
    return {};
  }

  void note(const Partition& log, std::string what) {
    result_.remnants.push_back({log.options().path, std::move(what)});
  }

  FileSystem& files_;
  LogDirectory& directory_;
  std::set<std::string> unvisited_;  // folders of log/
  ErasureResult result_;
};

// After a clean shutdown, a start reads only the first block of each file.
Status zero_wal_frames(FileSystem& files, const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const auto lock, files.lock(layout.lock, lock_holder()));
  if (!path_exists(files, layout.clean_shutdown)) {
    return Error(Errc::kIo,
                 fmt::format("{} was not closed cleanly and needs its write-ahead log; run `weir "
                             "log recover`, then repeat the erasure",
                             layout.root));
  }
  const std::string zeros(std::size_t{1} << 20U, '\0');
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(layout.wal));
  for (const DirectoryEntry& entry : entries) {
    if (!entry.name.ends_with(kWalSuffix)) {
      continue;
    }
    WEIR_TRY_ASSIGN(const auto file,
                    files.open(join_path(layout.wal, entry.name), OpenMode::kReadWrite));
    WEIR_TRY_ASSIGN(const std::uint64_t size, file->size());
    for (std::uint64_t at = kWalBlockBytes; at < size; at += zeros.size()) {
      WEIR_TRY(file->write_at(at, ByteView(zeros).substr(0, size - at)));
    }
    WEIR_TRY(file->sync());
  }
  return {};
}

}  // namespace

Result<ErasureResult> erase_deleted_records(const std::string& path, FileSystem* files) {
  WEIR_TRY(seal_log(path, files).status());  // no recovery may need the batches that are rewritten
  const DirectoryLayout layout(path);
  LogDirectoryOptions options;
  options.files = files != nullptr ? files : &posix_file_system();
  options.clock = &system_clock();
  options.seed = entropy_seed();
  WEIR_TRY_ASSIGN(options.membership, read_membership(*options.files, layout));
  WEIR_TRY_ASSIGN(auto directory, LogDirectory::open(layout.root, options));
  Result<ErasureResult> result = TopicEraser(*options.files, *directory).run();
  Status closed = directory->close();
  directory.reset();
  WEIR_TRY(result.status());
  WEIR_TRY(std::move(closed));
  WEIR_TRY(zero_wal_frames(*options.files, layout));
  return result;
}

}  // namespace weir::log
