// Child processes and signals. The supervisor notices that a process has ended.
#include "tests/simulation/virtual_time/processes.h"

#include "tests/simulation/virtual_time/descriptors.h"
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"
#include "tests/simulation/virtual_time/waiters.h"

#include <csignal>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

constexpr const char* kWaitsForAnyChild =
    "a process waits for any child, as shells do; that is not simulated, so drive the run from "
    "Python";

// The child has the turn from its creation, and keeps it while it loads another program.
template <class Create>
pid_t start_child(const Create& create) {
  const int parent = this_thread();
  const int child = scheduler().add_process();
  share_pipes();
  scheduler().hand_over(scheduler().add_thread(child));
  const pid_t real_pid = create();
  if (real_pid < 0) {
    fail_run("cannot start a process");
  }
  if (real_pid == 0) {
    forget_waiters();
    forget_sockets();
    return 0;
  }
  scheduler().process(child).real_pid = real_pid;
  WEIR_REAL(kill)(world().supervisor, SIGUSR1);
  scheduler().await_turn(parent);
  return kPidOffset + child;
}

bool is_simulated(pid_t pid) {
  return pid > kPidOffset && pid <= kPidOffset + scheduler().processes();
}

}  // namespace

WEIR_REPLACE(pid_t, getpid) {
  return kPidOffset + this_process();
}

WEIR_REPLACE(pid_t, fork) {
  return start_child(WEIR_REAL(fork));
}

WEIR_REPLACE(pid_t, vfork) {
  return replaced_fork();
}

WEIR_REPLACE(int, posix_spawn, pid_t* pid, const char* path,
             const posix_spawn_file_actions_t* actions, const posix_spawnattr_t* attributes,
             char* const* arguments, char* const* variables) {
  *pid = start_child([&] {
    pid_t real = 0;
    return WEIR_REAL(posix_spawn)(&real, path, actions, attributes, arguments, variables) == 0
               ? real
               : -1;
  });
  return 0;
}

WEIR_REPLACE(pid_t, waitpid, pid_t pid, int* status, int options) {
  if (!is_simulated(pid)) {
    fail_run(kWaitsForAnyChild);
  }
  const Process& process = scheduler().process(pid - kPidOffset);
  for (const Nanos began = now(); !process.has_ended; wait_to_look_again(began, kNever)) {
    if ((options & WNOHANG) != 0) {
      return 0;
    }
  }
  return WEIR_REAL(waitpid)(process.real_pid, status, 0) < 0 ? -1 : pid;
}

WEIR_REPLACE(pid_t, wait3, int* /*status*/, int /*options*/, void* /*usage*/) {
  fail_run(kWaitsForAnyChild);
}

WEIR_REPLACE(int, kill, pid_t pid, int signal) {
  if (!is_simulated(pid)) {
    return fail_with(ESRCH);
  }
  Process& process = scheduler().process(pid - kPidOffset);
  if (process.has_ended || signal == 0) {
    return process.has_ended && signal == 0 ? fail_with(ESRCH) : 0;
  }
  if (signal == SIGKILL) {
    const int thread = this_thread();
    scheduler().hand_over(kNone);
    WEIR_REAL(kill)(process.real_pid, SIGKILL);
    scheduler().await_turn(thread);
    return 0;
  }
  if (signal == SIGSTOP || signal == SIGCONT) {
    process.is_stopped = signal == SIGSTOP;
  } else {
    process.pending_signals |= std::uint64_t{1} << signal;
  }
  scheduler().wake_process(pid - kPidOffset);
  if (pid == replaced_getpid()) {
    wait_until(now());
  }
  return 0;
}

WEIR_REPLACE(int, raise, int signal) {
  return signal == SIGSTOP ? replaced_kill(replaced_getpid(), signal) : WEIR_REAL(raise)(signal);
}

// Only reports a stop, and does not wait.
WEIR_REPLACE(int, waitid, idtype_t /*type*/, pid_t pid, siginfo_t* out, int options) {
  if (!is_simulated(pid) || options != (WSTOPPED | WNOHANG)) {
    return fail_with(EINVAL);
  }
  *out = {};
  out->si_pid = scheduler().process(pid - kPidOffset).is_stopped ? pid : 0;
  return 0;
}

// Its callers wait until a signal ends the process.
WEIR_REPLACE(int, pause) {
  wait_until(kNever);
  return fail_with(EINTR);
}

}  // namespace weir::virtual_time
