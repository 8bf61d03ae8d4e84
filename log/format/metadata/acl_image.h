#pragma once

#include "log/format/metadata/metadata_records.h"

#include <weir/runtime/rng.h>

#include <map>
#include <memory>
#include <vector>

namespace weir::log {

// The ACLs in the metadata log, and the records that change them.
// Threading: confined to its owner, including the const methods.
class AclImage {
 public:
  void add(const AccessControlEntryMetadataRecord& entry);
  void remove(const Uuid& id);

  // Sorted and immutable. It is rebuilt by the first call after a change.
  std::shared_ptr<const std::vector<Acl>> list() const;
  const std::map<Uuid, Acl>& by_id() const { return by_id_; }

  // Skips ACLs that exist. Errors: kInvalidArgument (above kAclsMax or kAclTextBytesMax).
  Result<std::vector<MetadataRecord>> records_to_create(const std::vector<Acl>& acls,
                                                        Rng& ids) const;
  // Skips ACLs that do not exist.
  std::vector<MetadataRecord> records_to_delete(const std::vector<Acl>& acls) const;

 private:
  std::map<Uuid, Acl> by_id_;
  mutable std::shared_ptr<const std::vector<Acl>> list_;  // null after a change
};

}  // namespace weir::log
