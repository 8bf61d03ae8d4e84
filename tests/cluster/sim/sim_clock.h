#pragma once

#include "tests/cluster/sim/simulation.h"

namespace weir::log::sim {

inline constexpr Timestamp kStartTime = 1'700'000'000'000;

// One machine's view of virtual time. It drifts by up to 500 ppm, and its wall time can jump.
class SimClock final : public Clock {
 public:
  explicit SimClock(Simulation& simulation)
      : simulation_(simulation),
        rate_(kMillion + simulation.rng().between(-500, 500)),
        origin_(simulation.between(ms(0), ms(1'000'000))) {}

  Timestamp now() const override { return kStartTime + (elapsed() + wall_error_) / ms(1); }
  MonotonicTime monotonic() const override { return origin_ + elapsed(); }

  void set_wall_error(Duration error) { wall_error_ = error; }
  // The virtual time after which this clock has advanced by at least `delay`.
  Duration to_virtual(Duration delay) const {
    return delay + Duration((delay.count() / kMillion + 1) * (kMillion - rate_ + 1)) + us(1);
  }

 private:
  static constexpr std::int64_t kMillion = 1'000'000;
  Duration elapsed() const { return Duration(simulation_.now().count() * rate_ / kMillion); }

  const Simulation& simulation_;
  const std::int64_t rate_;
  const Duration origin_;
  Duration wall_error_{0};
};

}  // namespace weir::log::sim
