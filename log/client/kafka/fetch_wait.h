#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <optional>
#include <utility>

namespace weir::log::kafka {

// Decides for how long a broker may hold the fetches of one client.
//
// A held fetch returns as soon as one of its partitions has a record. But it delays everything else
// on its connection: another partition, a seek, a new leader, and the report of a partition's end. So
// the wait is long only while nothing happens, and a client that is held up has to be replaced.
//
// Threading: thread-safe. `apply` runs under the lock, so that its calls keep their order.
class FetchWait {
 public:
  static constexpr Duration kShort = std::chrono::milliseconds(100);
  static constexpr Duration kLong = std::chrono::seconds(5);
  // librdkafka asks for metadata every second while a partition has no leader.
  static constexpr Duration kQuietTime = std::chrono::seconds(3);

  // `apply` sets the wait of the following fetches, which is kShort at first.
  FetchWait(MonotonicTime now, Duration longest, std::function<void(Duration)> apply)
      : longest_(longest), apply_(std::move(apply)), active_at_(now) {}

  // Records have arrived, or a partition has started.
  void note_activity(MonotonicTime now);
  // `held` is the time since the request was sent, or nullopt if it has failed.
  void note_response(MonotonicTime now, std::optional<Duration> held);
  void note_metadata_request(MonotonicTime now);

  // The wait of a fetch that is sent now if it is long, and otherwise zero.
  Duration long_wait() const;
  // Whether a long fetch may be in flight.
  bool is_held(MonotonicTime now) const;
  // Whether a long fetch may delay the search for a leader, or the first fetch from it.
  bool delays_leader(MonotonicTime now) const;

 private:
  void shorten(MonotonicTime now) WEIR_REQUIRES(mutex_);

  const Duration longest_;
  const std::function<void(Duration)> apply_;
  mutable Mutex mutex_;
  MonotonicTime active_at_ WEIR_GUARDED_BY(mutex_);
  std::optional<MonotonicTime> long_since_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime held_until_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
  MonotonicTime delayed_until_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace weir::log::kafka
