#pragma once

#include <weir/log/http_access.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::console {

// The sessions of users who have signed in with a password.
// Threading: thread-safe.
class SignIns {
 public:
  static constexpr Duration kLifetime = std::chrono::hours(12);
  // At either limit a new session ends the oldest one: of that user, or else of all.
  static constexpr std::size_t kSessionsPerUserMax = 32;
  static constexpr std::size_t kSessionsMax = 1024;

  void add(std::string token, log::HttpIdentity identity, MonotonicTime now);
  std::optional<log::HttpIdentity> find(std::string_view token, MonotonicTime now) const;
  void remove(std::string_view token);

 private:
  struct Session {
    std::string token;
    log::HttpIdentity identity;
    MonotonicTime end;
  };

  mutable Mutex mutex_;
  std::vector<Session> sessions_ WEIR_GUARDED_BY(mutex_);  // oldest first
};

}  // namespace weir::console
