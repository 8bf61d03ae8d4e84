#pragma once

#include <weir/runtime/object_store.h>
#include <weir/runtime/rng.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>

// The root of a bucket: its format version and its owner (docs/internals/formats/bucket.md).

namespace weir::log {

inline constexpr int kBucketFormatVersion = 1;
inline constexpr std::string_view kClusterKey = "cluster.json";
inline constexpr std::string_view kTopicsPrefix = "topics/";
inline constexpr std::string_view kProbesPrefix = "probes/";

// The content of cluster.json.
struct BucketOwner {
  std::string cluster_id;
  std::string formation = {};                      // empty for a standalone directory
  std::map<std::string, std::string> leases = {};  // the current token, by directory id
  std::string version = {};                        // of the object; empty if it does not exist
  friend bool operator==(const BucketOwner&, const BucketOwner&) = default;
};

std::string encode_cluster_object(const BucketOwner& owner);
// Errors: kCorrupt, kUnsupported (a later version).
Result<BucketOwner> parse_cluster_object(std::string_view text);

// The cluster id in cluster.json; nullopt if there is no such object. Only reads.
Result<std::optional<std::string>> read_bucket_owner(ObjectStore& store);

// All of cluster.json. The result is empty if there is no such object.
Result<BucketOwner> read_cluster_object(ObjectStore& store);
// Errors: kFenced or kExists if the object no longer has `owner.version`; those of the store.
Status write_cluster_object(ObjectStore& store, const BucketOwner& owner);

// Proves with a temporary object that the store enforces both conditions of a write.
// Errors: kUnsupported if it does not; those of the store.
Status check_conditional_writes(ObjectStore& store, Rng& rng);

// What a restore does before its first write: refuses the prefix of another cluster, runs
// check_conditional_writes() and creates cluster.json. Can be repeated.
// Errors: kInvalidConfig (another owner), kUnsupported, kCorrupt; those of the store.
Status claim_bucket(ObjectStore& store, const std::string& cluster_id, Rng& rng);

}  // namespace weir::log
