#include "log/inspect/dump/dump_target.h"
#include "log/inspect/verify/findings.h"
#include "log/inspect/verify/partition_check.h"
#include "log/storage/partition/log_checkpoints.h"
#include "log/storage/partition/marked_ends.h"
#include "log/storage/partition/partition_folder.h"
#include "log/storage/partition/partition_metadata.h"
#include "log/storage/remote/remote_offsets.h"
#include "log/storage/wal/wal_reader.h"

#include <weir/log/log_verify.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace weir::log {
namespace {

constexpr std::string_view kHighWatermarks = "replication-offset-checkpoint";
constexpr std::string_view kLogStarts = "log-start-offset-checkpoint";
constexpr std::string_view kWalFolder = "wal";  // beside log/ in a data directory
constexpr std::string_view kMetaProperties = "meta.properties";
constexpr std::size_t kFindingsMax = 1000;

// Folders on their way: "orders-3.<id>-delete", -future, -stray.
bool is_in_transition(std::string_view folder) {
  return folder.find('.') != std::string_view::npos &&
         (folder.ends_with("-delete") || folder.ends_with("-future") || folder.ends_with("-stray"));
}

class DirectoryCheck {
 public:
  DirectoryCheck(FileSystem& files, std::string path,
                 const std::function<void(const VerifyFinding&)>& report)
      : files_(files), path_(std::move(path)), report_(report) {}

  Result<VerifyTotals> run() {
    Findings own(kFindingsMax);
    read_facts(own);
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(path_));
    for (const DirectoryEntry& entry : entries) {
      if (!is_folder(files_, path_, entry)) {
        continue;
      }
      if (const std::optional<TopicPartition> name = parse_partition_folder(entry.name)) {
        folders_.insert(*name);
        check_one(*name, join_path(path_, entry.name), own);
      } else if (is_in_transition(entry.name)) {
        own.note(join_path(path_, entry.name), "not checked: it is being deleted or moved");
      }
    }
    check_lost_folders(own);
    totals_.damage += own.damage_count();
    totals_.notes += own.note_count();
    hand_on(own.take(path_));
    return totals_;
  }

  // One partition folder of a log directory.
  Result<VerifyTotals> run_one(const TopicPartition& name, const std::string& folder) {
    Findings own(kFindingsMax);
    read_facts(own);
    WEIR_TRY_ASSIGN(const PartitionCheck check,
                    check_partition(files_, folder, options_for(name, folder)));
    compare(name, folder, check, own);
    totals_ += check.totals;
    totals_.damage += own.damage_count();
    totals_.notes += own.note_count();
    hand_on(check.findings);
    hand_on(own.take(path_));
    return totals_;
  }

 private:
  void read_facts(Findings& own) {
    facts_ = LogCheckpoints::read(files_, path_);
    for (const auto& [file, what] : facts_.unreadable) {
      own.damage(file, what);
    }
    apply_flush_marks(files_, facts_);
    const Result<WalContents> wal =
        read_wal_files(files_, join_path(parent_path(path_), kWalFolder));
    has_write_ahead_log_ = wal.ok() && !wal->files.empty();
    const std::string remote =
        join_path(join_path(parent_path(path_), kWalFolder), kRemoteOffsetsName);
    if (Result<RemoteCheckpoint> read = read_remote_checkpoint(files_, remote); read.ok()) {
      remote_ = *std::move(read);
    } else {
      own.damage(remote, read.error().message());
    }
  }

  PartitionCheckOptions options_for(const TopicPartition& name, const std::string& folder) const {
    PartitionCheckOptions options;
    options.clean = facts_.clean;
    options.recovery_point = checkpointed(facts_.recovery_points, name).value_or(Offset(0));
    options.has_write_ahead_log = has_write_ahead_log_;
    options.contiguous_segments = facts_.written_only_by_weir;
    options.log_start = checkpointed(facts_.log_starts, name).value_or(Offset(0));
    options.compacted = facts_.cleaned.contains(name);
    options.checksum_folder = checksum_folder(name, folder);
    return options;
  }

  Result<Uuid> topic_id_of(const std::string& folder) const {
    WEIR_TRY_ASSIGN(const std::string metadata,
                    read_file(files_, join_path(folder, kPartitionMetadataName)));
    return parse_partition_metadata(metadata);
  }

  void note_tiered(const TopicPartition& name, const std::string& folder, Offset local_start,
                   Findings& own) const {
    const Result<Uuid> id = topic_id_of(folder);
    const auto found =
        id.ok() ? remote_.partitions.find({*id, name.partition}) : remote_.partitions.end();
    if (found != remote_.partitions.end() && found->second.log_start < local_start) {
      own.add({.severity = VerifySeverity::kNote,
               .file = folder,
               .first_offset = found->second.log_start,
               .next_offset = local_start,
               .what = fmt::format("not checked: they are only in {}; `weir replay` verifies them "
                                   "as it reads them",
                                   remote_.url)});
    }
  }

  // In a data directory of ours: wal/checksums beside log/.
  std::string checksum_folder(const TopicPartition& name, const std::string& folder) const {
    const std::string all = join_path(parent_path(path_), "wal/checksums");
    const Result<Uuid> id = topic_id_of(folder);
    return id.ok() ? join_path(all, fmt::format("{}-{}", id->to_string(), name.partition.value()))
                   : std::string();
  }

