#include "log/client/embedded/log_repair_bucket.h"

#include "log/format/record/segment_names.h"
#include "log/storage/remote/remote_offsets.h"
#include "log/storage/remote/remote_reader.h"
#include "log/storage/segment/batch_scanner.h"

#include <weir/log/object_stores.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::log {
namespace {

class SegmentRefill {
 public:
  // The log has recorded that the manifest holds its records below `recorded_end`.
  SegmentRefill(FileSystem& files, std::string folder, ObjectStore& store, Manifest manifest,
                Offset recorded_end)
      : files_(files),
        folder_(std::move(folder)),
        url_(store.url()),
        manifest_(std::move(manifest)),
        recorded_end_(recorded_end),
        downloads_(make_asio_executor(kThreads)),
        reader_(store, *downloads_, system_clock(), {.keeps_read_blocks = false}) {
    // A segment file also has the deleted batches before the log start.
    if (!manifest_.segments.empty()) {
      manifest_.log_start = manifest_.segments.front().base_offset;
    }
  }

  Result<BucketRepairResult> run(std::span<const VerifyFinding> damage) {
    WEIR_TRY(create_directories_durably(files_, folder_));
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(folder_));
    for (const DirectoryEntry& entry : entries) {
      if (const std::optional<Offset> base = parse_segment_file_name(entry.name, kLogSuffix)) {
        bases_.insert(*base);
      }
    }
    std::set<Offset> file_ends = bases_;
    for (const VerifyFinding& finding : damage) {
      if (finding.offsets_missing && finding.first_offset && finding.next_offset) {
        file_ends.insert(*finding.first_offset);
        WEIR_TRY(fill_gap(*finding.first_offset, *finding.next_offset));
      }
    }
    for (const Offset base : bases_) {
      const auto end = file_ends.upper_bound(base);
      const bool is_damaged = std::ranges::any_of(damage, [&](const VerifyFinding& finding) {
        return !finding.offsets_missing && finding.file == path_of(base);
      });
      if (is_damaged && end != file_ends.end() && own_end(base, *end) == *end) {
        WEIR_TRY(download(base, *end));
      }
    }
    return std::move(result_);
  }

 private:
  static constexpr int kThreads = 4;

  std::string path_of(Offset base) const {
    return join_path(folder_, segment_file_name(base, kLogSuffix));
  }

  // One file for each tiered segment.
  Status fill_gap(Offset from, Offset to) {
    const Offset end = own_end(from, to);
    for (const RemoteSegment& segment : manifest_.segments) {
      const Offset first = std::max(from, segment.base_offset);
      const Offset next = std::min(end, segment.next_offset);
      WEIR_TRY(first < next ? download(first, next) : Status());
    }
    return {};
  }

  // How far the bucket has this log's records, at most `to`. Beyond the recorded end, they may be
  // those of an original of which this log is a copy. That end also lags after a crash.
  Offset own_end(Offset from, Offset to) {
    const Offset tiered = std::min(to, manifest_.tiered_end());
    const RemoteSegment* const later = manifest_.segment_from(to);
    if (tiered <= std::max(from, recorded_end_) || (later != nullptr && has_last_batch(*later))) {
      return tiered;
    }
    result_.warning = fmt::format(
        "{} has records at offsets {} to {}, which may be those of another copy of this log; see "
        "them with `weir replay`",
        url_, std::max(from, recorded_end_).value(), tiered.value() - 1);
    return recorded_end_;
  }

  bool has_last_batch(const RemoteSegment& segment) const {
    const auto after = bases_.lower_bound(segment.next_offset);
    if (after == bases_.begin()) {
      return false;
    }
    const auto file = files_.open(path_of(*std::prev(after)), OpenMode::kRead);
    const Result<std::uint64_t> size = file.ok() ? (*file)->size() : file.error();
    if (!size.ok()) {
      return false;
    }
    for (BatchScanner scanner(**file, 0, *size);;) {
      const Result<std::optional<BatchHeader>> next = scanner.peek();
      const std::optional<BatchHeader> header = next.ok() ? *next : std::nullopt;
      if (!header) {
        return false;
      }
      if (header->next_offset() == segment.next_offset) {
        return header->leader_epoch == segment.last_epoch && header->crc == segment.last_crc;
      }
      scanner.skip(*header);
    }
  }

