#include "log/client/embedded/bucket_takeover_copy.h"

#include "log/directory/directory_owner.h"
#include "log/directory/growth_rules.h"
#include "log/format/metadata/history_ids.h"
#include "log/storage/partition/checkpoint_file.h"
#include "log/storage/partition/topic_settings.h"
#include "log/storage/remote/bucket.h"
#include "log/storage/remote/remote_reader.h"
#include "log/storage/tiering/segment_copy.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace weir::log {
namespace {

// The manifests of a topic are written at different times. A later one has a higher rank.
std::tuple<std::int32_t, bool, Timestamp> growth_rank(const Manifest& manifest) {
  const Result<weir::internal::TopicGrowth> growth = growth_of(manifest.config);
  return {manifest.partitions, growth.ok() && !growth->is_in_progress(), manifest.written_ms};
}

}  // namespace

Status OlderCopy::open() {
  LogDirectoryOptions options;
  options.files = &files_;
  options.clock = &system_clock();
  options.seed = entropy_seed();
  options.producers.expiration_ms = INT32_MAX;  // the settings of the log are unknown
  Result<std::unique_ptr<LogDirectory>> opened = LogDirectory::open(layout_.root, options);
  if (!opened.ok() && opened.error().code() == Errc::kLocked) {
    options.read_only = true;
    opened = LogDirectory::open(layout_.root, options);
  }
  WEIR_TRY_ASSIGN(directory_, std::move(opened));
  return {};
}

// Markers are skipped, because a copy aborts the transactions that were open when it was made.
Result<bool> OlderCopy::has_last_batch(Partition& log, Manifest manifest) {
  const PartitionOffsets at = log.offsets();
  std::optional<BatchHeader> last;
  for (Offset end = at.log_end; !last && end > at.log_start;) {
    WEIR_TRY_ASSIGN(const FetchResult read, log.read(end.plus(-1), 1, FetchIsolation::kLogEnd));
    if (read.batches.empty()) {
      return false;
    }
    const BatchHeader& header = read.batches.front().header;
    end = std::min(header.base_offset, end.plus(-1));
    if (!header.is_control() && header.records_count > 0) {
      last = header;
    }
  }
  if (!last) {
    return true;
  }
  if (manifest.segments.empty() || last->base_offset < manifest.segments.front().base_offset) {
    return false;
  }
  manifest.log_start = manifest.segments.front().base_offset;
  const std::unique_ptr<Executor> downloads = make_asio_executor(1);
  RemoteReader reader(store_, *downloads, system_clock());
  WEIR_TRY_ASSIGN(const RemoteBatches tiered, reader.read(manifest, {last->base_offset, 1}));
  return !tiered.batches.empty() && tiered.batches.front().header.crc == last->crc &&
         tiered.batches.front().header.base_offset == last->base_offset;
}

Result<bool> OlderCopy::is_ahead(const Manifest& manifest) {
  const std::string name = manifest.name.to_string();
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log, directory_->partition(manifest.name));
  const PartitionOffsets at = log->offsets();
  const bool is_behind = at.log_end < manifest.tiered_end();
  const Result<bool> continues =
      is_behind ? has_last_batch(*log, manifest) : continues_manifest(*log, manifest);
  if (!accept_loss_ && !continues.ok()) {
    return Error(continues.error()).with_context("compare " + name + " with the bucket");
  }
  if (!accept_loss_ && !*continues) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("{} does not have the records that {} has before offset {}; save them with "
                    "`weir consume`, then repeat this with --accept-loss. {}",
                    store_.url(), name, std::min(at.log_end, manifest.tiered_end()).value(),
                    is_behind ? "The tiered records then replace them"
                              : "The partition is then not tiered until you resolve the conflict"));
  }
  if (is_behind) {
    behind_[manifest.name] = at;
  }
  return is_behind || manifest.leader_epoch > log->options().leader_epoch;
}

Status OlderCopy::add_ahead(const TopicDescription& topic, std::vector<Manifest>& ahead) {
  constexpr std::int32_t kPartitionsRead = 100'000;
  std::int32_t partitions = topic.partitions;
  for (PartitionId index(0); index.value() < partitions; index = index.next()) {
    WEIR_TRY_ASSIGN(const auto stored, read_manifest(store_, {topic.name, index}, topic.id));
    if (!stored) {
      continue;
    }
    const Manifest& manifest = stored->manifest;
    partitions = std::max(partitions, std::min(manifest.partitions, kPartitionsRead));
    const bool is_added = index.value() >= topic.partitions;
    if (is_added && manifest.tiered_end() > Offset(0)) {
      behind_[manifest.name] = {};
    }
    WEIR_TRY_ASSIGN(const bool is_later, is_added ? true : is_ahead(manifest));
    if (is_later) {
      ahead.push_back(manifest);
    }
  }
  return {};
}

