#include <weir/runtime/clock.h>
#include <weir/runtime/internal/shell_command.h>

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

namespace weir::internal {
namespace {

constexpr std::size_t kCommandOutputBytesMax = 64U << 10U;
constexpr int kExitCheckMs = 10;

Error cannot_start(int error) {
  return {Errc::kUnavailable,
          fmt::format("cannot start /bin/sh: {}; check that it exists, and the limits on processes "
                      "and open files",
                      std::generic_category().message(error))};
}

void close_other_files(posix_spawn_file_actions_t& files) {
#if __GLIBC_PREREQ(2, 34)
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
#else
  // It is no error if one of them has been closed by then.
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    if (const int descriptor = std::stoi(entry->path().filename()); descriptor > STDERR_FILENO) {
      posix_spawn_file_actions_addclose(&files, descriptor);
    }
  }
#endif
}

Result<pid_t> spawn_shell(std::string command, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  close_other_files(files);
  // The calling thread may block or ignore signals.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  std::string shell = "/bin/sh";
  std::string option = "-c";
  const std::array<char*, 4> arguments = {shell.data(), option.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error =
      posix_spawn(&child, shell.c_str(), &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error == 0 ? Result<pid_t>(child) : cannot_start(error);
}

// Appends what has arrived, up to a little more than the limit.
void drain_pipe(int pipe, std::string& output) {
  std::array<char, 4096> buffer{};
  for (ssize_t count = 0; output.size() <= kCommandOutputBytesMax &&
                          (count = ::read(pipe, buffer.data(), buffer.size())) > 0;) {
    output.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

Status check_exit_status(int status) {
  if (status == 0) {
    return {};
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("it ended with {} {}; see its messages on standard error",
                           WIFEXITED(status) ? "exit code" : "signal",
                           WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status)));
}

// Waits for the exit, and not for the end of the pipe, which an agent that it starts may keep open.
Result<std::string> await_output(pid_t child, int pipe, std::chrono::milliseconds timeout,
                                 std::string_view timeout_setting,
                                 const std::atomic<bool>& cancelled) {
  const MonotonicTime deadline = system_clock().monotonic() + timeout;
  for (std::string output;;) {
    // If the program ignores SIGCHLD, waitpid() fails after the exit, and the output alone decides.
    int status = 0;
    const bool has_ended = ::waitpid(child, &status, WNOHANG) != 0;
    drain_pipe(pipe, output);
    Status stopped;
    if (output.size() > kCommandOutputBytesMax) {
      stopped = Error(Errc::kInvalidConfig, "it printed more than 64 KiB; check the command");
    } else if (has_ended) {
      WEIR_TRY(check_exit_status(status));
      return output;
    } else if (cancelled) {
      stopped = Error(Errc::kClosed, "the request was cancelled");
    } else if (system_clock().monotonic() >= deadline) {
      stopped = Error(Errc::kUnavailable,
                      fmt::format("it did not end within {} ms; check that it does not wait for "
                                  "input, or raise {}",
                                  timeout.count(), timeout_setting));
    }
    if (!stopped.ok()) {
      if (!has_ended) {
        ::kill(-child, SIGKILL);
        while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
        }
      }
      return std::move(stopped).error();
    }
    pollfd readable{.fd = pipe, .events = POLLIN, .revents = 0};
    ::poll(&readable, 1, kExitCheckMs);
  }
}

}  // namespace

Result<std::string> run_shell_command(const std::string& command, std::chrono::milliseconds timeout,
                                      std::string_view timeout_setting,
                                      const std::atomic<bool>& cancelled) {
  std::array<int, 2> pipe{};
  if (::pipe2(pipe.data(), O_CLOEXEC) != 0) {
    return cannot_start(errno);
  }
  ::fcntl(pipe[0], F_SETFL, O_NONBLOCK);
  // The writing end stays open here, so that poll() still waits after the command has closed it.
  const Result<pid_t> child = spawn_shell(command, pipe[1]);
  Result<std::string> output =
      child.ok() ? await_output(*child, pipe[0], timeout, timeout_setting, cancelled)
                 : child.error();
  ::close(pipe[0]);
  ::close(pipe[1]);
  return output;
}

}  // namespace weir::internal
