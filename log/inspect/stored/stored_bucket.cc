#include "log/inspect/stored/stored_bucket.h"

#include "log/storage/remote/bucket.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::log {
namespace {

// Its read-ahead keeps every download thread busy with a request of the largest size.
constexpr std::size_t kReplayCacheBytes = 256U << 20U;
constexpr std::size_t kTopicIdCharacters = 22;
constexpr std::int32_t kBucketPartitionsMax = 100'000;

bool is_growing(const Manifest& manifest) {
  const auto setting = manifest.config.find(weir::internal::kGrowthSetting);
  if (setting == manifest.config.end()) {
    return false;
  }
  const auto growth = weir::internal::TopicGrowth::parse(setting->second);
  return growth.ok() && growth->is_in_progress();
}

void add_bucket_topic(const Manifest& manifest, StoredFolder& folder) {
  std::string name = manifest.name.topic;
  if (folder.topics.contains(name)) {
    name = fmt::format("{}-{}", name, manifest.topic_id.to_string());
    folder.notes.push_back(fmt::format("{} also holds an earlier topic called {}; read it as {}",
                                       folder.path, manifest.name.topic, name));
  }
  StoredTopic& topic = folder.topics[name];
  topic.id = manifest.topic_id;
  topic.partitions = std::min(manifest.partitions, kBucketPartitionsMax);
  topic.config = manifest.config;
}

}  // namespace

Result<std::unique_ptr<StoredBucket>> StoredBucket::open(FileSystem& files,
                                                         const std::string& url) {
  WEIR_TRY_ASSIGN(std::shared_ptr<ObjectStore> store, open_object_store(url, {.files = &files}));
  return std::make_unique<StoredBucket>(std::move(store));
}

StoredBucket::StoredBucket(std::shared_ptr<ObjectStore> store)
    : store_(std::move(store)),
      downloads_(make_asio_executor(RemoteReader::kDownloadThreads)),
      reader_(*store_, *downloads_, system_clock(),
              {.cache_bytes = kReplayCacheBytes, .keeps_read_blocks = false}) {}

StoredBucket::~StoredBucket() {
  store_->cancel();
}

std::vector<StoredBucket::MaybeManifest> StoredBucket::in_parallel(
    std::size_t count, const std::function<MaybeManifest(std::size_t)>& read) {
  std::vector<MaybeManifest> results;
  results.reserve(count);
  Mutex mutex;
  CondVar finished;
  Status outage;  // after which the remaining requests are not made
  std::size_t left = count;
  for (std::size_t i = 0; i < count; ++i) {
    downloads_->post([&, i, result = &results.emplace_back(nullptr)] {
      const Status earlier = [&] {
        const MutexLock lock(mutex);
        return outage;
      }();
      *result = earlier.ok() ? read(i) : MaybeManifest(earlier.error());
      const MutexLock lock(mutex);
      if (!result->ok() && is_retriable(result->error().code())) {
        outage = result->status();
      }
      --left;
      finished.notify_one();
    });
  }
  const MutexLock lock(mutex);
  while (left > 0) {
    finished.wait(mutex);
  }
  return results;
}

Result<std::shared_ptr<const Manifest>> StoredBucket::current_manifest(const TopicPartition& name,
                                                                       const Uuid& topic_id) {
  WEIR_TRY_ASSIGN(std::optional<StoredManifest> stored, read_manifest(*store_, name, topic_id));
  return stored ? std::make_shared<const Manifest>(std::move(stored->manifest)) : nullptr;
}

Result<std::optional<LostOffsets>> StoredBucket::unlisted_offsets(const TopicPartition& name,
                                                                  const Uuid& topic_id) {
  const std::string prefix = partition_prefix(name, topic_id);
  WEIR_TRY_ASSIGN(const std::vector<ObjectInfo> objects, list_objects(*store_, prefix));
  std::optional<LostOffsets> lost;
  std::string last_meta;
  for (const ObjectInfo& object : objects) {  // in offset order
    std::int64_t base = -1;
    std::from_chars(object.key.data() + prefix.size(), object.key.data() + object.key.size(), base);
    if (base >= 0 && base < INT64_MAX) {
      lost = {lost ? lost->from : Offset(base), Offset(base + 1), {}};
      last_meta = object.key.ends_with(".meta") ? object.key : last_meta;
    }
  }
  if (!lost) {
    // Release 0.3, which has no leases, wrote no manifest for an empty partition.
    WEIR_TRY_ASSIGN(const BucketOwner owner, read_cluster_object(*store_));
    if (!owner.leases.empty()) {
      lost = {Offset(0), Offset(1),
              fmt::format("{}/{} is missing, so the records of the partition are unknown; restore "
                          "its folder, or wait until a new partition has been uploaded",
                          url(), manifest_key(name, topic_id))};
    }
    return lost;
  }
  // The range is only reported, so its end may be an estimate.
  if (const Result<StoredObject> object = store_->get(last_meta); object.ok()) {
    const Result<SegmentMeta> meta = parse_segment_meta(object->bytes);
    lost->to = meta.ok() ? std::max(lost->to, meta->next_offset) : lost->to;
  }
  lost->what = fmt::format(
      "{}/{} is missing, although the partition has segments; restore that object, unless the "
      "topic was deleted",
      url(), manifest_key(name, topic_id));
  return lost;
}

