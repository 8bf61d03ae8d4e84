#include "log/directory/directory_recovery.h"

#include "log/directory/directory_owner.h"
#include "log/directory/membership.h"
#include "log/directory/recover_partitions.h"
#include "log/storage/partition/former_watermarks.h"
#include "log/storage/partition/partition_folder.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// Exists during a recovery from the segments alone. The write-ahead log that this creates lacks
// their batches, so another recovery would cut those above the old recovery points.
std::string segments_only_marker(const DirectoryLayout& layout) {
  return join_path(layout.wal, "segments-only");
}

// Abandoned partitions skip their flush, so the write-ahead log must keep their records.
Status finish_wal_checkpoint(Checkpointer& checkpointer, const LogManager& logs) {
  const Status open = logs.metadata() ? logs.metadata()->health() : Status();
  if (!open.ok() && open.error().code() == Errc::kClosed) {
    return Error(Errc::kExhausted, "the data directory is closed; its next start continues");
  }
  return checkpointer.write_recovery_points();
}

// Recovery itself cannot notice that a segment and its write-ahead log file are both gone.
void warn_of_lost_ends(const LogManager& logs, const FormerWatermarks& former) {
  for (const std::shared_ptr<Partition>& log : logs.opened_partitions()) {
    const TopicPartition& name = log->options().name;
    const auto found = former.find({log->options().topic_id, name.partition});
    if (const Offset end = log->offsets().log_end;
        found != former.end() && end < found->second &&
        log->settings().durability == DurabilityMode::kFsync) {
      WEIR_WARN(
          "acknowledged records are gone, and their offsets will be used again; files were lost, "
          "or copied while the log was running partition={} offsets={}-{}",
          name.to_string(), end.value(), found->second.value() - 1);
    }
  }
}

// Lets recovery report the missing offsets, as it does below a checkpointed high watermark.
void adopt_watermarks(const FormerWatermarks& former, const MetadataImage& image,
                      OffsetCheckpoint& high_watermarks) {
  for (const auto& [name, topic] : image.topics()) {
    for (auto at = former.lower_bound({topic.id, PartitionId(0)});
         at != former.end() && at->first.first == topic.id; ++at) {
      Offset& known = high_watermarks[{name, at->first.second}];
      known = std::max(known, at->second);
    }
  }
}

}  // namespace

Result<std::unique_ptr<FileLock>> claim_directory(const DirectoryContext& context) {
  const DirectoryLayout& layout = context.layout;
  WEIR_TRY(check_owner(context.files, layout, context.options.read_only));
  if (context.options.read_only) {
    return std::unique_ptr<FileLock>();
  }
  for (const std::string* folder : {&layout.log, &layout.wal, &layout.state}) {
    WEIR_TRY(context.files.create_directories(*folder));
  }
  WEIR_TRY(context.files.sync_directory(layout.root));
  WEIR_TRY_ASSIGN(std::unique_ptr<FileLock> lock, context.files.lock(layout.lock, lock_holder()));
  // Startup relies on directory entries that a killed process may not have synced.
  WEIR_TRY(context.files.sync_directory(layout.log));
  return lock;
}

Status DirectoryRecovery::run() {
  FileSystem& files = context_.files;
  const DirectoryLayout& layout = context_.layout;
  Rng ids(context_.options.seed);
  WEIR_TRY(read_start_state(context_, ids));
  if (context_.options.read_only) {
    WEIR_TRY(check_metadata_exists(nullptr));
    logs_.start_reader();
    return open_metadata();
  }
  logs_.reserve().stands();
  // The clean-shutdown marker must remain until the old write-ahead log has been replaced.
  WEIR_TRY(open_wal(ids));
  if (path_exists(files, layout.clean_shutdown)) {
    WEIR_TRY(files.remove_file(layout.clean_shutdown));
    WEIR_TRY(files.sync_directory(layout.log));
  }
  // The other replicas of a cluster have what a node has lost.
  const FormerWatermarks former = context_.start.clean || context_.is_clustered()
                                      ? FormerWatermarks()
                                      : read_former_watermarks(files, layout.watermarks);
  WEIR_TRY(logs_.create_watermarks());
  WEIR_TRY(open_metadata());
  // With a write-ahead log, they only cause a warning: a copy of a running directory has watermarks
  // beyond its records.
  if (!has_wal_contents_) {
    cache_.read([&](const MetadataImage& image) {
      adopt_watermarks(former, image, context_.start.high_watermarks);
    });
  }
  WEIR_TRY(folders_.sweep());
  WEIR_TRY(context_.start.clean ? Status() : recover_all());
  warn_of_lost_ends(logs_, former);
  return {};
}

