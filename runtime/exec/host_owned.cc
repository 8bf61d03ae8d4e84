#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <pthread.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::align_val_t kHostOwnedAlignment{64};  // of members that fill a cache line

std::atomic<int> g_process{0};  // getpid() without a system call
std::atomic<bool> g_has_user_code_exited{false};
thread_local int t_user_code_scopes = 0;

// exit() destroys the thread's own objects before the static ones, and does not unwind its stack.
struct ExitProbe {
  ~ExitProbe() {
    if (t_user_code_scopes > 0) {
      g_has_user_code_exited = true;
    }
  }
};

Error inherited_from(int process) {
  return Error(Errc::kClosed,
               fmt::format("this object belongs to process {}, and a forked child cannot use it; "
                           "fork before opening the log",
                           process));
}

void destroy(HostOwned* object) {
  void* const memory = dynamic_cast<void*>(object);
  object->~HostOwned();
  ::operator delete(memory, kHostOwnedAlignment);
}

// A user's function may run on a thread that the destructor joins, such as that of an executor. The
// object then waits for the next call outside one.
void destroy_unpinned(HostOwned* object) {
  static auto& mutex = *new Mutex();
  static auto& waiting = *new std::vector<HostOwned*>();
  std::vector<HostOwned*> due;
  {
    const MutexLock lock(mutex);
    waiting.push_back(object);
    if (t_user_code_scopes == 0) {
      due = std::exchange(waiting, {});
    }
  }
  for (HostOwned* const one : due) {
    destroy(one);
  }
}

}  // namespace

UserCodeScope::UserCodeScope() {
  thread_local const ExitProbe probe;
  ++t_user_code_scopes;
}

UserCodeScope::~UserCodeScope() {
  --t_user_code_scopes;
}

HostOwned::HostOwned() : process_(::getpid()) {
  [[maybe_unused]] static const int registered =
      ::pthread_atfork(nullptr, nullptr, [] { g_process = ::getpid(); });
  g_process = process_;
}

void* HostOwned::operator new(std::size_t bytes) {
  return ::operator new(bytes, kHostOwnedAlignment);
}

void HostOwned::operator delete(void* memory) {
  ::operator delete(memory, kHostOwnedAlignment);
}

void HostOwned::operator delete(HostOwned* object, std::destroying_delete_t /*tag*/) {
  if (::getpid() != object->process_) {
    return;
  }
  if (object->uses_ > 1 || g_has_user_code_exited) {
    object->abandon();
  }
  if (!g_has_user_code_exited && --object->uses_ == 0) {
    destroy(object);
  }
}

void HostOwned::release() {
  if (check_attended().ok() && --uses_ == 0) {
    destroy_unpinned(this);
  }
}

Status HostOwned::check_process() const {
  return g_process == process_ ? Status() : Status(inherited_from(process_));
}

Status HostOwned::check_attended() const {
  if (::getpid() != process_) {  // also after _Fork(), which runs no handlers
    return inherited_from(process_);
  }
  if (g_has_user_code_exited) {
    return Error(Errc::kClosed,
                 "a function that Weir called has called exit(); the next start recovers as after "
                 "a crash");
  }
  return {};
}

}  // namespace weir::internal
