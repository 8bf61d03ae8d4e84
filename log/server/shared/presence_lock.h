#pragma once

#include "log/server/security/descriptor.h"

#include <string>

namespace weir::log {

// A read lock on the meta.properties of a data directory. It tells a process which opens the directory
// that this one is attached and will reconnect. It does nothing where the system has no such locks.
class PresenceLock {
 public:
  explicit PresenceLock(const std::string& directory);
  ~PresenceLock();
  PresenceLock(const PresenceLock&) = delete;
  PresenceLock& operator=(const PresenceLock&) = delete;

 private:
  const Descriptor file_;
};

}  // namespace weir::log