// On a small disk, the write-ahead log is limited to a quarter of the capacity.
WalOptions DirectoryRecovery::wal_options() const {
  WalOptions wal = context_.options.wal;
  const Result<DiskSpace> space = context_.files.disk_space(context_.layout.wal);
  if (!space.ok() || space->capacity_bytes / 4 >= wal.total_bytes_max) {
    return wal;
  }
  constexpr std::uint64_t kFiles = 4;
  constexpr std::uint64_t kFileBytesMin = 16 * kWalBlockBytes;
  const std::uint64_t file = std::max<std::uint64_t>(
      space->capacity_bytes / 4 / kFiles / kWalBlockBytes * kWalBlockBytes, kFileBytesMin);
  wal.file_bytes_min = std::min<std::size_t>(wal.file_bytes_min, file);
  wal.file_bytes_max = std::min<std::size_t>(wal.file_bytes_max, file);
  wal.total_bytes_max = std::min<std::size_t>(wal.total_bytes_max, kFiles * file);
  wal.checkpoint_bytes = std::min<std::size_t>(wal.checkpoint_bytes, file);
  return wal;
}

Status DirectoryRecovery::open_wal(Rng& ids) {
  const std::uint64_t seed = ids.next();
  const MonotonicTime began = context_.clock.monotonic();
  WEIR_TRY_ASSIGN(WalContents contents, context_.start.clean
                                            ? read_wal_files(context_.files, context_.layout.wal)
                                            : read_wal(context_.files, context_.layout.wal));
  if (!context_.start.clean) {
    WEIR_TRY(checkpointer_.load_unserved(contents));
  }
  WEIR_TRY(check_metadata_exists(&contents));
  // A write-ahead log that is gone after a crash has lost at least as much as a damaged one.
  const bool is_gone = !context_.start.clean && contents.files.empty() &&
                       context_.start.metadata_applied > Offset(0);
  if (context_.start.role != ClusterRole::kNone && (!contents.intact || is_gone)) {
    WEIR_TRY(renew_directory_id(context_, ids));
  }
  // A directory without a write-ahead log is recovered from its segments alone.
  const std::string marker = segments_only_marker(context_.layout);
  const bool was_interrupted = contents.batches == 0 && path_exists(context_.files, marker);
  has_wal_contents_ = !context_.start.clean && !was_interrupted &&
                      (!contents.files.empty() || !contents.tails.empty());
  if (!context_.start.clean && !has_wal_contents_ && !context_.start.first_start) {
    WEIR_TRY(context_.files.open(marker, OpenMode::kCreateOrOpen).status());
    WEIR_TRY(context_.files.sync_directory(context_.layout.wal));
  } else if (has_wal_contents_) {
    const auto took =
        std::chrono::duration_cast<std::chrono::milliseconds>(context_.clock.monotonic() - began);
    WEIR_INFO("write-ahead log read directory={} batches={} bytes={} took_ms={}",
              context_.layout.root, contents.batches, contents.bytes, took.count());
    for (const std::string& text : contents.headless) {
      WEIR_WARN("write-ahead log read without a header what=\"{}\"", text);
    }
    for (const std::string& text : contents.damaged) {
      WEIR_WARN("durable bytes damaged what=\"{}\"", text);
    }
  }
  // Before the first checkpoint, the write-ahead log holds every batch.
  context_.start.recovery_points_known |= has_wal_contents_ && contents.generation == 1 &&
                                          contents.files.front().header.first_sequence == 0;
  WEIR_TRY_ASSIGN(std::unique_ptr<WriteAheadLog> wal,
                  WriteAheadLog::open(context_.files, context_.layout.wal, wal_options(), contents,
                                      !has_wal_contents_, seed));
  // The callbacks outlive this object.
  wal->attach({[&checkpointer = checkpointer_, &logs = logs_] {
                 return finish_wal_checkpoint(checkpointer, logs);
               },
               context_.options.checkpoint_due,
               [&reserve = logs_.reserve()] { return reserve.give_up(); }, context_.layout.log});
  logs_.set_wal(std::move(wal));
  wal_contents_ = std::move(contents);
  return {};
}

void DirectoryRecovery::add_wal_tail(Partition::OpenOptions& options) {
  if (has_wal_contents_ && !context_.options.read_only) {
    options.wal_tail = wal_contents_.tail(options.topic_id, options.name.partition);
  }
}

Status DirectoryRecovery::check_metadata_exists(const WalContents* wal) const {
  const TopicPartition name = metadata_partition();
  const std::string folder = context_.partition_folder(name);
  if (context_.start.first_start || path_exists(context_.files, folder)) {
    return {};
  }
  const auto flushed = context_.start.recovery_points.find(name);
  bool is_lost = path_exists(context_.files, context_.layout.clean_shutdown) ||
                 (flushed != context_.start.recovery_points.end() && flushed->second > Offset(0));
  // A power cut before the first flush can remove the folder, but the write-ahead log then has its
  // records. An interrupted first start leaves neither, and no partition folder.
  if (!is_lost && wal != nullptr &&
      !wal->tails.contains({MetadataLog::topic().id, PartitionId(0)})) {
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries,
                    context_.files.list(context_.layout.log));
    is_lost = std::any_of(entries.begin(), entries.end(), [this](const DirectoryEntry& entry) {
      return is_folder(context_.files, context_.layout.log, entry) &&
             parse_partition_folder(entry.name);
    });
  }
  return is_lost ? Status(Error(
                       Errc::kCorrupt,
                       fmt::format("{} is missing: it lists the topics; restore it from a backup",
                                   folder)))
                 : Status();
}

