#include "apps/lib/input/parquet/converter_process.h"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <ranges>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

namespace weir::parquet {
namespace {

Error system_failure(std::string_view what, int error, std::string_view remedy) {
  return {Errc::kIo,
          fmt::format("cannot {}: {}; {}", what, std::generic_category().message(error), remedy)};
}

// In a process group of its own, it does not get the terminal's signals, on which a program finishes
// its last commit. Returns an errno, or 0.
int spawn_converter(std::string path, std::string job, int socket, int file, pid_t& child) {
  // Neither target may be the source of the other: `file` can be 0, and `socket` can be 3.
  const int moved = ::fcntl(socket, F_DUPFD_CLOEXEC, kFileDescriptor + 1);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, file, kFileDescriptor);
  int error = posix_spawn_file_actions_adddup2(&files, moved, STDIN_FILENO);
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
  std::string protocol(kProtocol);
  const std::array<char*, 4> arguments = {path.data(), protocol.data(), job.data(), nullptr};
  if (error == 0) {
    error = posix_spawn(&child, path.c_str(), &files, &attributes, arguments.data(), environ);
  }
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  ::close(moved);
  return error;
}

}  // namespace

Result<std::string> find_converter() {
  std::error_code ignored;
  const char* const search = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): Weir sets none
  const std::string folders = fmt::format(
      "{}:{}", std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path().native(),
      search == nullptr ? "" : search);
  for (const auto folder : std::views::split(folders, ':')) {
    std::string path = std::string(folder.begin(), folder.end()) + "/weir-parquet";
    if (!folder.empty() && ::access(path.c_str(), X_OK) == 0) {
      return path;
    }
  }
  return Error(Errc::kInvalidConfig,
               "Parquet needs the program weir-parquet, which is neither beside this program nor "
               "on PATH; in Weir's sources, run scripts/setup --parquet, configure and build "
               "again, and run cmake --install build --component parquet");
}

Result<TemporaryFile> open_temporary_file() {
  std::error_code ignored;  // mkostemp() reports it
  const std::filesystem::path folder = std::filesystem::temp_directory_path(ignored);
  std::string path = folder / "weir-parquet-XXXXXX";
  const int descriptor = folder.empty() ? -1 : ::mkostemp(path.data(), O_CLOEXEC);
  TemporaryFile file(descriptor < 0 ? nullptr : ::fdopen(descriptor, "w+"), std::fclose);
  if (file == nullptr) {
    return system_failure("create a temporary file", folder.empty() ? ENOENT : errno,
                          "check TMPDIR");
  }
  ::unlink(path.c_str());
  return file;
}

Result<std::unique_ptr<ConverterProcess>> ConverterProcess::start(Job job, int file) {
  constexpr std::string_view kRemedy = "check the limits on processes and open files";
  WEIR_TRY_ASSIGN(const std::string path, find_converter());
  std::array<int, 2> sockets{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    return system_failure("start " + path, errno, kRemedy);
  }
  pid_t child = 0;
  const int error =
      spawn_converter(path, job == Job::kRead ? "read" : "write", sockets[1], file, child);
  ::close(sockets[1]);
  if (error != 0) {
    ::close(sockets[0]);
    return system_failure("start " + path, error, kRemedy);
  }
  return std::unique_ptr<ConverterProcess>(new ConverterProcess(child, sockets[0]));
}

ConverterProcess::~ConverterProcess() {
  ::close(socket_);
  // If the program ignores SIGCHLD, the id of a child that has ended may be another process's.
  if (::waitpid(child_, nullptr, WNOHANG) == 0) {
    ::kill(child_, SIGKILL);
    while (::waitpid(child_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
}

}  // namespace weir::parquet
