// Runs a command and all processes that it starts one thread at a time, in virtual time.
//
//   virtual_time SEED COMMAND [ARGUMENT]...
//
// Exits with the code of the command, with 99 if the run cannot continue, and with 77 if the
// platform does not allow it. docs/internals/deployment_simulation.md describes the design.
#include "tests/simulation/virtual_time/world.h"

#include <fmt/format.h>

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <map>
#include <poll.h>
#include <sched.h>
#include <string>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>
#include <vector>

// NOLINTBEGIN(concurrency-mt-unsafe): this program has one thread
namespace weir::virtual_time {
namespace {

constexpr int kUnsupported = 77;
constexpr int kTurnSecondsMax = 60;
constexpr std::uint64_t kSwitchesMax = 30'000'000;

int open_process(pid_t pid) {
  return static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
}

// Addresses must repeat. One core keeps TBB from starting workers, and makes a switch cheaper.
// Returns what the platform refuses, or null.
const char* prepare_process() {
  if (::personality(ADDR_NO_RANDOMIZE) < 0) {
    return "turning off address space randomization";
  }
  if (const int self = open_process(::getpid()); self < 0 || ::close(self) != 0) {
    return "pidfd_open";
  }
  cpu_set_t cores;
  CPU_ZERO(&cores);
  CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &cores);
  if (::sched_setaffinity(0, sizeof cores, &cores) != 0) {
    return "pinning a process to a core";
  }
  const sched_param priority{};
  ::sched_setscheduler(0, SCHED_BATCH, &priority);  // a woken thread lets its waker finish
  return nullptr;
}

World* create_world(std::uint64_t seed) {
  const int file = ::dup3(::memfd_create("virtual_time", MFD_CLOEXEC), kWorldDescriptor, O_CLOEXEC);
  if (file < 0 || ::ftruncate(file, sizeof(World)) != 0) {
    return nullptr;
  }
  void* memory = ::mmap(nullptr, sizeof(World), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) {
    return nullptr;
  }
  auto* world = static_cast<World*>(memory);
  world->supervisor = ::getpid();
  world->scheduler.seed(seed);
  world->network.start(world->scheduler);
  world->sync_time_max = (500 * kMicrosecond) << world->scheduler.draw(4);
  return world;
}

// Passes the turn on when a process ends, and ends the run when nothing moves.
class Supervisor {
 public:
  explicit Supervisor(World& world) : world_(world), scheduler_(world.scheduler) {}

  int run(char** command) {
    start(command);
    std::string failure;
    while (failure.empty() && (ends_.empty() || !scheduler_.process(kFirstProcess).has_ended)) {
      failure = watch();
    }
    for (const auto& [process, end] : ends_) {
      ::syscall(SYS_pidfd_send_signal, end, SIGKILL, nullptr, 0);
    }
    int status = 0;
    ::waitpid(scheduler_.process(kFirstProcess).real_pid, &status, 0);
    if (!failure.empty()) {
      fmt::print(stderr, "virtual time: {}\n", failure);
      return kRunFailed;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

 private:
  void start(char** command) {
    sigset_t signals;
    sigset_t before;
    ::sigemptyset(&signals);
    for (const int signal : {SIGUSR1, SIGINT, SIGTERM}) {
      ::sigaddset(&signals, signal);
    }
    ::sigprocmask(SIG_BLOCK, &signals, &before);
    signals_ = ::signalfd(-1, &signals, SFD_CLOEXEC);
    scheduler_.hand_over(scheduler_.add_thread(scheduler_.add_process()));
    const pid_t pid = ::fork();
    if (pid == 0) {
      ::sigprocmask(SIG_SETMASK, &before, nullptr);
      const auto program = std::filesystem::read_symlink("/proc/self/exe");
      ::setenv("LD_PRELOAD", (program.string() + ".so").c_str(), 1);
      ::setenv(kSupervisorVariable, fmt::format("{:010}", world_.supervisor).c_str(), 1);
      ::setenv("MALLOC_ARENA_MAX", "1", 1);
      ::execvp(command[0], command);
      fail_run(fmt::format("cannot run {}", command[0]).c_str());
    }
    scheduler_.process(kFirstProcess).real_pid = pid;
  }

  // Waits for one event. Returns why the run cannot continue, or nothing.
  std::string watch() {
    // A child that has ended is not reaped before end_process(), so its id is still its own.
    while (known_ < scheduler_.processes() && scheduler_.process(known_ + 1).real_pid != 0) {
      ++known_;
      ends_[known_] = open_process(scheduler_.process(known_).real_pid);
    }
    std::vector<pollfd> events{{signals_, POLLIN, 0}};
    for (const auto& [process, end] : ends_) {
      events.push_back({end, POLLIN, 0});
    }
    if (::poll(events.data(), events.size(), 1000) <= 0) {
      return check_progress();
    }
    if (signalfd_siginfo signal{}; events[0].revents != 0) {
      const bool is_new_child =
          ::read(signals_, &signal, sizeof signal) > 0 && signal.ssi_signo == SIGUSR1;
      return is_new_child ? "" : "the run was interrupted";
    }
    std::size_t index = 0;
    for (const auto& [process, end] : ends_) {
      if (events[++index].revents != 0) {
        return end_process(process);
      }
    }
    return {};
  }

  std::string end_process(int process) {
    if (process == kFirstProcess) {
      scheduler_.process(process).has_ended = true;
      return {};
    }
    const int running = scheduler_.running();
    if (running != kNone && scheduler_.process_of(running) != process) {
      return "a process was ended from outside the run";
    }
    ::close(ends_.extract(process).mapped());
    scheduler_.end_process(process);
    world_.network.close_all(process);
    scheduler_.give_turn();
    return {};
  }

  std::string check_progress() {
    const std::uint64_t switches = scheduler_.switches();
    const std::uint64_t progress = switches + world_.deletions;
    still_seconds_ = std::exchange(progress_, progress) == progress ? still_seconds_ + 1 : 0;
    if (switches > kSwitchesMax) {
      return "the run has too many thread switches; a thread may retry without waiting";
    }
    if (still_seconds_ < kTurnSecondsMax) {
      return {};
    }
    const int pid = scheduler_.process(scheduler_.process_of(scheduler_.running())).real_pid;
    std::string name;
    std::ifstream(fmt::format("/proc/{}/comm", pid)) >> name;
    return fmt::format(
        "a thread of {} has kept its turn for {} s; it spins, or blocks in a call that the library "
        "does not replace",
        name, kTurnSecondsMax);
  }

  World& world_;
  Scheduler& scheduler_;
  int signals_ = -1;
  int known_ = 0;
  std::map<int, int> ends_;  // by process, a descriptor that is readable once it has ended
  std::uint64_t progress_ = 0;
  int still_seconds_ = 0;
};

int run(std::uint64_t seed, char** command) {
  const char* refused = prepare_process();
  World* world = refused == nullptr ? create_world(seed) : nullptr;
  if (world == nullptr) {
    fmt::print(stderr, "virtual time: this platform does not allow {}\n",
               refused != nullptr ? refused : "a gigabyte of sparse shared memory");
    return kUnsupported;
  }
  return Supervisor(*world).run(command);
}

}  // namespace
}  // namespace weir::virtual_time
// NOLINTEND(concurrency-mt-unsafe)

int main(int argc, char** argv) {
  if (argc < 3) {
    fmt::print(stderr, "usage: virtual_time SEED COMMAND [ARGUMENT]...\n");
    return 2;
  }
  return weir::virtual_time::run(std::strtoull(argv[1], nullptr, 10), argv + 2);
}
