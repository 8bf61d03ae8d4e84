#include "log/directory/tiering_bucket.h"

#include "log/directory/kafka_files.h"

#include <weir/log/object_stores.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

bool TieringBucket::is_configured() const {
  return !context_.options.tiering.url.empty() || context_.options.tiering.connect != nullptr;
}

Status TieringBucket::open() {
  WEIR_TRY(table_.load());
  const TieringOptions& options = context_.options.tiering;
  const RemoteCheckpoint recorded = table_.snapshot();
  WEIR_TRY_ASSIGN(const std::string leased_url,
                  LeaseFile::last_url(context_.files, context_.layout.wal));
  was_used_ = !leased_url.empty() ||
              path_exists(context_.files, join_path(context_.layout.log, kRemoteIndexCache));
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
  if (url_.starts_with("file://")) {
    url_ = (*store_)->url();  // absolute, because the next process may run in another folder
  }
  const bool has_objects = std::ranges::any_of(recorded.partitions, [](const auto& item) {
    return item.second.log_start < item.second.tiered_end;
  });
  if (!context_.options.read_only && has_objects && recorded.url != url_) {
    former_url_ = recorded.url;
  } else if (!context_.options.read_only && recorded.owner.empty() &&
             leased_url != (*store_)->url()) {
    former_url_ = leased_url;  // wal/remote-offsets was lost
  }
  // While objects exist, a new URL is recorded only after it has proved to work.
  if (context_.options.read_only || !recorded.partitions.empty()) {
    return {};
  }
  table_.set_bucket(url_, recorded.owner);
  const Status saved = table_.save();
  return saved.ok() || is_shortage(saved.error().code()) ? Status() : saved;
}

Status TieringBucket::check(const std::optional<Uuid>& formation, std::vector<std::string> members,
                            bool renews, Rng& rng, bool* is_new) {
  if (!lease_) {
    lease_.emplace(**store_, context_.files, context_.layout.wal, context_.start.directory_id);
  }
  claim_ = {context_.start.cluster_id, "", table_.snapshot().owner, std::move(members)};
  if (formation) {
    // A restored cluster often has the id of the lost one, but never its formation. The first ten
    // characters of a formation also survive a recovery.
    claim_.formation = formation->to_string();
    claim_.cluster_id += "/" + claim_.formation.substr(0, 10);
  }
  // The nodes of a cluster renew their leases in one object.
  constexpr int kAttemptsMax = 10;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    Status checked = check_once(renews, rng, is_new);
    if (checked.ok() ||
        (checked.error().code() != Errc::kFenced && checked.error().code() != Errc::kExists)) {
      return checked;
    }
  }
  return Error(Errc::kUnavailable,
               fmt::format("{}/{} changed during each of {} attempts to renew the lease",
                           (*store_)->url(), kClusterKey, kAttemptsMax));
}

Status TieringBucket::check_once(bool renews, Rng& rng, bool* is_new) {
  ObjectStore& store = **store_;
  WEIR_TRY_ASSIGN(const BucketOwner found, read_cluster_object(store));
  *is_new = *is_new || !is_held() || found.version.empty();
  if (found.version.empty() && !is_readable()) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("{} is unused, and the tiered records of this log are in {}; correct "
                    "weir.remote.url, or copy all objects there. To give those records up, "
                    "stop the log and remove wal/{}*",
                    store.url(), former_url_, kRemoteOffsetsName));
  }
  Status is_owner = lease_->check(found, claim_);
  has_own_history_ = is_owner.ok() || found.cluster_id == claim_.cluster_id;
  constexpr int kAdmissionRounds = 3;
  if (lease_->awaits_admission(found, claim_) && checks_without_admission_ < kAdmissionRounds) {
    ++checks_without_admission_;
    return {};  // another node admits this one in its next round
  }
  if (!is_owner.ok() || !renews) {
    return is_owner;
  }
  if (!is_held()) {
    Status marked = create_directories_durably(context_.files,
                                               join_path(context_.layout.log, kRemoteIndexCache));
    if (!marked.ok() && !is_shortage(marked.error().code())) {
      return marked;  // a full disk must not stop the uploads that free it
    }
  }
  WEIR_TRY(lease_->renew(found, claim_, rng));
  table_.set_bucket(url_, claim_.cluster_id);  // saved with the next commit or checkpoint
  return {};
}

Status TieringBucket::confirm() {
  WEIR_TRY_ASSIGN(const BucketOwner found, read_cluster_object(**store_));
  return lease_->check(found, claim_);
}

}  // namespace weir::log
