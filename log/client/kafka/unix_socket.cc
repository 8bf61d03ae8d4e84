#include "log/client/kafka/unix_socket.h"

#include <fmt/format.h>

#include <cerrno>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <system_error>
#include <unistd.h>

namespace weir::log::kafka {

int open_unix_socket() {
  return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

int connect_unix_socket(int descriptor, const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  // A path that does not fit into the address is reached through a descriptor.
  const int file = ::open(path.c_str(), O_PATH | O_CLOEXEC);
  if (file < 0) {
    return errno;
  }
  const std::string name =
      path.size() < sizeof address.sun_path ? path : fmt::format("/proc/self/fd/{}", file);
  name.copy(address.sun_path, name.size());
  const int connected =
      ::connect(descriptor, reinterpret_cast<sockaddr*>(&address), sizeof address);
  const int failure = connected == 0 ? 0 : errno;
  ::close(file);
  return failure;
}

Status probe_unix_socket(const std::string& path) {
  const int descriptor = open_unix_socket();
  const int failure = descriptor < 0 ? errno : connect_unix_socket(descriptor, path);
  if (descriptor >= 0) {
    ::close(descriptor);
  }
  return failure == 0 ? Status()
                      : Error(Errc::kUnavailable,
                              fmt::format("{}: {}", path, std::system_category().message(failure)));
}

}  // namespace weir::log::kafka
