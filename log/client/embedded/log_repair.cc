#include "log/client/embedded/log_repair_bucket.h"
#include "log/directory/directory_owner.h"
#include "log/directory/latest_image.h"
#include "log/directory/log_directory.h"
#include "log/directory/membership.h"
#include "log/format/record/segment_names.h"
#include "log/storage/partition/leader_epoch_cache.h"
#include "log/storage/partition/partition_folder.h"
#include "log/storage/partition/partition_metadata.h"
#include "log/storage/partition/placeholder_segment.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/log/log_repair.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

namespace weir::log {
namespace {

bool is_damage_finding(const VerifyFinding& finding) {
  return finding.severity == VerifySeverity::kDamage;
}

bool is_damage_of_batches(const VerifyFinding& finding) {
  return is_damage_finding(finding) &&
         (finding.offsets_missing || finding.file.ends_with(kLogSuffix));
}

// Each step takes the directory's lock and leaves a state that any other writer can open.
class DirectoryRepair {
 public:
  DirectoryRepair(const std::string& path, const RepairOptions& options)
      : files_(options.files != nullptr ? *options.files : posix_file_system()),
        layout_(path),
        accept_loss_(options.accept_loss) {}

  Result<RecoveryResult> seal() {
    WEIR_TRY(identify());
    WEIR_TRY(recover());
    return std::move(result_.recovery);
  }

  Result<RepairResult> run() {
    WEIR_TRY(identify());
    // First, because a quarantined range of the metadata log prevents opening.
    WEIR_TRY(release_restored_ranges());
    WEIR_TRY(recover());
    WEIR_TRY(repair_files());
    if (!discarded_.empty()) {
      WEIR_TRY(rebuild());
      WEIR_TRY_ASSIGN(findings_, verify(layout_.log));
    }
    for (const std::string& file : discarded_) {
      if (std::ranges::find(findings_, file, &VerifyFinding::file) == findings_.end()) {
        result_.repairs.push_back({file, path_exists(files_, file) ? "rebuilt" : "removed"});
      }
    }
    std::ranges::copy_if(findings_, std::back_inserter(result_.damage), is_damage_finding);
    for (VerifyFinding& finding : result_.damage) {
      add_advice_for_replica(finding);
      if (const std::optional<TopicPartition> name = partition_of(finding.file);
          name && is_damage_of_batches(finding)) {
        finding.what += bucket_advice_[*name];
      }
    }
    return std::move(result_);
  }

 private:
  Status identify() {
    WEIR_TRY(check_owner(files_, layout_, /*read_only=*/true));
    WEIR_TRY_ASSIGN(membership_, read_membership(files_, layout_));
    return {};
  }

  // A node's directory is opened as that node. It then commits nothing, starts no leader epoch, and
  // keeps for the controller whether it had crashed.
  Result<std::unique_ptr<LogDirectory>> open_directory() const {
    LogDirectoryOptions options;
    options.files = &files_;
    options.clock = &system_clock();
    options.seed = entropy_seed();
    options.rebuild_producer_files = stale_producer_files_;
    options.membership = membership_;
    return LogDirectory::open(layout_.root, options);
  }

  void add_advice_for_replica(VerifyFinding& finding) const {
    if (const std::optional<TopicPartition> name = partition_of(finding.file);
        name && replicated_.contains(*name)) {
      finding.what +=
          name->topic == kMetadataTopic
              ? "; start this node on an empty directory"
              : "; start this node, and it copies the records from another replica. --accept-loss "
                "applies only if the partition is reassigned to this node alone";
    }
  }

  Result<std::vector<VerifyFinding>> verify(const std::string& path) {
    std::vector<VerifyFinding> found;
    WEIR_TRY(verify_log(files_, path, [&found](const VerifyFinding& one) {
               found.push_back(one);
             }).status());
    return found;
  }

  // The partition whose folder is, or contains, `path`. Folders of unknown topics have none.
  std::optional<TopicPartition> partition_of(std::string_view path) const {
    if (!path.starts_with(layout_.log + "/")) {
      return std::nullopt;
    }
    path.remove_prefix(layout_.log.size() + 1);
    const auto name = parse_partition_folder(path.substr(0, path.find('/')));
    const auto count = name ? partition_counts_.find(name->topic) : partition_counts_.end();
    return count != partition_counts_.end() && name->partition.value() < count->second &&
                   !elsewhere_.contains(*name)
               ? name
               : std::nullopt;
  }

  Status release_restored_ranges() {
    WEIR_TRY_ASSIGN(const auto lock, files_.lock(layout_.lock, lock_holder()));
    return release_while_locked();
  }

