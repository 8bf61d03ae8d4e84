#include "log/storage/partition/truncation_file.h"

#include "log/format/record/segment_names.h"
#include "log/storage/partition/leader_epoch_cache.h"
#include "log/storage/segment/checksum_file.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::string_view kTruncationMagic = "WEIRTRN1";
constexpr std::size_t kTruncationCrcEnd = 12;
constexpr std::size_t kTruncationBytes = 48;
constexpr const char* kPendingTruncationSuffix = ".pending";

std::string pending_truncation_path(const Partition::OpenOptions& log) {
  return log.truncation_file + kPendingTruncationSuffix;
}

std::string encode_truncation(const Truncation& truncation) {
  std::string bytes(kTruncationMagic);
  bytes.resize(kTruncationBytes);
  store_be(bytes.data() + 12, truncation.generation);
  store_be(bytes.data() + 16, truncation.restarted_at.value());
  store_be(bytes.data() + 24, truncation.segment.value());
  store_be(bytes.data() + 32, truncation.segment_bytes);
  store_be(bytes.data() + 40, truncation.end.value());
  store_be(bytes.data() + 8, crc32c(ByteView(bytes).substr(kTruncationCrcEnd)));
  return bytes;
}

Result<std::optional<Truncation>> read_truncation(FileSystem& files, const std::string& path) {
  const Result<std::string> file = read_file(files, path);
  if (!file.ok()) {
    if (file.error().code() == Errc::kNotFound) {
      return std::optional<Truncation>();
    }
    return file.error();
  }
  const ByteView bytes = *file;
  if (bytes.size() != kTruncationBytes || !bytes.starts_with(kTruncationMagic) ||
      load_be<std::uint32_t>(bytes.data() + 8) != crc32c(bytes.substr(kTruncationCrcEnd))) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} is damaged, so the end of this replica is unknown; empty the "
                             "node's data directory to copy it from the other replicas",
                             path));
  }
  return std::optional(Truncation{
      load_be<std::uint32_t>(bytes.data() + 12), Offset(load_be<std::int64_t>(bytes.data() + 16)),
      Offset(load_be<std::int64_t>(bytes.data() + 24)), load_be<std::uint64_t>(bytes.data() + 32),
      Offset(load_be<std::int64_t>(bytes.data() + 40))});
}

Status shorten_file(FileSystem& files, const std::string& path, std::uint64_t bytes) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, files.open(path, OpenMode::kReadWrite));
  WEIR_TRY_ASSIGN(const std::uint64_t size, file->size());
  WEIR_TRY(file->truncate(std::min(size, bytes)));
  return file->sync();
}

Status shorten_transaction_index(FileSystem& files, const std::string& path,
                                 const Truncation& truncation) {
  WEIR_TRY_ASSIGN(const std::string bytes, read_file(files, path));
  const Result<AbortedTransactions> entries =
      parse_transaction_index(bytes, truncation.segment, kOffsetMax);
  if (!entries.ok()) {
    return Status();  // loading the log rebuilds it
  }
  const auto kept = static_cast<std::uint64_t>(std::ranges::count_if(
      *entries, [&](const AbortedTransaction& one) { return one.last_offset < truncation.end; }));
  return shorten_file(files, path, kept * AbortedTransaction::kBytes);
}

Status truncate_partition_file(FileSystem& files, const Partition::OpenOptions& log,
                               const std::string& name, const Truncation& truncation) {
  const std::string path = join_path(log.path, name);
  const bool restarts = truncation.segment == kNoOffset;
  if (const std::optional<Offset> at = parse_segment_file_name(name, kSnapshotSuffix)) {
    return restarts || *at > truncation.end ? files.remove_file(path) : Status();
  }
  for (const std::string_view suffix :
       {kLogSuffix, kOffsetIndexSuffix, kTimeIndexSuffix, kTransactionIndexSuffix}) {
    const std::optional<Offset> base = parse_segment_file_name(name, suffix);
    if (!base || *base < truncation.segment) {
      continue;
    }
    if (*base == truncation.segment && suffix == kLogSuffix) {
      return shorten_file(files, path, truncation.segment_bytes);
    }
    if (*base == truncation.segment && suffix == kTransactionIndexSuffix) {
      return shorten_transaction_index(files, path, truncation);
    }
    if (suffix == kLogSuffix && !log.checksum_folder.empty()) {
      files.remove_file(join_path(log.checksum_folder, segment_file_name(*base, kChecksumSuffix)))
          .ignore("a new segment of this name does not trust it");
    }
    return files.remove_file(path);
  }
  return restarts && name == LeaderEpochCache::kFileName ? files.remove_file(path) : Status();
}