  // Writes the segment file of [from, to), unless the bucket has lost any of it too.
  Status download(Offset from, Offset to) {
    const std::string temporary = path_of(from) + ".tmp";
    const Result<Offset> base = write_batches(temporary, from, to);
    if (!base.ok()) {
      files_.remove_file(temporary).ignore("the next repair overwrites it");
      const Errc code = base.error().code();
      if (code != Errc::kCorrupt && code != Errc::kNotFound && code != Errc::kOffsetOutOfRange) {
        return base.error();
      }
      result_.warning = fmt::format("the bucket cannot replace offsets {} to {}: {}", from.value(),
                                    to.value() - 1, base.error().message());
      return {};
    }
    WEIR_TRY(files_.rename(temporary, path_of(*base)));
    result_.repairs.push_back({path_of(*base), fmt::format("offsets {} to {} downloaded from {}",
                                                           from.value(), to.value() - 1, url_)});
    return files_.sync_directory(folder_);
  }

  // Returns the base offset of the file, which is below `from` if the log starts inside a batch.
  Result<Offset> write_batches(const std::string& path, Offset from, Offset to) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, files_.open(path, OpenMode::kCreateTruncate));
    Offset base = from;
    std::uint64_t size = 0;
    for (Offset next = from; next < to;) {
      WEIR_TRY_ASSIGN(const RemoteBatches read,
                      reader_.read(manifest_, {.from = next, .limit = to}));
      std::string bytes;
      for (const RemoteBatch& batch : read.batches) {
        // The empty batches that compaction leaves differ between replicas.
        if (batch.header.next_offset() <= to &&
            (batch.header.base_offset >= from || batch.header.records_count > 0)) {
          base = std::min(base, batch.header.base_offset);
          bytes += batch.bytes.bytes;
        }
      }
      WEIR_TRY(file->write_at(size, bytes));
      size += bytes.size();
      next = std::max(read.next_offset, next.next());
    }
    WEIR_TRY(file->sync());
    return base;
  }

  FileSystem& files_;
  const std::string folder_;
  const std::string url_;
  Manifest manifest_;
  const Offset recorded_end_;
  const std::unique_ptr<Executor> downloads_;
  RemoteReader reader_;
  std::set<Offset> bases_;  // of the segment files before the repair
  BucketRepairResult result_;
};

}  // namespace

Result<BucketRepairResult> repair_from_bucket(FileSystem& files, const DirectoryLayout& layout,
                                              const TopicPartition& name, const Uuid& topic_id,
                                              std::span<const VerifyFinding> damage) {
  const std::string path = join_path(layout.wal, kRemoteOffsetsName);
  WEIR_TRY_ASSIGN(const RemoteCheckpoint checkpoint, read_remote_checkpoint(files, path));
  if (checkpoint.url.empty()) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("{} names no bucket; start the server once with weir.remote.url", path));
  }
  const auto found = checkpoint.partitions.find({topic_id, name.partition});
  const RemoteOffsets recorded =
      found != checkpoint.partitions.end() ? found->second : RemoteOffsets();
  WEIR_TRY_ASSIGN(const auto store, open_object_store(checkpoint.url, {.files = &files}));
  WEIR_TRY_ASSIGN(std::optional<StoredManifest> stored, read_manifest(*store, name, topic_id));
  if (!stored && recorded.log_start < recorded.tiered_end) {
    return Error(Errc::kNotFound,
                 fmt::format("{}/{} is missing", store->url(), manifest_key(name, topic_id)));
  }
  if (!stored) {
    return BucketRepairResult();
  }
  return SegmentRefill(files, join_path(layout.log, name.to_string()), *store,
                       std::move(stored->manifest), recorded.tiered_end)
      .run(damage);
}

}  // namespace weir::log
