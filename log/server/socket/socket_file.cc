#include "log/server/socket/socket_file.h"

#include "log/server/socket/attach_socket.h"

#include <weir/runtime/file_system.h>

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace weir::log {
namespace {

// With an ACL, the group bits of a mode are its mask, and mean nothing without its entries.
bool copy_access_acl(const std::string& from, const std::string& to) {
  constexpr const char* kName = "system.posix_acl_access";
  const auto is_absent = [] { return errno == ENODATA || errno == ENOTSUP; };
  std::array<char, 4096> acl{};
  const ssize_t size = ::getxattr(from.c_str(), kName, acl.data(), acl.size());
  if (size < 0) {
    return is_absent() && (::lremovexattr(to.c_str(), kName) == 0 || is_absent());
  }
  return ::lsetxattr(to.c_str(), kName, acl.data(), static_cast<std::size_t>(size), 0) == 0;
}

// Connecting requires write permission. Links are not followed: others may write the folder.
bool grant_to_writers(const std::string& directory, const std::string& socket) {
  struct stat info = {};
  if (::stat(directory.c_str(), &info) != 0) {
    return false;
  }
  // Only root can give a file away. Otherwise the owner is this user, who holds the directory.
  const bool has_group = ::lchown(socket.c_str(), info.st_uid, info.st_gid) == 0 ||
                         ::lchown(socket.c_str(), static_cast<uid_t>(-1), info.st_gid) == 0;
  mode_t mode = S_IRUSR | S_IWUSR;
  if (has_group && copy_access_acl(directory, socket)) {
    mode |= info.st_mode & S_IWGRP;
    // In a directory like /tmp, others may add files but not change those that exist.
    mode |= (info.st_mode & S_ISVTX) == 0 ? info.st_mode & S_IWOTH : 0;
  }
  return ::fchmodat(AT_FDCWD, socket.c_str(), mode, AT_SYMLINK_NOFOLLOW) == 0;
}

}  // namespace

SocketFile::~SocketFile() {
  const std::string path = short_path("");
  struct stat info = {};
  if (folder_.is_open() && ::lstat(path.c_str(), &info) == 0 && info.st_ino == inode_) {
    ::unlink(path.c_str());
  }
}

Result<Descriptor> SocketFile::listen(const std::string& directory) {
  const std::string path = join_path(directory, kAttachSocket);
  folder_ = Descriptor(::open(parent_path(path).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!folder_.is_open() || !socket.is_open()) {
    return system_call_error("create", path);
  }
  const std::string temporary = short_path(".tmp");
  ::unlink(temporary.c_str());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  temporary.copy(address.sun_path, sizeof(address.sun_path) - 1);
  struct stat info = {};
  // Nobody can connect before listen(), so the mode that bind() chooses does not matter.
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      !grant_to_writers(directory, temporary) || ::listen(socket.get(), SOMAXCONN) != 0 ||
      ::lstat(temporary.c_str(), &info) != 0 ||
      std::rename(temporary.c_str(), short_path("").c_str()) != 0) {
    Error failure = system_call_error("create", path);
    ::unlink(temporary.c_str());
    return failure;
  }
  inode_ = info.st_ino;
  return socket;
}

std::string SocketFile::short_path(std::string_view suffix) const {
  return fmt::format("/proc/self/fd/{}/{}{}", folder_.get(),
                     kAttachSocket.substr(kAttachSocket.rfind('/') + 1), suffix);
}

}  // namespace weir::log