  Status release_while_locked() {
    Result<ScrubMemory> memory = read_scrub_memory(files_, layout_.scrub_memory);
    if (!memory.ok() || memory->damage.empty()) {
      return {};  // an unreadable list quarantines nothing
    }
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(layout_.log));
    for (const DirectoryEntry& entry : entries) {
      const std::string folder = join_path(layout_.log, entry.name);
      const std::optional<TopicPartition> name = parse_partition_folder(entry.name);
      const Result<std::string> text = read_file(files_, join_path(folder, kPartitionMetadataName));
      const Result<Uuid> id = parse_partition_metadata(text.ok() ? *text : "");
      if (name && id.ok() && memory->damage.contains({*id, name->partition})) {
        WEIR_TRY(release_in(folder, memory->damage[{*id, name->partition}]));
      }
    }
    return replace_file(files_, layout_.scrub_memory, encode_scrub_memory(*memory));
  }

  Status release_in(const std::string& folder, std::vector<SegmentDamage>& quarantined) {
    WEIR_TRY_ASSIGN(const std::vector<VerifyFinding> found, verify(folder));
    std::erase_if(quarantined, [&](const SegmentDamage& known) {
      const std::string file = join_path(folder, segment_file_name(known.segment, kLogSuffix));
      const bool persists = std::ranges::any_of(found, [&](const VerifyFinding& one) {
        return one.file == file && one.position < known.range.end_position &&
               one.end_position > known.range.position;
      });
      if (!persists && path_exists(files_, file)) {
        result_.repairs.push_back(
            {file, fmt::format("offsets {} to {} released from quarantine",
                               known.range.from.value(), known.range.to.value() - 1)});
      }
      return !persists;
    });
    return {};
  }

  void note_topic(const std::string& name, const Uuid& id, std::int32_t partitions,
                  const TopicConfig& config) {
    partition_counts_[name] = partitions;
    if (is_tiered_topic(config)) {
      tiered_[name] = id;
    }
  }

  Status recover_node() {
    WEIR_TRY_ASSIGN(const auto directory, open_directory());
    result_.recovery = directory->recovery();
    replicated_.insert(metadata_partition());
    const NodeId node = directory->node_id();
    // If the metadata log is damaged, the verification reports that, and no loss is accepted.
    const Result<MetadataImage> latest = read_latest_image(*directory);
    const MetadataImage applied =
        directory->metadata().read([](const MetadataImage& image) { return image; });
    for (const auto& [topic_name, topic] : applied.topics()) {
      note_topic(topic_name, topic.id, topic.partitions, topic.config);
      for (std::int32_t i = 0; i < topic.partitions; ++i) {
        const TopicPartition name{topic_name, PartitionId(i)};
        const PartitionImage* const state = latest.ok() ? latest->partition(name) : nullptr;
        if (!has_node(applied.partition(name)->replicas, node)) {
          elsewhere_.insert(name);
        } else if (state == nullptr || state->replicas != NodeIds{node}) {
          replicated_.insert(name);
        }
      }
    }
    return directory->close();
  }

  Status recover() {
    if (membership_) {
      return recover_node();
    }
    EmbeddedLogOptions options;
    options.files = &files_;
    options.background = false;
    WEIR_TRY_ASSIGN(const auto log, EmbeddedLog::open(layout_.root, options));
    result_.recovery = log->recovery();
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, log->admin().list_topics());
    for (const TopicDescription& topic : topics) {
      note_topic(topic.name, topic.id, topic.partitions, topic.config);
    }
    return log->close();
  }

  Status repair_files() {
    WEIR_TRY_ASSIGN(const auto lock, files_.lock(layout_.lock, lock_holder()));
    WEIR_TRY_ASSIGN(findings_, verify(layout_.log));
    if (download_tiered_segments()) {
      WEIR_TRY(release_while_locked());
      WEIR_TRY_ASSIGN(findings_, verify(layout_.log));
    }
    for (const VerifyFinding& finding : findings_) {
      const std::optional<TopicPartition> name = partition_of(finding.file);
      if (name && is_damage_of_batches(finding)) {
        incomplete_.insert(*name);
      }
    }
    if (accept_loss_ && !incomplete_.empty()) {
      WEIR_TRY(cover_missing_offsets());
      WEIR_TRY_ASSIGN(findings_, verify(layout_.log));
    }
    for (const VerifyFinding& finding : findings_) {
      WEIR_TRY(discard_if_derived(finding.file));
    }
    return {};
  }

