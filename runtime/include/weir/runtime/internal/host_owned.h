#pragma once

#include <weir/runtime/result.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <new>

// Not part of the public API.

namespace weir::internal {

// The first base of an object with threads that the user's program deletes. The program may do so
// where the destructor would hang, crash or act on another process, so `delete` destroys it
//
// - never in the child of a fork(), which has none of its threads,
// - never after a user's function has called exit(), because that thread cannot be joined, and
// - otherwise when the last Pin is gone.
//
// Threading: thread-safe.
class HostOwned {
 public:
  struct Release {
    void operator()(HostOwned* object) const { object->release(); }
  };
  using Pin = std::unique_ptr<HostOwned, Release>;

  // Null if `object` is null or no HostOwned.
  template <class Interface>
  static Pin pin(Interface* object) {
    auto* const owned = dynamic_cast<HostOwned*>(object);
    if (owned != nullptr) {
      ++owned->uses_;
    }
    return Pin(owned);
  }

  static void* operator new(std::size_t bytes);
  static void operator delete(void* memory);  // after a constructor has thrown
  static void operator delete(HostOwned* object, std::destroying_delete_t /*tag*/);

  HostOwned();
  HostOwned(const HostOwned&) = delete;
  HostOwned& operator=(const HostOwned&) = delete;
  virtual ~HostOwned() = default;

  // Fast enough for every record. Errors: kClosed in the child of a fork().
  Status check_process() const;
  // The same for what a new object would use. Succeeds if `object` is no HostOwned.
  template <class Interface>
  static Status check_process_of(const Interface& object) {
    const auto* const owned = dynamic_cast<const HostOwned*>(&object);
    return owned != nullptr ? owned->check_process() : Status();
  }
  // For a call that would wait for the object's threads. Errors: kClosed where `delete` does nothing.
  Status check_attended() const;

 private:
  // The program has deleted the object, but pins remain.
  virtual void abandon() {}
  void release();

  const int process_;
  std::atomic<int> uses_{1};
};

// While it lives, its thread may run a user's function, and a call of exit() there is noticed.
class UserCodeScope {
 public:
  UserCodeScope();
  ~UserCodeScope();
  UserCodeScope(const UserCodeScope&) = delete;
  UserCodeScope& operator=(const UserCodeScope&) = delete;
};

}  // namespace weir::internal
