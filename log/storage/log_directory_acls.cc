#include "log/storage/log_directory.h"

#include <fmt/core.h>

namespace weir::log {

Status LogDirectory::create_acls(const std::vector<Acl>& acls) {
  WEIR_TRY(check_writable("create ACLs"));
  const MutexLock change(change_mutex_);
  WEIR_TRY(begin_change("create ACLs"));
  std::vector<MetadataRecord> records;
  {
    const MutexLock lock(state_mutex_);
    WEIR_TRY_ASSIGN(records, image_.acls().records_to_create(acls, rng_));
  }
  return records.empty() ? Status() : append_metadata(std::move(records));
}

Status LogDirectory::delete_acls(const std::vector<Acl>& acls) {
  WEIR_TRY(check_writable("delete ACLs"));
  const MutexLock change(change_mutex_);
  WEIR_TRY(begin_change("delete ACLs"));
  std::vector<MetadataRecord> records;
  {
    const MutexLock lock(state_mutex_);
    records = image_.acls().records_to_delete(acls);
  }
  return records.empty() ? Status() : append_metadata(std::move(records));
}

std::shared_ptr<const std::vector<Acl>> LogDirectory::acls() const {
  const MutexLock lock(state_mutex_);
  return image_.acls().list();
}

}  // namespace weir::log
