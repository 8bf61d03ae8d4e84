#include "log/storage/remote/bucket.h"

#include "log/storage/remote/json_fields.h"

#include <weir/runtime/json_text.h>

#include <fmt/core.h>

namespace weir::log {
namespace {

// `refusal` is the error that the write must give.
Status expect_refused_write(const ObjectStore& store, const Result<std::string>& written,
                            Errc refusal, std::string_view header) {
  if (!written.ok()) {
    return written.error().code() == refusal ? Status() : written.status();
  }
  return Error(Errc::kUnsupported,
               fmt::format("{} ignores {} on writes, so two writers could overwrite each other's "
                           "data; use a store that enforces conditional writes",
                           store.url(), header));
}

Status probe_conditions(ObjectStore& store, const std::string& key) {
  WEIR_TRY_ASSIGN(const std::string first, store.put(key, "1", PutCondition::if_absent()));
  WEIR_TRY(expect_refused_write(store, store.put(key, "2", PutCondition::if_absent()),
                                Errc::kExists, "If-None-Match"));
  WEIR_TRY(store.put(key, "3", PutCondition::if_version(first)));
  return expect_refused_write(store, store.put(key, "4", PutCondition::if_version(first)),
                              Errc::kFenced, "If-Match");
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

std::string encode_cluster_object(const std::string& owner) {
  return fmt::format("{{\"version\":{},\"clusterId\":{}}}\n", kBucketFormatVersion,
                     json_string(owner));
}

Result<std::string> parse_cluster_object(std::string_view text) {
  WEIR_TRY_ASSIGN(const nlohmann::json document, parse_bucket_json(text));
  BucketJsonFields fields;
  std::string owner = fields.text(document, "clusterId");
  WEIR_TRY(fields.status());
  return owner;
}

Result<std::optional<std::string>> read_bucket_owner(ObjectStore& store) {
  const Result<StoredObject> object = store.get(std::string(kClusterKey));
  if (!object.ok() && object.error().code() == Errc::kNotFound) {
    return std::optional<std::string>();
  }
  WEIR_TRY(object.status());
  Result<std::string> owner = parse_cluster_object(object->bytes);
  if (!owner.ok()) {
    return std::move(owner).error().with_context(fmt::format("{}/{}", store.url(), kClusterKey));
  }
  return std::optional(*std::move(owner));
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
  const Result<std::string> created = store.put(
      std::string(kClusterKey), encode_cluster_object(cluster_id), PutCondition::if_absent());
  if (created.ok() || created.error().code() != Errc::kExists) {
    return created.status();
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> winner, read_bucket_owner(store));
  return winner ? check_bucket_owner(store, winner, cluster_id) : created.status();
}

}  // namespace weir::log
