#pragma once

#include <weir/log/kafka_backend.h>
#include <weir/runtime/thread_annotations.h>

#include <optional>

namespace weir::log::kafka {

// Shares one OAUTHBEARER token among the clients of a backend.
// Threading: thread-safe. One callback runs at a time. Other callers wait for it only if there is
// no valid token.
class TokenCache {
 public:
  explicit TokenCache(std::function<Result<OAuthToken>()> fetch) : fetch_(std::move(fetch)) {}

  // Fetches a new token after half of the lifetime. If that fails, the old one is used until it
  // expires.
  Result<OAuthToken> get(Timestamp now);
  // Waits for a running callback. It is not called afterwards.
  void close();

 private:
  // The token, unless the caller has to fetch a new one or to wait for it.
  std::optional<OAuthToken> cached(Timestamp now);

  Mutex fetch_mutex_;  // locked before mutex_
  std::function<Result<OAuthToken>()> fetch_ WEIR_GUARDED_BY(fetch_mutex_);
  Mutex mutex_;
  bool is_fetching_ WEIR_GUARDED_BY(mutex_) = false;
  std::optional<OAuthToken> token_ WEIR_GUARDED_BY(mutex_);
  Timestamp renew_at_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::log::kafka
