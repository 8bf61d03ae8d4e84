#include "log/directory/bucket_lease.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

// The token of a node that has not renewed its lease yet.
constexpr std::string_view kAdmittedToken = "admitted";

// After a takeover, and when a standalone directory founds a cluster.
bool may_rename_owner(const BucketOwner& found, const BucketLease::Claim& claim,
                      const LocalLease& local, const std::string& token) {
  if (local.has(token)) {
    return local.takes_over || found.formation.empty();
  }
  // A restore and release 0.3 claim a prefix without a lease.
  return found.formation.empty() && found.leases.empty() &&
         found.cluster_id == claim.recorded_owner;
}

}  // namespace

bool BucketLease::awaits_admission(const BucketOwner& found, const Claim& claim) const {
  return !claim.formation.empty() && found.formation == claim.formation && token_in(found).empty();
}

std::string BucketLease::token_in(const BucketOwner& owner) const {
  const auto found = owner.leases.find(directory_);
  return found != owner.leases.end() ? found->second : std::string();
}

Result<bool> BucketLease::has_tiered_objects() const {
  WEIR_TRY_ASSIGN(const ObjectPage page, store_.list(std::string(kTopicsPrefix), ""));
  return !page.objects.empty() || !page.next.empty();
}

Result<std::string> BucketLease::objection(const BucketOwner& found, const Claim& claim) const {
  const std::string of_copy = "belongs to another copy of this directory";
  WEIR_TRY_ASSIGN(const LocalLease local, file_.read());
  const std::string token = token_in(found);
  if (local.is_copied) {
    return of_copy;
  }
  if (found.version.empty()) {
    WEIR_TRY_ASSIGN(const bool is_used, has_tiered_objects());
    return is_used && !is_held_ ? fmt::format("has tiered records but no {}", kClusterKey) : "";
  }
  if (may_rename_owner(found, claim, local, token)) {
    return std::string();
  }
  if (found.cluster_id != claim.cluster_id) {
    return fmt::format("belongs to cluster {}, and this is cluster {}", found.cluster_id,
                       claim.cluster_id);
  }
  if (!found.formation.empty() && found.formation != claim.formation) {
    return std::string("belongs to this cluster as it was before or after a recovery");
  }
  if (!token.empty()) {
    return token == kAdmittedToken || local.has(token) ? "" : of_copy;
  }
  if (!claim.formation.empty()) {
    return std::string(found.leases.empty() ? ""
                                            : "belongs to nodes that have not admitted this one");
  }
  WEIR_TRY_ASSIGN(const bool is_used, has_tiered_objects());
  return is_used || !found.leases.empty() ? of_copy : "";
}

Status BucketLease::check(const BucketOwner& found, const Claim& claim) {
  WEIR_TRY_ASSIGN(const std::string reason, objection(found, claim));
  if (reason.empty()) {
    return {};
  }
  is_held_ = false;
  return Error(Errc::kInvalidConfig,
               fmt::format("{} {}, so this log uploads and deletes nothing; use another prefix, or "
                           "run `weir log take-over` if this log replaces the owner",
                           store_.url(), reason));
}

Status BucketLease::renew(const BucketOwner& found, const Claim& claim, Rng& rng) {
  // The probe is slow. If each attempt repeated it, the other nodes could always write first.
  if ((!is_held_ || found.version.empty()) && !is_probed_) {
    WEIR_TRY(check_conditional_writes(store_, rng));
    is_probed_ = true;
  }
  const bool replaces_owner = found.cluster_id != claim.cluster_id ||
                              (!found.formation.empty() && found.formation != claim.formation);
  BucketOwner renewed{claim.cluster_id, claim.formation, found.leases, found.version};
  const std::string token = token_in(found);
  std::erase_if(renewed.leases,
                [&](const auto& lease) { return replaces_owner && lease.first != directory_; });

  for (const std::string& member : claim.members) {
    renewed.leases.try_emplace(member, kAdmittedToken);
  }

  WEIR_TRY_ASSIGN(LocalLease local, file_.read());
  Status saved;
  // An unconfirmed write is repeated with its token, because it may still be applied.
  if (token == local.next || token != local.previous) {
    local = {token, rng.uuid().to_string(), local.takes_over && replaces_owner};
    saved = file_.write(local);
  }
  if (saved.ok()) {
    renewed.leases[directory_] = local.next;
  } else if (!is_shortage(saved.error().code())) {
    return saved;  // on a full disk the token stays, because uploads are what frees space
  }
  if (renewed != found) {
    WEIR_TRY(write_cluster_object(store_, renewed));
  }
  is_held_ = true;
  is_probed_ = false;
  return {};
}

Status BucketLease::take_over(BucketOwner found, const std::string& cluster_id, Rng& rng) {
  const LocalLease local{token_in(found), rng.uuid().to_string(), true};
  WEIR_TRY(file_.write(local));
  if (found.version.empty()) {
    found.cluster_id = cluster_id;
  }
  // The other nodes of the same cluster may have taken over already.
  if (!found.cluster_id.starts_with(cluster_id + "/")) {
    found.leases.clear();
  }
  found.leases[directory_] = local.next;
  return write_cluster_object(store_, found);
}

}  // namespace weir::log