Status write_truncation(FileSystem& files, const std::string& path, const Truncation& truncation) {
  const std::string folder = parent_path(path);
  WEIR_TRY(files.create_directories(folder));
  WEIR_TRY(files.sync_directory(parent_path(folder)));
  return replace_file(files, path, encode_truncation(truncation));
}

}  // namespace

Status amend_truncation(FileSystem& files, const Partition::OpenOptions& log,
                        const Truncation& last) {
  WEIR_ASSERT(!log.truncation_file.empty());
  return write_truncation(files, log.truncation_file, last);
}

Status begin_truncation(FileSystem& files, const Partition::OpenOptions& log,
                        const Truncation& truncation) {
  WEIR_ASSERT(!log.truncation_file.empty());
  return write_truncation(files, pending_truncation_path(log), truncation);
}

bool has_pending_truncation(FileSystem& files, const Partition::OpenOptions& log) {
  return path_exists(files, pending_truncation_path(log));
}

Status finish_truncation(FileSystem& files, const Partition::OpenOptions& log,
                         const Truncation& truncation) {
  const Result<std::vector<DirectoryEntry>> entries = files.list(log.path);
  if (entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      WEIR_TRY(truncate_partition_file(files, log, entry.name, truncation));
    }
    WEIR_TRY(files.sync_directory(log.path));
  } else if (entries.error().code() != Errc::kNotFound) {
    return entries.error();
  }
  WEIR_TRY(files.rename(pending_truncation_path(log), log.truncation_file));
  return files.sync_directory(parent_path(log.truncation_file));
}

std::string rebuild_marker_path(const Partition::OpenOptions& log) {
  return log.truncation_file + ".rebuild";
}

std::string partial_repair_marker_path(const Partition::OpenOptions& log) {
  return log.truncation_file + ".repairing";
}

Result<std::uint32_t> read_truncation_generation(FileSystem& files,
                                                 const std::string& truncation_file) {
  WEIR_TRY_ASSIGN(const std::optional<Truncation> pending,
                  read_truncation(files, truncation_file + kPendingTruncationSuffix));
  WEIR_TRY_ASSIGN(const std::optional<Truncation> finished,
                  read_truncation(files, truncation_file));
  return pending.value_or(finished.value_or(Truncation())).generation;
}

Result<Truncation> recover_truncation(FileSystem& files, Partition::OpenOptions& log) {
  if (log.truncation_file.empty() || log.read_only) {
    return Truncation();
  }
  WEIR_TRY_ASSIGN(const std::optional<Truncation> pending,
                  read_truncation(files, pending_truncation_path(log)));
  WEIR_TRY_ASSIGN(const std::optional<Truncation> finished,
                  read_truncation(files, log.truncation_file));
  if ((pending || finished) && !log.clean) {
    // A killed process may have left a name that is not durable.
    WEIR_TRY(files.sync_directory(parent_path(log.truncation_file)));
  }
  if (pending) {
    WEIR_TRY(finish_truncation(files, log, *pending));
    log.clean = false;
  }
  if (path_exists(files, rebuild_marker_path(log))) {
    log.rebuild_producer_files = true;
    log.producers.reset();
    log.clean = false;
  } else {
    log.awaits_rebuild = path_exists(files, partial_repair_marker_path(log));
  }
  Truncation last = pending.value_or(finished.value_or(Truncation()));
  log.log_start = std::max(log.log_start, last.restarted_at);
  if (log.wal_tail && !log.wal_tail->batches.empty()) {
    const std::uint32_t logged = log.wal_tail->batches.back().generation;
    if (logged < last.generation) {
      log.wal_tail->batches.clear();
    }
    last.generation = std::max(last.generation, logged);
  }
  return last;
}

}  // namespace weir::log
