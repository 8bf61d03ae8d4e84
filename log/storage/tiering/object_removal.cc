#include "log/storage/tiering/object_removal.h"

#include "log/storage/remote/bucket.h"

#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::log {
namespace {

bool is_segment_object(const ObjectInfo& object) {
  return object.key.ends_with(".log") || object.key.ends_with(".meta");
}

// Many policies lack the permission for it, and some stores the request.
Status abort_uploads_if_allowed(ObjectStore& store, const std::string& prefix, Timestamp before) {
  Status aborted = store.abort_uploads(prefix, before);
  if (aborted.ok() || (aborted.error().code() != Errc::kUnauthorized &&
                       aborted.error().code() != Errc::kUnsupported)) {
    return aborted;
  }
  static weir::internal::WarnOnce warning;
  if (warning.is_due()) {
    WEIR_WARN(
        "cannot abort the multipart uploads that a crash leaves; allow that, or give the bucket a "
        "lifecycle rule for them error=\"{}\"",
        aborted.error().message());
  }
  return {};
}

}  // namespace

Status check_no_lost_manifest(const ObjectStore& store, const TopicPartition& name,
                              const std::vector<ObjectInfo>& listed) {
  const auto is_manifest = [](const ObjectInfo& one) {
    return one.key.ends_with("/manifest.json");
  };
  if (std::ranges::none_of(listed, is_segment_object) || std::ranges::any_of(listed, is_manifest)) {
    return {};
  }
  return Error(Errc::kCorrupt,
               fmt::format("{} has segments of {} but not their manifest; restore the manifest. To "
                           "give those records up, {}",
                           store.url(), name.to_string(), kTierAnew));
}

Status remove_unreferenced(ObjectStore& store, const Manifest& manifest,
                           const std::vector<ObjectInfo>& listed, Timestamp now) {
  std::set<std::string> named;
  for (const RemoteSegment& segment : manifest.segments) {
    named.insert(segment_log_key(manifest, segment));
    named.insert(segment_meta_key(manifest, segment));
  }
  for (const ObjectInfo& object : listed) {
    if (is_segment_object(object) && !named.contains(object.key)) {
      WEIR_TRY(store.remove(object.key));
    }
  }
  constexpr std::int64_t kAbandonedAgeMs = 3'600'000;  // younger ones may be the next leader's
  return abort_uploads_if_allowed(store, partition_prefix(manifest.name, manifest.topic_id),
                                  now - kAbandonedAgeMs);
}

Result<bool> remove_partition_objects(ObjectStore& store, const Uuid& topic_id,
                                      PartitionId partition, Timestamp now) {
  WEIR_TRY_ASSIGN(const std::vector<std::string> topics,
                  store.list_folders(std::string(kTopicsPrefix)));
  const auto topic = std::ranges::find_if(
      topics,
      [suffix = "-" + topic_id.to_string()](const auto& name) { return name.ends_with(suffix); });
  if (topic == topics.end()) {
    return false;
  }
  const std::string prefix = fmt::format("{}{}/{}/", kTopicsPrefix, *topic, partition.value());
  WEIR_TRY_ASSIGN(std::vector<ObjectInfo> objects, list_objects(store, prefix));
  // The manifest first, so that it never names a missing object.
  std::ranges::partition(objects, std::not_fn(is_segment_object));
  for (const ObjectInfo& object : objects) {
    WEIR_TRY(store.remove(object.key));
  }
  WEIR_TRY(abort_uploads_if_allowed(store, prefix, now));
  return !objects.empty();
}

}  // namespace weir::log
