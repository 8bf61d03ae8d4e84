#pragma once

#include "log/directory/lease_file.h"
#include "log/storage/remote/bucket.h"

#include <vector>

namespace weir::log {

// A data directory's right to change a bucket (ADR 0040). Each renewal replaces a random token in
// the bucket and in the directory, so every earlier copy of the directory loses the right.
//
// Threading: confined to its owner. Calls block on the disk and on the bucket.
class BucketLease {
 public:
  // What the directory says of itself.
  struct Claim {
    std::string cluster_id;
    std::string formation;                  // empty for a standalone directory
    std::string recorded_owner;             // the cluster id of its last claim; may be empty
    std::vector<std::string> members = {};  // the directory ids of the registered nodes
  };

  // `folder` is the directory's wal/.
  BucketLease(ObjectStore& store, FileSystem& files, std::string folder, const Uuid& directory_id)
      : store_(store),
        file_(files, std::move(folder), store.url()),
        directory_(directory_id.to_string()) {}

  // Whether the directory may renew the lease, given what the bucket has.
  // Errors: kInvalidConfig, with the remedy, if it may not; kIo; those of the store.
  Status check(const BucketOwner& found, const Claim& claim);
  // Whether this is a new node of the owning cluster, which another node has yet to admit.
  bool awaits_admission(const BucketOwner& found, const Claim& claim) const;
  // Also admits the new members.
  // Requires: check() has accepted `found`. Errors: kIo; as write_cluster_object().
  Status renew(const BucketOwner& found, const Claim& claim, Rng& rng);
  // Takes the lease whoever has it. Errors: kNoSpace, kIo; as write_cluster_object().
  Status take_over(BucketOwner found, const std::string& cluster_id, Rng& rng);
  // Whether this process has renewed the lease, and check() has not refused it since.
  bool is_held() const { return is_held_; }

 private:
  // Why the directory is not the owner; empty if it is.
  Result<std::string> objection(const BucketOwner& found, const Claim& claim) const;
  Result<bool> has_tiered_objects() const;
  std::string token_in(const BucketOwner& owner) const;

  ObjectStore& store_;
  const LeaseFile file_;
  const std::string directory_;
  bool is_held_ = false;
  bool is_probed_ = false;  // for the renewal that has yet to succeed
};

}  // namespace weir::log
