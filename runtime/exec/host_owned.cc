#include <weir/runtime/internal/host_owned.h>

#include <fmt/core.h>

#include <unistd.h>

namespace weir::internal {
namespace {

constexpr std::align_val_t kHostOwnedAlignment{64};  // of members that fill a cache line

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

}  // namespace

UserCodeScope::UserCodeScope() {
  thread_local const ExitProbe probe;
  ++t_user_code_scopes;
}

UserCodeScope::~UserCodeScope() {
  --t_user_code_scopes;
}

HostOwned::HostOwned() : process_(::getpid()) {}

void* HostOwned::operator new(std::size_t bytes) {
  return ::operator new(bytes, kHostOwnedAlignment);
}

void HostOwned::operator delete(void* memory) {
  ::operator delete(memory, kHostOwnedAlignment);
}

void HostOwned::operator delete(HostOwned* object, std::destroying_delete_t /*tag*/) {
  if (object->uses_ > 1 && object->check_attended().ok()) {
    object->abandon();
  }
  object->release();
}

void HostOwned::release() {
  if (check_attended().ok() && --uses_ == 0) {
    void* const memory = dynamic_cast<void*>(this);
    this->~HostOwned();
    ::operator delete(memory, kHostOwnedAlignment);
  }
}

Status HostOwned::check_attended() const {
  if (::getpid() != process_) {
    return Error(Errc::kClosed,
                 fmt::format("this object belongs to process {}, and a forked child cannot use it; "
                             "fork before opening the log",
                             process_));
  }
  if (g_has_user_code_exited) {
    return Error(Errc::kClosed,
                 "a function that Weir called has called exit(); the next start recovers as after "
                 "a crash");
  }
  return {};
}

}  // namespace weir::internal
