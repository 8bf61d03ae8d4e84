#include "log/client/kafka/membership_watch.h"

#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::log::kafka {
namespace {

constexpr Duration kMembershipBackoff = std::chrono::milliseconds(100);
// Of a request with its retries. A late response is safe, because the term counts from the request.
constexpr Duration kMembershipTimeoutMin = std::chrono::seconds(7);
constexpr Duration kMembershipTimeoutMax = std::chrono::minutes(1);

// An eighth of the term, or up to five seconds if that leaves enough time for the response.
Duration renewal_interval(Duration term) {
  constexpr Duration kResponseTime = std::chrono::milliseconds(3500);
  return std::max(term / 8, std::min<Duration>(std::chrono::seconds(5), term - kResponseTime));
}

}  // namespace

MembershipWatch::MembershipWatch(Coordinators& coordinators, std::string group)
    : coordinators_(coordinators), group_(std::move(group)), thread_([this] { run(); }) {}

MembershipWatch::~MembershipWatch() {
  {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    changed_.notify_one();
  }
  thread_.join();
}

Duration MembershipWatch::assured_time(const std::string& member_id, Duration term) {
  const MutexLock lock(mutex_);
  term_ = term;
  if (member_id != member_id_) {
    member_id_ = member_id;
    backoff_ = Deadline(Duration::zero());
    lease_.revoke();
  }
  const Duration remaining = lease_.remaining();
  if (remaining == Duration::zero()) {
    changed_.notify_one();  // its timer did not run while the machine was suspended
  }
  return remaining;
}

void MembershipWatch::forget() {
  const MutexLock lock(mutex_);
  member_id_.clear();
  lease_.revoke();
}

std::optional<std::string> MembershipWatch::await_turn() {
  const MutexLock lock(mutex_);
  while (!is_stopped_) {
    if (member_id_.empty()) {
      changed_.wait(mutex_);
      continue;
    }
    const Duration until_renewal = lease_.remaining() - (term_ - renewal_interval(term_));
    const Duration wait = std::max(until_renewal, backoff_.left());
    if (wait <= Duration::zero()) {
      return member_id_;
    }
    changed_.wait_for(mutex_, wait);
  }
  return std::nullopt;
}

Duration MembershipWatch::request_timeout() {
  const MutexLock lock(mutex_);
  return std::clamp(term_, kMembershipTimeoutMin, kMembershipTimeoutMax);
}

void MembershipWatch::run() {
  while (const std::optional<std::string> member_id = await_turn()) {
    const Lease::Moment asked_at = lease_.now();
    const Duration timeout = request_timeout();
    take(*member_id, asked_at,
         coordinators_.describe(group_, {.timeout = timeout, .cancel = &is_stopped_}));
  }
}

void MembershipWatch::take(const std::string& member_id, Lease::Moment asked_at,
                           const Result<GroupDescription>& response) {
  const MutexLock lock(mutex_);
  if (member_id != member_id_) {
    return;
  }
  backoff_ = Deadline(kMembershipBackoff);
  if (response.ok()) {
    const bool is_listed =
        std::ranges::count(response->members, member_id, &GroupMemberDescription::member_id) > 0;
    lease_.grant(asked_at, is_listed ? term_ : Duration::zero());
    return;
  }
  const Errc code = response.error().code();
  if (code == Errc::kNotFound) {
    lease_.revoke();
  } else if (code == Errc::kUnauthorized || code == Errc::kUnsupported) {
    lease_.grant(asked_at, term_);
    if (!std::exchange(has_warned_, true)) {
      WEIR_WARN(
          "group membership cannot be verified, so this instance may repeat old records after a "
          "pause; allow Describe on the group group={} error=\"{}\"",
          group_, response.error().to_string());
    }
  }
}

}  // namespace weir::log::kafka