Status OlderCopy::warn_of_unknown_topics() {
  WEIR_TRY_ASSIGN(std::vector<std::string> folders,
                  store_.list_folders(std::string(kTopicsPrefix)));
  const auto forget = [&folders](const Uuid& id) {
    std::erase_if(folders, [suffix = id.to_string()](const std::string& folder) {
      return folder.ends_with(suffix);
    });
  };
  for (const TopicDescription& topic : directory_->list_topics()) {
    if (is_tiered_topic(topic.config)) {
      forget(topic.id);
    }
  }
  // The objects of topics that this directory has deleted are removed in due course.
  WEIR_TRY_ASSIGN(const RemoteCheckpoint known,
                  read_remote_checkpoint(files_, join_path(layout_.wal, kRemoteOffsetsName)));
  for (const auto& [key, offsets] : known.partitions) {
    forget(key.first);
  }
  for (const std::string& folder : folders) {
    WEIR_TRY_ASSIGN(const ObjectPage page,
                    store_.list(fmt::format("{}{}/", kTopicsPrefix, folder), ""));
    if (!page.objects.empty()) {
      WEIR_WARN(
          "the bucket has a topic that this copy lacks or does not tier; its objects stay, so read "
          "them with `weir "
          "replay --from-dir {}` topic={}",
          store_.url(), folder);
    }
  }
  return {};
}

Result<std::vector<Manifest>> OlderCopy::find_ahead() {
  behind_.clear();
  std::vector<Manifest> ahead;
  for (const TopicDescription& topic : directory_->list_topics()) {
    WEIR_TRY(is_tiered_topic(topic.config) ? add_ahead(topic, ahead) : Status());
  }
  if (!ahead.empty() && directory_->read_only()) {
    return Error(Errc::kLocked,
                 fmt::format("{} is an older copy of the log that wrote {} of {}, and it is in "
                             "use; stop it and repeat this",
                             layout_.root, ahead.front().name.to_string(), store_.url()));
  }
  return ahead;
}

Status OlderCopy::check() {
  WEIR_TRY(open());
  const Result<std::vector<Manifest>> ahead = find_ahead();
  Status found = ahead.ok() ? warn_of_unknown_topics() : ahead.status();
  WEIR_TRY(std::exchange(directory_, nullptr)->close());
  return found;
}

// The topics that are not tiered are as old as the copy, and use their later offsets again.
Status OlderCopy::start_new_history(const std::vector<Manifest>& ahead) {
  const std::string setting(kHistorySetting);
  WEIR_TRY(directory_->alter_topic_defaults({{setting, std::to_string(system_clock().now())}}, {}));
  for (const TopicDescription& topic : directory_->list_topics()) {
    if (topic.config.contains(setting)) {
      WEIR_TRY(directory_->alter_topic(topic.name, {}, {setting}));
    }
  }
  std::map<std::string, const Manifest*> newest;
  for (const Manifest& manifest : ahead) {
    const Manifest*& known = newest[manifest.name.topic];
    known = known == nullptr || growth_rank(*known) < growth_rank(manifest) ? &manifest : known;
  }
  for (const auto& [topic, manifest] : newest) {
    WEIR_TRY(directory_->adopt_growth(topic, manifest->partitions, manifest->config));
  }
  for (const Manifest& manifest : ahead) {
    WEIR_TRY(directory_->raise_epoch_above(manifest.name, manifest.leader_epoch));
  }
  return {};
}

// A log whose start is after its last batch continues at its start.
Status OlderCopy::move_local_starts(const std::vector<Manifest>& ahead) {
  WEIR_TRY_ASSIGN(const auto lock, files_.lock(layout_.lock, lock_holder()));
  const std::string path = join_path(layout_.wal, kRemoteOffsetsName);
  WEIR_TRY_ASSIGN(RemoteCheckpoint remote, read_remote_checkpoint(files_, path));
  WEIR_TRY_ASSIGN(OffsetCheckpoint starts, read_offset_checkpoint(files_, layout_.log_starts));
  remote.url = remote.url.empty() ? store_.url() : remote.url;
  for (const Manifest& manifest : ahead) {
    if (const auto local = behind_.find(manifest.name); local != behind_.end()) {
      RemoteOffsets& extent = remote.partitions[{manifest.topic_id, manifest.name.partition}];
      extent = {std::max(extent.log_start, manifest.log_start), manifest.tiered_end()};
      starts[manifest.name] = manifest.tiered_end();
      WEIR_WARN("the log continues after the tiered records partition={} log_end={} tiered_end={}",
                manifest.name.to_string(), local->second.log_end.value(),
                manifest.tiered_end().value());
    }
  }
  WEIR_TRY(write_remote_checkpoint(files_, path, remote));
  return write_offset_checkpoint(files_, layout_.log_starts, starts);
}

Status OlderCopy::catch_up() {
  WEIR_TRY(open());
  const Result<std::vector<Manifest>> ahead = find_ahead();
  Status renewed = ahead.ok() && !ahead->empty() ? start_new_history(*ahead) : ahead.status();
  WEIR_TRY(std::exchange(directory_, nullptr)->close());
  WEIR_TRY(std::move(renewed));
  return behind_.empty() ? Status() : move_local_starts(*ahead);
}

}  // namespace weir::log
