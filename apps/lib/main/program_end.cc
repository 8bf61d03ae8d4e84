#include "apps/lib/main/program_end.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/output.h"

#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/logger.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <new>
#include <optional>
#include <poll.h>
#include <sys/eventfd.h>
#include <system_error>
#include <thread>
#include <unistd.h>

namespace weir::main_program {
namespace {

constexpr std::array<int, 3> kEndingSignals{SIGINT, SIGTERM, SIGHUP};

// For the signal handlers.
std::atomic<pid_t> g_scratch_owner{0};  // a forked child is not that process
std::atomic<int> g_scratch_event{-1};
std::atomic<int> g_ending_signal{0};
std::atomic<const char*> g_scratch_path{nullptr};

// Other threads may still add a file.
void remove_scratch_at_exit() {
  constexpr int kAttemptsMax = 10;
  const char* const path = g_scratch_owner == ::getpid() ? g_scratch_path.load() : nullptr;
  for (int i = 0; path != nullptr && i < kAttemptsMax && ::access(path, F_OK) == 0; ++i) {
    try {
      std::error_code ignored;
      std::filesystem::remove_all(path, ignored);
    } catch (const std::bad_alloc&) {  // which can be why the process ends
      ::rmdir(path);
    }
  }
}

// A shell continues its loop unless the program dies of its SIGINT.
const char* removal_script(int signal) {
  static_assert(cli::kRuntimeFailure == 1);
  if (signal == SIGINT) {
    return R"(trap '' INT; command -p rm -rf -- "$0"; trap - INT; kill -s INT $$; exit 130)";
  }
  return signal == SIGPIPE ? R"(command -p rm -rf -- "$0"; kill -s PIPE $$)"
                           : R"(command -p rm -rf -- "$0"; exit 1)";
}

void die_of(int signal) {
  std::signal(signal, SIG_DFL);
  ::kill(::getpid(), signal);
}

void wake_scratch() {
  const std::uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = ::write(g_scratch_event, &one, sizeof(one));
}

void end_by(int signal) {
  const int saved = errno;
  if (g_scratch_owner == ::getpid()) {
    g_ending_signal = signal;
    wake_scratch();
  } else {
    die_of(signal);
  }
  errno = saved;
}

void on_closed_pipe(int signal) {
  const int saved = errno;
  // Errors are reported without being asked for.
  std::array<pollfd, 2> outputs{{{STDOUT_FILENO, 0, 0}, {STDERR_FILENO, 0, 0}}};
  if (::poll(outputs.data(), outputs.size(), 0) > 0) {
    end_by(signal);
  }
  errno = saved;
}

void handle_signal(int signal, void (*handler)(int)) {
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART;
  ::sigaction(signal, &action, nullptr);
}

class WatchedScratch final : public Scratch {
 public:
  explicit WatchedScratch(Options options) : options_(std::move(options)) {}

  // The handlers come first and go last, so that no signal finds the directory without them.
  Status open() {
    g_scratch_event = ::eventfd(0, EFD_CLOEXEC);
    if (g_scratch_event < 0) {
      return Error(Errc::kIo, "eventfd: " + std::generic_category().message(errno));
    }
    g_scratch_owner = ::getpid();
    for (std::size_t i = 0; i < kEndingSignals.size(); ++i) {
      ::sigaction(kEndingSignals[i], nullptr, &saved_[i].emplace());
      if (kEndingSignals[i] != SIGHUP || saved_[i]->sa_handler != SIG_IGN) {  // as under nohup
        handle_signal(kEndingSignals[i], end_by);
      }
    }
    WEIR_TRY_ASSIGN(path_, directory_.emplace().create("weir-files"));
    g_scratch_path = path_.c_str();
    [[maybe_unused]] static const int registered =
        std::atexit(remove_scratch_at_exit) + std::at_quick_exit(remove_scratch_at_exit);
    thread_ = std::thread([this] { watch(); });
    return {};
  }

  ~WatchedScratch() override {
    g_scratch_path = nullptr;
    directory_.reset();
    if (thread_.joinable()) {
      wake_scratch();
      thread_.join();
    }
    g_scratch_owner = 0;
    for (std::size_t i = 0; i < kEndingSignals.size() && saved_[i]; ++i) {
      ::sigaction(kEndingSignals[i], &*saved_[i], nullptr);
    }
    ::close(g_scratch_event.exchange(-1));
    if (g_ending_signal != 0) {
      end();
    }
  }

  const std::string& path() const override { return path_; }

 private:
  void watch() const {
    std::array<pollfd, 2> waits{{{g_scratch_event, POLLIN, 0}, {STDOUT_FILENO, 0, 0}}};
    while (::poll(waits.data(), options_.prints_results ? 2 : 1, -1) < 0) {
    }
    if (waits[0].revents == 0) {
      g_ending_signal = SIGPIPE;
    }
    if (g_ending_signal != 0) {
      end();
    }
  }

  // The other threads still create files, and would report their failures.
  void end() const {
    set_log_level(LogLevel::kOff);
    const int cause = g_ending_signal;
    const bool is_closed_pipe = cause == SIGPIPE;
    if (pollfd errors{STDERR_FILENO, POLLOUT, 0}; !is_closed_pipe && ::poll(&errors, 1, 0) > 0) {
      cli::say("{}: interrupted before the end of the input\n", options_.program);
    }
    // Only exec stops them and lets the removal end before the process. It resets each handler.
    for (const int signal : kEndingSignals) {
      std::signal(signal, SIG_IGN);
    }
    handle_signal(SIGPIPE, end_by);
    if (cause == SIGINT) {
      handle_signal(SIGINT, end_by);  // a shell cannot restore a signal that it finds ignored
    }
    ::execl("/bin/sh", "sh", "-c", removal_script(cause), path_.c_str(), nullptr);
    std::error_code ignored;  // in an image without a shell
    std::filesystem::remove_all(path_, ignored);
    if (is_closed_pipe || cause == SIGINT) {
      die_of(cause);
    }
    std::_Exit(cli::kRuntimeFailure);
  }

  const Options options_;
  std::array<std::optional<struct sigaction>, kEndingSignals.size()> saved_;
  std::optional<internal::TemporaryDirectory> directory_;
  std::string path_;
  std::thread thread_;
};

}  // namespace

void end_at_closed_pipe() {
  if (struct sigaction present{};
      ::sigaction(SIGPIPE, nullptr, &present) == 0 && present.sa_handler == SIG_DFL) {
    handle_signal(SIGPIPE, on_closed_pipe);
  }
}

Status flush_stdout() {
  if (std::cout.flush() && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) {
    return {};
  }
  return Error(Errc::kClosed,
               "stdout cannot be written, so the input of the lost output was not committed; "
               "start the program again with an output that works");
}

Result<std::unique_ptr<Scratch>> Scratch::create(Options options) {
  auto scratch = std::make_unique<WatchedScratch>(std::move(options));
  WEIR_TRY(scratch->open());
  return std::unique_ptr<Scratch>(std::move(scratch));
}

}  // namespace weir::main_program
