#include "log/inspect/stored/stored_topics.h"

#include "log/directory/log_directory.h"
#include "log/storage/partition/topic_settings.h"
#include "log/storage/remote/bucket.h"
#include "log/storage/remote/remote_offsets.h"

#include <weir/log/object_stores.h>

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace weir::log {

Status StoredTopics::open(const std::string& folder) {
  const bool is_url = is_object_store_url(folder);
  is_bucket_ = is_url || (path_exists(files_, join_path(folder, kClusterKey)) &&
                          path_exists(files_, join_path(folder, kTopicsPrefix)));
  if (is_bucket_) {
    WEIR_TRY_ASSIGN(bucket_, StoredBucket::open(files_, is_url ? folder : "file://" + folder));
  }
  WEIR_TRY_ASSIGN(folder_,
                  is_bucket_ ? bucket_->read_topics() : read_stored_folder(files_, folder));
  return {};
}

Result<const StoredTopic*> StoredTopics::find(const std::string& name) const {
  const auto found = folder_.topics.find(name);
  if (found != folder_.topics.end()) {
    return &found->second;
  }
  constexpr std::size_t kNamesMax = 20;
  std::string names;
  std::size_t count = 0;
  for (const auto& [other, topic] : folder_.topics) {
    if (!is_internal_topic(other) && ++count <= kNamesMax) {
      names += (names.empty() ? "" : ", ") + other;
    }
  }
  return Error(
      Errc::kUnknownTopic,
      fmt::format("topic {} is not in {}, which holds {}{}", name, folder_.path,
                  names.empty() ? "no topics" : names,
                  count > kNamesMax ? fmt::format(" and {} more", count - kNamesMax) : ""));
}

Result<TopicDescription> StoredTopics::describe(const std::string& name) const {
  WEIR_TRY_ASSIGN(const StoredTopic* topic, find(name));
  return TopicDescription{name, topic->id, topic->partitions, is_internal_topic(name),
                          topic->config};
}

PartitionOffsets StoredTopics::visible_offsets(const StoredPartition& partition) const {
  PartitionOffsets offsets = partition.offsets();
  if (isolation() == IsolationLevel::kReadCommitted) {
    offsets.high_watermark = offsets.last_stable;
  }
  return offsets;
}

Result<std::shared_ptr<StoredPartition>> StoredTopics::partition(const TopicPartition& name) {
  WEIR_TRY_ASSIGN(const StoredTopic* topic, find(name.topic));
  if (name.partition.value() < 0 || name.partition.value() >= topic->partitions) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} of {} has partitions 0 to {}, not {}", name.topic,
                             folder_.path, topic->partitions - 1, name.partition.value()));
  }
  const MutexLock lock(mutex_);
  const auto known = opened_.find(name);
  if (known != opened_.end()) {
    return known->second;
  }
  Result<std::shared_ptr<StoredPartition>> opened =
      is_bucket_ ? open_tiered_partition(name, *topic) : open_partition(name, *topic);
  if (!opened.ok() && (opened.error().code() == Errc::kIo || is_retriable(opened.error().code()))) {
    return opened;  // the next call may do better
  }
  return opened_.emplace(name, std::move(opened)).first->second;
}

Result<std::shared_ptr<StoredPartition>> StoredTopics::open_partition(const TopicPartition& name,
                                                                      const StoredTopic& topic) {
  StoredPartition::Options options;
  options.name = name;
  const auto folder = topic.folders.find(name.partition);
  if (folder != topic.folders.end()) {
    options.path = folder->second;
  }
  options.checkpoints = &folder_.checkpoints;
  if (!folder_.is_single_partition) {
    options.log_start = checkpointed(folder_.checkpoints.log_starts, name).value_or(Offset(0));
  }
  const auto index = static_cast<std::size_t>(name.partition.value());
  if (index < topic.leader_epochs.size()) {
    options.leader_epoch = topic.leader_epochs[index];
  }
  const TopicConfig& config =
      topic.config.contains("cleanup.policy") ? topic.config : topic.inherited;
  const auto policy = config.find("cleanup.policy");
  options.compacted =
      folder_.checkpoints.cleaned.contains(name) ||
      (policy != config.end() && policy->second.find("compact") != std::string::npos);
  options.warns_of_compaction =
      !topic.config.contains("cleanup.policy") && !folder_.checkpoints.written_only_by_weir;
  Result<std::shared_ptr<StoredPartition>> opened =
      StoredPartition::open(files_, std::move(options));
  if (Status whole = opened.ok() ? add_history(**opened, topic) : opened.status(); !whole.ok()) {
    return std::move(whole).error().with_context(name.to_string());
  }
  return opened;
}

