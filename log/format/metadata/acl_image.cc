#include "log/format/metadata/acl_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::log {

void AclImage::add(const AccessControlEntryMetadataRecord& entry) {
  by_id_[entry.id] = entry.acl;
  list_.reset();
}

void AclImage::remove(const Uuid& id) {
  by_id_.erase(id);
  list_.reset();
}

std::shared_ptr<const std::vector<Acl>> AclImage::list() const {
  if (!list_) {
    std::vector<Acl> all;
    all.reserve(by_id_.size());
    for (const auto& [id, acl] : by_id_) {
      all.push_back(acl);
    }
    std::sort(all.begin(), all.end());
    list_ = std::make_shared<const std::vector<Acl>>(std::move(all));
  }
  return list_;
}

Result<std::vector<MetadataRecord>> AclImage::records_to_create(const std::vector<Acl>& acls,
                                                                Rng& ids) const {
  const std::shared_ptr<const std::vector<Acl>> present = list();
  std::set<Acl> added;
  std::vector<MetadataRecord> records;
  for (const Acl& acl : acls) {
    const std::size_t bytes = acl.resource_name.size() + acl.principal.size() + acl.host.size();
    if (bytes > kAclTextBytesMax) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("cannot create an ACL whose resource name, principal and host have "
                               "{} bytes; shorten them to at most {}",
                               bytes, kAclTextBytesMax));
    }
    if (std::binary_search(present->begin(), present->end(), acl) || !added.insert(acl).second) {
      continue;
    }
    if (present->size() + added.size() > kAclsMax) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("cannot create ACLs: {} exist and the limit is {}; delete some or "
                               "use prefixed patterns",
                               present->size(), kAclsMax));
    }
    Uuid id = ids.uuid();
    while (by_id_.contains(id)) {
      id = ids.uuid();
    }
    records.emplace_back(AccessControlEntryMetadataRecord{id, acl});
  }
  return records;
}

std::vector<MetadataRecord> AclImage::records_to_delete(const std::vector<Acl>& acls) const {
  const std::set<Acl> deleted(acls.begin(), acls.end());
  std::vector<MetadataRecord> records;
  for (const auto& [id, acl] : by_id_) {
    if (deleted.contains(acl)) {
      records.emplace_back(RemoveAccessControlEntryMetadataRecord{id});
    }
  }
  return records;
}

}  // namespace weir::log
