#pragma once

#include <weir/runtime/clock.h>

#include <atomic>

namespace weir {

// The time until which a group member can be sure that no other member has its partitions
// (docs/adr/0018-ownership-lease.md). A new lease is not held.
//
// It ends when either clock passes its term: the monotonic clock stands still while a machine is
// suspended, and the wall clock can be set back.
//
// Threading: thread-safe and lock-free. One thread at a time grants and revokes.
class Lease {
 public:
  struct Moment {
    MonotonicTime monotonic{};
    Timestamp wall = 0;
  };

  // `clock` outlives it.
  explicit Lease(const Clock& clock) : clock_(clock) {}

  Moment now() const { return {clock_.monotonic(), clock_.now()}; }
  // Replaces the term. `asked_at` must precede the request that proved the membership, so that a
  // pause before this call shortens the lease. Duration::max() never ends.
  void grant(Moment asked_at, Duration term);
  void revoke();

  // Zero if it is not held.
  Duration remaining() const;
  bool is_held() const { return remaining() > Duration::zero(); }

 private:
  const Clock& clock_;
  std::atomic<MonotonicTime> monotonic_end_{MonotonicTime::min()};
  std::atomic<Timestamp> wall_end_{0};
};

}  // namespace weir
