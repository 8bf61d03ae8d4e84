#pragma once

#include <weir/log/kafka_backend.h>
#include <weir/runtime/thread_annotations.h>

#include <optional>

namespace weir::log::kafka {

// Shares one OAUTHBEARER token among the clients of a backend.
// Threading: thread-safe. The lock is held during the callback, so that one call serves all clients.
class TokenCache {
 public:
  explicit TokenCache(std::function<Result<OAuthToken>()> fetch) : fetch_(std::move(fetch)) {}

  // Fetches a new token after half of the lifetime. If that fails, the old one is used until it
  // expires.
  Result<OAuthToken> get(Timestamp now);

 private:
  const std::function<Result<OAuthToken>()> fetch_;
  Mutex mutex_;
  std::optional<OAuthToken> token_ WEIR_GUARDED_BY(mutex_);
  Timestamp renew_at_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::log::kafka
