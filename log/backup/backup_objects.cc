#include "log/backup/backup_objects.h"

#include "log/format/record/sha256.h"

namespace weir::log::backup {

UsableObjects::UsableObjects(const BackupStore& store, std::uint64_t id,
                             const std::vector<DataObject>& stored, const BackupManifest* previous)
    : store_(store), id_(id) {
  std::unordered_map<std::string, std::uint64_t> named_sizes;
  if (previous != nullptr) {
    for (const DataObject* object : previous->objects()) {
      named_sizes.emplace(object->key(), object->size);
    }
  }
  for (const DataObject& object : stored) {
    const auto named = named_sizes.find(object.key());
    if (object.backup == id || (named != named_sizes.end() && named->second == object.size)) {
      by_hash_.emplace(object.sha256, object);
    }
  }
}

bool UsableObjects::contains(const DataObject& object) const {
  const MutexLock lock(mutex_);
  const auto found = by_hash_.find(object.sha256);
  return found != by_hash_.end() && found->second == object;
}

Result<DataObject> UsableObjects::add(ByteView bytes) {
  DataObject object{id_, sha256_hex(bytes), bytes.size()};
  {
    const MutexLock lock(mutex_);
    const auto found = by_hash_.find(object.sha256);
    if (found != by_hash_.end() && found->second.size == object.size) {
      return found->second;
    }
  }
  if (Status written = store_.write(object, bytes); !written.ok()) {
    has_failed_ = true;
    return std::move(written).error();
  }
  uploaded_bytes_ += bytes.size();
  const MutexLock lock(mutex_);
  by_hash_.insert_or_assign(object.sha256, object);
  return object;
}

}  // namespace weir::log::backup