// That of the highest partition, whose partition count covers all the others. If it was written
// during a growth, another partition's may already have the cuts.
StoredBucket::MaybeManifest StoredBucket::any_manifest(const std::string& topic_folder) {
  if (topic_folder.size() < kTopicIdCharacters + 2) {
    return {nullptr};
  }
  const std::size_t name_size = topic_folder.size() - kTopicIdCharacters - 1;
  const Result<Uuid> id = Uuid::parse(topic_folder.substr(name_size + 1));
  if (!id.ok()) {
    return {nullptr};
  }
  WEIR_TRY_ASSIGN(const std::vector<std::string> folders,
                  store_->list_folders(fmt::format("{}{}/", kTopicsPrefix, topic_folder)));
  std::vector<std::int32_t> partitions;
  for (const std::string& folder : folders) {
    std::from_chars(folder.data(), folder.data() + folder.size(), partitions.emplace_back(0));
  }
  std::ranges::sort(partitions, std::greater<>());
  Manifest head;
  head.name.topic = topic_folder.substr(0, name_size);
  head.topic_id = *id;
  head.partitions = partitions.empty() ? 1 : std::clamp(partitions[0], 0, INT32_MAX - 1) + 1;
  bool is_found = false;
  for (const std::int32_t partition : partitions) {
    MaybeManifest read = current_manifest({head.name.topic, PartitionId(partition)}, *id);
    if (!read.ok() && read.error().code() != Errc::kCorrupt) {
      return read;
    }
    if (read.ok() && *read != nullptr && (!is_found || (*read)->partitions >= head.partitions)) {
      const std::int32_t count = std::max(head.partitions, (*read)->partitions);
      head = **read;
      head.segments = {};
      head.partitions = count;
      is_found = true;
      if (!is_growing(head)) {
        break;
      }
    }
  }
  if (is_found) {
    return std::make_shared<const Manifest>(std::move(head));
  }
  return head_from_objects(topic_folder, std::move(head));
}

// Without this, the topic would seem absent, and an earlier one of its name would be read instead.
StoredBucket::MaybeManifest StoredBucket::head_from_objects(const std::string& topic_folder,
                                                            Manifest head) {
  WEIR_TRY_ASSIGN(const std::vector<ObjectInfo> objects,
                  list_objects(*store_, fmt::format("{}{}/", kTopicsPrefix, topic_folder)));
  if (objects.empty()) {
    return {nullptr};
  }
  head.written_ms = std::ranges::max(objects, {}, &ObjectInfo::modified_ms).modified_ms;
  return std::make_shared<const Manifest>(std::move(head));
}

Result<StoredFolder> StoredBucket::read_topics() {
  StoredFolder out;
  out.path = url();
  WEIR_TRY_ASSIGN(const std::vector<std::string> folders,
                  store_->list_folders(std::string(kTopicsPrefix)));
  // The last request checks the format version.
  bool has_owner = false;
  const auto read = [&](std::size_t i) -> MaybeManifest {
    if (i < folders.size()) {
      return any_manifest(folders[i]);
    }
    WEIR_TRY_ASSIGN(const std::optional<std::string> owner, read_bucket_owner(*store_));
    has_owner = owner.has_value();
    return {nullptr};
  };
  std::vector<std::shared_ptr<const Manifest>> heads;
  Status damage;
  for (const MaybeManifest& head : in_parallel(folders.size() + 1, read)) {
    if (!head.ok() && head.error().code() == Errc::kCorrupt) {
      damage = head.status();
      out.notes.push_back("skipped: " + head.error().message());
    } else if (!head.ok()) {
      return head.error();
    } else if (*head != nullptr) {
      heads.push_back(*head);
    }
  }
  std::ranges::sort(heads, std::greater<>(), &Manifest::written_ms);
  for (const std::shared_ptr<const Manifest>& head : heads) {
    add_bucket_topic(*head, out);
    names_[head->topic_id] = head->name.topic;
  }
  if (!heads.empty()) {
    return out;
  }
  WEIR_TRY(std::move(damage));
  return Error(has_owner ? Errc::kInvalidArgument : Errc::kNotFound,
               fmt::format("{} holds no tiered topic; {}. To read a backup, run `weir restore` "
                           "first",
                           url(),
                           has_owner ? "a topic appears with its first uploaded segment"
                                     : "use the URL in weir.remote.url, or a path without a "
                                       "scheme for a log directory"));
}

Result<std::shared_ptr<const Manifest>> StoredBucket::manifest(const StoredTopic& topic,
                                                               PartitionId partition) {
  const auto read = [&](std::size_t i) {
    return current_manifest({names_.at(topic.id), PartitionId(static_cast<std::int32_t>(i))},
                            topic.id);
  };
  std::vector<MaybeManifest>& all = manifests_[topic.id];
  const auto index = static_cast<std::size_t>(partition.value());
  if (all.empty()) {
    all = in_parallel(static_cast<std::size_t>(topic.partitions), read);
  } else if (!all[index].ok()) {
    all[index] = read(index);
  }
  return all[index];
}

}  // namespace weir::log
