#include "apps/lib/console/sign_ins.h"

#include "apps/lib/console/token.h"

#include <weir/runtime/internal/http_token.h>

#include <algorithm>
#include <utility>

namespace weir::console {

void SignIns::add(std::string token, log::HttpIdentity identity, MonotonicTime now) {
  const auto is_own = [&](const Session& one) {
    return one.identity.principal == identity.principal;
  };
  const MutexLock lock(mutex_);
  if (std::cmp_greater_equal(std::ranges::count_if(sessions_, is_own), kSessionsPerUserMax)) {
    sessions_.erase(std::ranges::find_if(sessions_, is_own));
  } else if (sessions_.size() >= kSessionsMax) {
    sessions_.erase(sessions_.begin());
  }
  sessions_.push_back({std::move(token), std::move(identity), now + kLifetime});
}

std::optional<log::HttpIdentity> SignIns::find(std::string_view token, MonotonicTime now) const {
  const MutexLock lock(mutex_);
  for (const Session& session : sessions_) {
    if (weir::internal::is_same_token(session.token, token) && now < session.end) {
      return session.identity;
    }
  }
  return std::nullopt;
}

void SignIns::remove(std::string_view token) {
  const MutexLock lock(mutex_);
  std::erase_if(sessions_, [&](const Session& one) {
    return weir::internal::is_same_token(one.token, token);
  });
}

}  // namespace weir::console