Result<std::shared_ptr<StoredPartition>> StoredTopics::open_tiered_partition(
    const TopicPartition& name, const StoredTopic& topic) {
  WEIR_TRY_ASSIGN(std::shared_ptr<const Manifest> manifest,
                  bucket_->manifest(topic, name.partition));
  std::optional<LostOffsets> unlisted;
  if (manifest == nullptr) {
    manifest = std::make_shared<const Manifest>();
    WEIR_TRY_ASSIGN(unlisted, bucket_->unlisted_offsets(
                                  {bucket_->stored_name(topic), name.partition}, topic.id));
  }
  if (unlisted && !options_.on_loss) {
    return Error(Errc::kCorrupt, fmt::format("{}: {}", name.to_string(), unlisted->what));
  }
  const Offset end = manifest->tiered_end();
  WEIR_TRY_ASSIGN(
      std::shared_ptr<StoredPartition> opened,
      StoredPartition::open(
          files_,
          {.name = name, .path = {}, .log_start = end, .leader_epoch = manifest->leader_epoch}));
  opened->prepend({bucket_->reader(),
                   {name, bucket_->url(), manifest, manifest->log_start, end, options_.on_loss}});
  if (unlisted) {
    opened->add_loss(*std::move(unlisted));
  }
  return opened;
}

// Runs after the local segments were listed: a running node deletes one only after both the
// checkpoint and the manifest cover it.
Status StoredTopics::add_history(StoredPartition& partition, const StoredTopic& topic) {
  const TopicPartition name = partition.report().name;
  const Offset local_start = partition.offsets().log_start;
  if (local_start == Offset(0)) {
    return {};
  }
  RemoteCheckpoint checkpoint;
  if (const std::filesystem::path log = folder_.checkpoints.directory; !log.empty()) {
    const std::filesystem::path file = log / ".." / "wal" / kRemoteOffsetsName;
    WEIR_TRY_ASSIGN(checkpoint, read_remote_checkpoint(files_, file.lexically_normal().string()));
  }
  const auto found = checkpoint.partitions.find({topic.id, name.partition});
  const bool is_listed = found != checkpoint.partitions.end();
  const Offset known_start = is_listed ? found->second.log_start : Offset(0);
  if (known_start >= local_start || (!is_listed && !is_tiered_topic(topic.config))) {
    return {};
  }
  if (checkpoint.url.empty()) {
    partition.add_loss(
        {Offset(0), local_start, "the topic is tiered, and the folder does not name its bucket"});
    partition.add_warning(fmt::format(
        "records before offset {} may be in the bucket, so replay that too", local_start.value()));
    return {};
  }
  const auto read = [&]() -> Result<std::shared_ptr<const Manifest>> {
    if (bucket_ == nullptr) {
      WEIR_TRY_ASSIGN(bucket_, StoredBucket::open(files_, checkpoint.url));
    }
    return bucket_->current_manifest(name, topic.id);
  };
  Result<std::shared_ptr<const Manifest>> stored = read();
  if (!stored.ok()) {
    return std::move(stored).error().with_context(fmt::format(
        "offsets {} to {} are only in the bucket", known_start.value(), local_start.value() - 1));
  }
  if (*stored == nullptr && !is_listed) {
    return {};  // neither side knows of an upload
  }
  const auto manifest = *stored != nullptr ? *stored : std::make_shared<const Manifest>();
  const Offset start = std::min(std::max(known_start, manifest->log_start), local_start);
  partition.prepend(
      {bucket_->reader(), {name, bucket_->url(), manifest, start, local_start, options_.on_loss}});
  return {};
}

}  // namespace weir::log
