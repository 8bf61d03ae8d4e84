#include "log/storage/remote/bucket.h"

#include "log/storage/remote/json_fields.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <future>
#include <vector>

namespace weir::log {
namespace {

// Sends different bytes under one condition at the same time. Returns the versions of the writes
// that succeeded, of which there is at least one.
Result<std::vector<std::string>> race_writes(ObjectStore& store, const std::string& key,
                                             const PutCondition& condition, Errc refusal) {
  // Weir's other stores check and write under one lock, and simulations use them on one thread.
  const std::size_t writers = store.url().starts_with("s3://") ? 4 : 1;
  std::vector<std::future<Result<std::string>>> writes;
  writes.reserve(writers);
  for (std::size_t i = 0; i < writers; ++i) {
    writes.push_back(std::async(writers > 1 ? std::launch::async : std::launch::deferred, [&, i] {
      return store.put(key, fmt::format("{} {}", i, condition.version), condition);
    }));
  }
  std::vector<std::string> versions;
  Status failure;
  for (std::future<Result<std::string>>& write : writes) {
    Result<std::string> written = write.get();
    if (written.ok()) {
      versions.push_back(*std::move(written));
    } else if (failure.ok() || failure.error().code() == refusal) {
      failure = written.status();
    }
  }
  // A server may also answer the losers with a conflict or by throttling.
  if (versions.empty()) {
    return failure.error();
  }
  return versions;
}

// `condition` must admit one write, and fail every other with `refusal`. Returns the new version.
Result<std::string> probe_condition(ObjectStore& store, const std::string& key,
                                    const PutCondition& condition, Errc refusal,
                                    std::string_view header) {
  WEIR_TRY_ASSIGN(const auto versions, race_writes(store, key, condition, refusal));
  const Result<std::string> late = store.put(key, "late", condition);
  if (!late.ok() && late.error().code() != refusal) {
    return late.error();
  }
  if (!late.ok() && versions.size() == 1) {
    return versions.front();
  }
  return Error(Errc::kUnsupported,
               fmt::format("{} ignores {} on {}writes, so two writers could overwrite each other's "
                           "data; use a store that enforces conditional writes",
                           store.url(), header, late.ok() ? "" : "concurrent "));
}

Status probe_conditions(ObjectStore& store, const std::string& key) {
  WEIR_TRY_ASSIGN(const std::string first, probe_condition(store, key, PutCondition::if_absent(),
                                                           Errc::kExists, "If-None-Match"));
  return probe_condition(store, key, PutCondition::if_version(first), Errc::kFenced, "If-Match")
      .status();
}

Status check_bucket_owner(const ObjectStore& store, const std::optional<std::string>& owner,
                          const std::string& cluster_id) {
  if (!owner || *owner == cluster_id) {
    return {};
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("{} belongs to cluster {}, and this is cluster {}; use another prefix",
                           store.url(), *owner, cluster_id));
}

}  // namespace

std::string encode_cluster_object(const BucketOwner& owner) {
  std::string text = fmt::format(R"({{"version":{},"clusterId":{})", kBucketFormatVersion,
                                 json_string(owner.cluster_id));
  if (!owner.formation.empty()) {
    text += ",\"formation\":" + json_string(owner.formation);
  }
  if (!owner.leases.empty()) {
    text += ",\"leases\":" + nlohmann::json(owner.leases).dump();
  }
  return text + "}\n";
}

Result<BucketOwner> parse_cluster_object(std::string_view text) {
  WEIR_TRY_ASSIGN(const nlohmann::json document, parse_bucket_json(text));
  BucketJsonFields fields;
  BucketOwner owner{fields.text(document, "clusterId")};
  if (document.contains("formation")) {
    owner.formation = fields.text(document, "formation");
  }
  if (document.contains("leases")) {
    if (const auto* leases = fields.find(document, "leases", nlohmann::json::value_t::object)) {
      for (const auto& lease : leases->items()) {
        owner.leases[lease.key()] = fields.text(*leases, lease.key().c_str());
      }
    }
  }
  WEIR_TRY(fields.status());
  return owner;
}

Result<BucketOwner> read_cluster_object(ObjectStore& store) {
  const Result<StoredObject> object = store.get(std::string(kClusterKey));
  if (!object.ok() && object.error().code() == Errc::kNotFound) {
    return BucketOwner();
  }
  WEIR_TRY(object.status());
  Result<BucketOwner> owner = parse_cluster_object(object->bytes);
  if (!owner.ok()) {
    return std::move(owner).error().with_context(fmt::format("{}/{}", store.url(), kClusterKey));
  }
  owner->version = object->version;
  return owner;
}

Status write_cluster_object(ObjectStore& store, const BucketOwner& owner) {
  const PutCondition unchanged =
      owner.version.empty() ? PutCondition::if_absent() : PutCondition::if_version(owner.version);
  return store.put(std::string(kClusterKey), encode_cluster_object(owner), unchanged).status();
}

Result<std::optional<std::string>> read_bucket_owner(ObjectStore& store) {
  WEIR_TRY_ASSIGN(const BucketOwner owner, read_cluster_object(store));
  return owner.version.empty() ? std::nullopt : std::optional(owner.cluster_id);
}

Status check_conditional_writes(ObjectStore& store, Rng& rng) {
  const std::string key = fmt::format("{}{:016x}", kProbesPrefix, rng.next());
  Status checked = probe_conditions(store, key);
  // During an outage, a second failing call would only delay the report of the first.
  if (!checked.ok() && is_retriable(checked.error().code())) {
    return checked;
  }
  const Status removed = store.remove(key);
  return checked.ok() ? removed : checked;
}

Status claim_bucket(ObjectStore& store, const std::string& cluster_id, Rng& rng) {
  WEIR_TRY_ASSIGN(const std::optional<std::string> owner, read_bucket_owner(store));
  WEIR_TRY(check_bucket_owner(store, owner, cluster_id));
  WEIR_TRY(check_conditional_writes(store, rng));
  if (owner) {
    return {};
  }
  Status created = write_cluster_object(store, {cluster_id});
  if (created.ok() || created.error().code() != Errc::kExists) {
    return created;
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> winner, read_bucket_owner(store));
  return winner ? check_bucket_owner(store, winner, cluster_id) : created;
}

}  // namespace weir::log