  // Returns whether files may have changed. A partition with other replicas is repaired from them.
  bool download_tiered_segments() {
    std::map<TopicPartition, std::vector<VerifyFinding>> damaged;
    for (const VerifyFinding& finding : findings_) {
      const std::optional<TopicPartition> name = partition_of(finding.file);
      if (name && is_damage_of_batches(finding) && tiered_.contains(name->topic) &&
          !replicated_.contains(*name)) {
        damaged[*name].push_back(finding);
      }
    }
    for (const auto& [name, damage] : damaged) {
      const Result<BucketRepairResult> done =
          repair_from_bucket(files_, layout_, name, tiered_.at(name.topic), damage);
      if (done.ok()) {
        std::ranges::copy(done->repairs, std::back_inserter(result_.repairs));
        bucket_advice_[name] = done->warning.empty() ? "" : "; " + done->warning;
      } else {
        maybe_in_bucket_.insert(name);
        bucket_advice_[name] = fmt::format(
            "; the bucket may have these records, but: {}. If it is lost for good, turn "
            "remote.storage.enable off before you accept the loss",
            done.error().message());
      }
    }
    return !damaged.empty();
  }

  Status cover_missing_offsets() {
    for (const VerifyFinding& finding : findings_) {
      const std::optional<TopicPartition> name = partition_of(finding.file);
      // Empty batches in one replica would hide records that the others still have.
      if (!finding.offsets_missing || !is_damage_finding(finding) || !name ||
          replicated_.contains(*name) || maybe_in_bucket_.contains(*name)) {
        continue;
      }
      const std::string folder = join_path(layout_.log, name->to_string());
      WEIR_TRY(
          write_placeholder_segments(files_, folder, *finding.first_offset, *finding.next_offset));
      result_.repairs.push_back(
          {folder, fmt::format("offsets {} to {} marked as lost{}", finding.first_offset->value(),
                               finding.next_offset->value() - 1, bucket_advice_[*name])});
      WEIR_TRY_ASSIGN(const std::vector<Offset> undecided,
                      transactions_without_outcome(files_, folder, *finding.next_offset));
      if (!undecided.empty()) {
        result_.repairs.back().what += fmt::format(
            "; warning: transactions that may have ended there now count as committed ({} in "
            "all, the first from offset {}); if a .txnindex file was lost too, they may have "
            "been aborted, so check their records",
            undecided.size(), undecided.front().value());
      }
    }
    return {};
  }

  // Opening a partition rebuilds the derived files that it lacks.
  Status discard_if_derived(const std::string& file) {
    const std::optional<TopicPartition> name = partition_of(file);
    if (name && (file.ends_with(kTransactionIndexSuffix) || file.ends_with(kSnapshotSuffix))) {
      // Where batches are lost, the index may be the only record that a transaction was aborted.
      if (!incomplete_.contains(*name)) {
        stale_producer_files_.insert(*name);
        discarded_.insert(file);
      }
      return {};
    }
    const bool is_derived =
        name ? file.ends_with(kOffsetIndexSuffix) || file.ends_with(kTimeIndexSuffix) ||
                   file.ends_with(LeaderEpochCache::kFileName) ||
                   file.ends_with(kPartitionMetadataName)
             : file.starts_with(layout_.checksums) || file == layout_.clean_ends;
    if (!is_derived) {
      return {};
    }
    discarded_.insert(file);
    return path_exists(files_, file) ? files_.remove_file(file) : Status();
  }

  Status rebuild() {
    WEIR_TRY_ASSIGN(const auto directory, open_directory());
    for (const std::string& file : discarded_) {
      const std::optional<TopicPartition> name = partition_of(file);
      if (!name) {
        continue;
      }
      const Result<std::shared_ptr<Partition>> opened = directory->partition(*name);
      if (!opened.ok()) {
        result_.damage.push_back(
            {.severity = VerifySeverity::kDamage, .file = file, .what = opened.error().message()});
      } else if (file.ends_with(kPartitionMetadataName)) {
        WEIR_TRY(
            replace_file(files_, file, encode_partition_metadata((*opened)->options().topic_id)));
      }
    }
    return directory->close();
  }

  FileSystem& files_;
  const DirectoryLayout layout_;
  const bool accept_loss_;
  std::optional<Membership> membership_;      // of a cluster node
  std::set<TopicPartition> replicated_;       // on this node and on others
  std::set<TopicPartition> elsewhere_;        // only on other nodes
  std::vector<VerifyFinding> findings_;       // of the latest verification
  std::set<TopicPartition> incomplete_;       // with damaged or missing batches
  std::map<std::string, Uuid> tiered_;        // the ids of the tiered topics
  std::set<TopicPartition> maybe_in_bucket_;  // which could not be read
  std::map<TopicPartition, std::string> bucket_advice_;
  std::set<TopicPartition> stale_producer_files_;
  std::set<std::string> discarded_;
  std::map<std::string, std::int32_t> partition_counts_{{std::string(kMetadataTopic), 1}};
  RepairResult result_;
};

}  // namespace

Result<RecoveryResult> seal_log(const std::string& path, FileSystem* files) {
  return DirectoryRepair(path, {.files = files}).seal();
}

Result<RepairResult> repair_log(const std::string& path, const RepairOptions& options) {
  return DirectoryRepair(path, options).run();
}

}  // namespace weir::log
