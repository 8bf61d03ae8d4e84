#include "log/directory/tiering_bucket.h"

#include "log/storage/remote/bucket.h"

#include <weir/log/object_stores.h>

namespace weir::log {

bool TieringBucket::is_configured() const {
  return !context_.options.tiering.url.empty() || context_.options.tiering.connect != nullptr;
}

Status TieringBucket::open() {
  WEIR_TRY(table_.load());
  const TieringOptions& options = context_.options.tiering;
  const RemoteCheckpoint recorded = table_.snapshot();
  url_ = options.url.empty() ? recorded.url : options.url;
  if (options.connect) {
    store_ = options.connect();
    return {};
  }
  if (url_.empty()) {
    return {};
  }
  if (url_.find('\n') != std::string::npos) {
    return Error(Errc::kInvalidConfig, "weir.remote.url contains a line break; remove it");
  }
  store_ = open_object_store(url_, {.files = &context_.files, .clock = &context_.clock});
  if (!store_.ok()) {
    return is_configured() ? Status(Error(store_.error()).with_context("weir.remote.url"))
                           : Status();
  }
  // While objects exist, a new URL is recorded only after it has proved to work.
  if (context_.options.read_only || !recorded.partitions.empty()) {
    return {};
  }
  table_.set_bucket(url_, recorded.owner);
  const Status saved = table_.save();
  return saved.ok() || is_shortage(saved.error().code()) ? Status() : saved;
}

Status TieringBucket::check(const std::string& owner, Rng& rng, bool* is_new) {
  ObjectStore& store = **store_;
  WEIR_TRY_ASSIGN(const std::optional<std::string> found, read_bucket_owner(store));
  is_claimed_ = is_claimed_ && found == owner;
  *is_new = !is_claimed_;
  if (is_claimed_) {
    return {};
  }
  if (const std::string former = table_.snapshot().owner; found == former && former != owner) {
    WEIR_TRY(hand_over(former, owner));
  }
  WEIR_TRY(claim_bucket(store, owner, rng));
  table_.set_bucket(url_, owner);  // saved with the next commit or checkpoint
  is_claimed_ = true;
  return {};
}

Status TieringBucket::hand_over(const std::string& former, const std::string& owner) {
  ObjectStore& store = **store_;
  const std::string key(kClusterKey);
  WEIR_TRY_ASSIGN(const StoredObject object, store.get(key));
  WEIR_TRY_ASSIGN(const std::string found, parse_cluster_object(object.bytes));
  return found != former
             ? Status()
             : store
                   .put(key, encode_cluster_object(owner), PutCondition::if_version(object.version))
                   .status();
}

}  // namespace weir::log
