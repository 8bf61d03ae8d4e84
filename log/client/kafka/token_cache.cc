#include "log/client/kafka/token_cache.h"

namespace weir::log::kafka {

Result<OAuthToken> TokenCache::get(Timestamp now) {
  const MutexLock lock(mutex_);
  if (token_ && now < renew_at_) {
    return *token_;
  }
  Result<OAuthToken> fetched = fetch_();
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

}  // namespace weir::log::kafka