Status DirectoryRecovery::open_metadata() {
  const TopicImage topic = MetadataLog::topic();
  Partition::OpenOptions options = logs_.open_options({topic.name, PartitionId(0)}, topic);
  if (!context_.options.read_only) {
    options.watermark = logs_.watermarks().claim(topic.id, PartitionId(0));
  }
  options.settings.max_message_bytes = static_cast<std::int64_t>(kMetadataBatchBytesMax);
  add_wal_tail(options);
  WatermarkSlot* slot = options.watermark;
  const bool is_replica = options.replicated;
  if (is_replica) {  // it holds the votes, even before it holds a record
    WEIR_TRY(context_.files.create_directories(options.path));
    WEIR_TRY(context_.files.sync_directory(context_.layout.log));
  }
  WEIR_TRY(logs_.open_metadata(std::move(options)));
  WEIR_TRY(is_replica ? metadata_.store.load() : metadata_.controller.load());
  Watermarks::activate(slot);  // only now: readers must not follow a log that failed to load
  cache_.read([this](const MetadataImage& image) {
    for (const auto& [name, existing] : image.topics()) {
      context_.start.topics.insert(existing.id);
    }
  });
  const PartitionOffsets at = logs_.metadata()->offsets();
  return !context_.options.read_only && !is_replica && at.log_end == at.log_start
             ? metadata_.controller.bootstrap()
             : Status();
}

std::vector<Partition::OpenOptions> DirectoryRecovery::partitions_to_recover() {
  std::vector<Partition::OpenOptions> all;
  const auto topics = cache_.read([](const MetadataImage& image) { return image.topics(); });
  for (const auto& [name, topic] : topics) {
    const auto hosted = cache_.read(
        [this](const MetadataImage& image, const TopicImage& one) {
          return context_.hosted_partitions(image, one);
        },
        topic);
    for (const TopicPartition& partition : hosted) {
      Partition::OpenOptions options = logs_.open_options(partition, topic);
      add_wal_tail(options);
      const bool has_records = options.recovery_point > options.log_start ||
                               (options.wal_tail && !options.wal_tail->batches.empty());
      if (has_records || path_exists(context_.files, options.path)) {
        options.watermark = logs_.watermarks().claim(topic.id, options.name.partition);
        all.push_back(std::move(options));
      }
    }
  }
  return all;
}

Status DirectoryRecovery::recover_all() {
  std::vector<Partition::OpenOptions> todo = partitions_to_recover();
  const MonotonicTime began = context_.clock.monotonic();
  std::vector<RecoveredPartition> recovered =
      recover_partitions(logs_.environment(), std::move(todo));
  WEIR_TRY(checkpointer_.save_unserved(recovered, wal_contents_));
  std::uint64_t scanned = 0;
  std::uint64_t cut = 0;
  std::uint64_t replayed = 0;
  std::size_t failed = 0;
  const std::size_t count = recovered.size();
  for (RecoveredPartition& one : recovered) {
    if (one.partition.ok()) {
      const RecoveryReport& report = (*one.partition)->recovery();
      scanned += report.scanned_bytes;
      cut += report.truncated_bytes;
      replayed += report.replayed_bytes;
    } else {
      // Recovery runs once per start, so a node would otherwise serve on without this replica.
      const Errc code = one.partition.error().code();
      if (context_.is_clustered() && (code == Errc::kIo || is_shortage(code))) {
        return one.partition.status();
      }
      ++failed;
    }
    logs_.add_recovered(std::move(one));
  }
  if (const std::string marker = segments_only_marker(context_.layout);
      path_exists(context_.files, marker)) {
    WEIR_TRY(checkpointer_.write_recovery_points());
    WEIR_TRY(context_.files.remove_file(marker));
    WEIR_TRY(context_.files.sync_directory(context_.layout.wal));
  }
  const auto took =
      std::chrono::duration_cast<std::chrono::milliseconds>(context_.clock.monotonic() - began);
  WEIR_INFO(
      "recovered after an unclean shutdown directory={} partitions={} scanned_bytes={} "
      "cut_bytes={} replayed_bytes={} failed={} took_ms={}",
      context_.layout.root, count, scanned, cut, replayed, failed, took.count());
  return {};
}

}  // namespace weir::log
