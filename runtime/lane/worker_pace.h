#pragma once

#include <weir/runtime/clock.h>

#include <chrono>
#include <cstdint>

namespace weir::internal {

// Times one worker's attempts. It ends a round after a millisecond, and detects handlers so fast
// that sharing them between threads, or reading the clock for each, would cost more than they do.
class WorkerPace {
 public:
  static constexpr Duration kRoundMax = std::chrono::milliseconds(1);

  void begin_round(MonotonicTime now) {
    round_start_ = measured_at_ = now;
    round_attempts_ = 0;
  }
  void count_attempt() {
    ++round_attempts_;
    ++sample_attempts_;
  }
  bool needs_time() const { return !is_fast_ || round_attempts_ % kFastAttemptsPerReading == 0; }
  // Returns the time since the previous measurement.
  Duration measure(MonotonicTime now) {
    const Duration elapsed = now - measured_at_;
    measured_at_ = now;
    sample_time_ += elapsed;
    if (sample_time_ > kSampleAttempts * kFastAttempt) {
      mark_slow();
    } else if (sample_attempts_ >= kSampleAttempts) {
      is_fast_ = true;
      begin_sample();
    }
    return elapsed;
  }
  void mark_slow() {
    is_fast_ = false;
    begin_sample();
  }

  bool is_fast() const { return is_fast_; }
  bool is_round_over() const {
    return round_attempts_ >= kRoundAttemptsMax ||
           (round_attempts_ > 0 && measured_at_ - round_start_ >= kRoundMax);
  }

 private:
  static constexpr Duration kFastAttempt = std::chrono::microseconds(2);
  static constexpr std::uint32_t kSampleAttempts = 256;
  static constexpr std::uint32_t kFastAttemptsPerReading = 16;
  static constexpr std::uint32_t kRoundAttemptsMax = 4'096;

  void begin_sample() {
    sample_attempts_ = 0;
    sample_time_ = {};
  }

  MonotonicTime round_start_{};
  MonotonicTime measured_at_{};
  Duration sample_time_{};
  std::uint32_t round_attempts_ = 0;
  std::uint32_t sample_attempts_ = 0;
  bool is_fast_ = false;
};

}  // namespace weir::internal
