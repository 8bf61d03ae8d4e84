#include "log/client/kafka/fetch_wait.h"

namespace weir::log::kafka {

void FetchWait::shorten(MonotonicTime now) {
  active_at_ = now;
  if (std::exchange(long_since_, std::nullopt)) {
    held_until_ = now + longest_;
    apply_(kShort);
  }
}

void FetchWait::note_activity(MonotonicTime now) {
  const MutexLock lock(mutex_);
  shorten(now);
}

// A response that comes early has records or an error.
void FetchWait::note_response(MonotonicTime now, std::optional<Duration> held) {
  const MutexLock lock(mutex_);
  const bool was_long = held && long_since_ && now - *held >= *long_since_;
  if (!held || *held < (was_long ? longest_ : kShort) - (kShort / 4)) {
    shorten(now);
  } else if (!long_since_ && now - active_at_ >= kQuietTime) {
    long_since_ = now;
    apply_(longest_);
  }
}

// One that follows no early response is the periodic refresh.
void FetchWait::note_metadata_request(MonotonicTime now) {
  const MutexLock lock(mutex_);
  if (!long_since_) {
    delayed_until_ = held_until_;
  }
  shorten(now);
}

Duration FetchWait::long_wait() const {
  const MutexLock lock(mutex_);
  return long_since_ ? longest_ : Duration::zero();
}

bool FetchWait::is_held(MonotonicTime now) const {
  const MutexLock lock(mutex_);
  return long_since_ || now < held_until_;
}

bool FetchWait::delays_leader(MonotonicTime now) const {
  const MutexLock lock(mutex_);
  return now < delayed_until_;
}

}  // namespace weir::log::kafka
