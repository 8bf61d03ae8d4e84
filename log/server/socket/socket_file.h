#pragma once

#include "log/server/security/descriptor.h"

#include <string>
#include <sys/types.h>

namespace weir::log {

// The file of a data directory's Unix socket (kAttachSocket). The destructor removes it.
class SocketFile {
 public:
  SocketFile() = default;
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;
  ~SocketFile();

  // Returns a listening socket to which only those who may write `directory` can connect. It
  // replaces an existing one. Requires: this process holds the directory. Errors: kIo.
  Result<Descriptor> listen(const std::string& directory);

 private:
  // Through /proc, because the real path may not fit into a socket address.
  std::string short_path(std::string_view suffix) const;

  Descriptor folder_;
  ino_t inode_ = 0;
};

}  // namespace weir::log
