#include "log/server/shared/presence_lock.h"

#include "log/directory/directory_layout.h"

#include <weir/runtime/internal/host_process.h>

#include <fcntl.h>

namespace weir::log {

PresenceLock::PresenceLock(const std::string& directory)
    : file_(::open(DirectoryLayout(directory).meta_properties.c_str(), O_RDONLY | O_CLOEXEC)) {
  weir::internal::withhold_from_children(file_.get());
  struct flock whole{};
  whole.l_type = F_RDLCK;
  whole.l_whence = SEEK_SET;
  ::fcntl(file_.get(), F_OFD_SETLK, &whole);
}

PresenceLock::~PresenceLock() {
  weir::internal::stop_withholding(file_.get());
}

}  // namespace weir::log
