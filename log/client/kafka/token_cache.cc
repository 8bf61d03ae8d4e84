#include "log/client/kafka/token_cache.h"

namespace weir::log::kafka {

std::optional<OAuthToken> TokenCache::cached(Timestamp now) {
  const MutexLock lock(mutex_);
  if (token_ && now < (is_fetching_ ? token_->expires_at : renew_at_)) {
    return token_;
  }
  return std::nullopt;
}

Result<OAuthToken> TokenCache::get(Timestamp now) {
  if (const std::optional<OAuthToken> usable = cached(now)) {
    return *usable;
  }
  const MutexLock fetch_lock(fetch_mutex_);
  if (const std::optional<OAuthToken> renewed = cached(now)) {
    return *renewed;
  }
  if (!fetch_) {
    return Error(Errc::kUnavailable, "the backend is closed");
  }
  {
    const MutexLock lock(mutex_);
    is_fetching_ = true;
  }
  Result<OAuthToken> fetched = fetch_();
  const MutexLock lock(mutex_);
  is_fetching_ = false;
  if (fetched.ok() && fetched->expires_at <= now) {
    fetched = Error(Errc::kInvalidArgument,
                    "the token has expired; give expires_at in milliseconds since 1970");
  }
  if (fetched.ok()) {
    token_ = *fetched;
    renew_at_ = now + (fetched->expires_at - now) / 2;
  } else if (token_ && now < token_->expires_at) {
    return *token_;
  }
  return fetched;
}

void TokenCache::close() {
  const MutexLock lock(fetch_mutex_);
  fetch_ = nullptr;
}

}  // namespace weir::log::kafka