  void check_one(const TopicPartition& name, const std::string& folder, Findings& own) {
    const Result<PartitionCheck> check = check_partition(files_, folder, options_for(name, folder));
    if (!check.ok()) {
      note_unchecked(folder, check.error(), own);
      if (check.error().code() == Errc::kInvalidArgument) {
        folders_.erase(name);  // an emptied folder is a lost one
      }
      return;
    }
    totals_ += check->totals;
    hand_on(check->findings);
    compare(name, folder, *check, own);
  }

  // What had durable records and has no folder. A crash may have come between the deletion of a
  // topic and the next checkpoint.
  void check_lost_folders(Findings& own) {
    for (const auto& [name, offset] : facts_.recovery_points) {
      const Offset start = checkpointed(facts_.log_starts, name).value_or(Offset(0));
      if (offset > start && !folders_.contains(name)) {
        own.add({.severity = facts_.clean ? VerifySeverity::kDamage : VerifySeverity::kNote,
                 .file = join_path(path_, name.to_string()),
                 .first_offset = start,
                 .next_offset = offset,
                 .what = "were durable, but the partition folder is missing",
                 .offsets_missing = true});
      }
    }
  }

  static void note_unchecked(const std::string& folder, const Error& error, Findings& own) {
    if (error.code() == Errc::kNotFound) {
      return;  // a running process took it away meanwhile
    }
    if (error.code() == Errc::kInvalidArgument) {
      own.note(folder, "contains no log files");
    } else {
      own.damage(folder, error.message());
    }
  }

  // Where the checkpoints contradict the end of the log. A recovery point behind it is check's own.
  void compare(const TopicPartition& name, const std::string& folder, const PartitionCheck& check,
               Findings& own) {
    const std::optional<Offset> start = checkpointed(facts_.log_starts, name);
    const Offset end = std::max(check.log_end, start.value_or(check.log_end));
    note_tiered(name, folder, start.value_or(Offset(0)), own);
    if (start && *start > check.log_end && check.log_end > check.log_start) {
      own.add({.severity = VerifySeverity::kNote,
               .file = join_path(path_, kLogStarts),
               .first_offset = start,
               .what = fmt::format(
                   "the log start of {} is past its last record: all records are deleted",
                   name.to_string())});
    }
    // The log start moves durably before a file is given up.
    if (facts_.lost_start(files_, name, check.log_start)) {
      own.add({.severity = VerifySeverity::kDamage,
               .file = folder,
               .first_offset = start,
               .next_offset = check.log_start,
               .what = "missing at the log start: a file is lost",
               .offsets_missing = true});
    }
    const std::optional<Offset> watermark = checkpointed(facts_.high_watermarks, name);
    const bool is_reported = watermark == checkpointed(facts_.recovery_points, name);
    if (watermark && *watermark > end && !is_reported) {
      own.add({.severity = facts_.clean ? VerifySeverity::kDamage : VerifySeverity::kNote,
               .file = join_path(path_, kHighWatermarks),
               .first_offset = end,
               .next_offset = watermark,
               .what = fmt::format("{} ends at {}, its high watermark was {}", folder, end.value(),
                                   watermark->value())});
    }
  }

  void hand_on(const std::vector<VerifyFinding>& findings) {
    for (const VerifyFinding& finding : findings) {
      report_(finding);
    }
  }

  FileSystem& files_;
  const std::string path_;
  const std::function<void(const VerifyFinding&)>& report_;
  LogCheckpoints facts_;
  RemoteCheckpoint remote_;
  bool has_write_ahead_log_ = false;
  std::set<TopicPartition> folders_;
  VerifyTotals totals_;
};

// A log directory has Kafka's meta.properties, or at least folders of partitions.
Result<bool> is_log_directory(FileSystem& files, const std::string& path) {
  if (path_exists(files, join_path(path, kMetaProperties))) {
    return true;
  }
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(path));
  return std::any_of(entries.begin(), entries.end(), [&](const DirectoryEntry& entry) {
    return is_folder(files, path, entry) && parse_partition_folder(entry.name);
  });
}

std::string without_slashes(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) {
    path.pop_back();
  }
  return path;
}

Result<VerifyTotals> verify_alone(FileSystem& files, const std::string& path,
                                  const std::function<void(const VerifyFinding&)>& report) {
  WEIR_TRY_ASSIGN(const PartitionCheck check, check_partition(files, path, {}));
  for (const VerifyFinding& finding : check.findings) {
    report(finding);
  }
  return check.totals;
}

}  // namespace

Result<VerifyTotals> verify_log(FileSystem& files, const std::string& given,
                                const std::function<void(const VerifyFinding&)>& report) {
  const std::string path = without_slashes(given);
  WEIR_TRY_ASSIGN(const FileInfo info, files.info(path));
  if (info.kind != FileKind::kDirectory) {
    return verify_alone(files, path, report);
  }
  const std::string inner = join_path(path, "log");
  if (path_exists(files, join_path(inner, kMetaProperties))) {
    return DirectoryCheck(files, inner, report).run();
  }
  const std::optional<TopicPartition> name = parse_partition_folder(
      path.substr(path.rfind('/') == std::string::npos ? 0 : path.rfind('/') + 1));
  const std::string above = parent_path(path);
  if (name && path_exists(files, join_path(above, kMetaProperties))) {
    return DirectoryCheck(files, above, report).run_one(*name, path);
  }
  WEIR_TRY_ASSIGN(const bool is_directory, is_log_directory(files, path));
  return is_directory ? DirectoryCheck(files, path, report).run()
                      : verify_alone(files, path, report);
}

}  // namespace weir::log
