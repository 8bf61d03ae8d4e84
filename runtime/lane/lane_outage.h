#pragma once

#include <weir/runtime/clock.h>

#include <bit>
#include <cstdint>
#include <optional>

namespace weir::internal {

// Tells an outage from bad records: in an outage, nearly all attempts of many sessions fail. Those
// of the group's other members count too, so the result does not depend on the number of members.
//
// Short runs of failures are common among healthy sessions, so an outage begins only when the
// condition has held for kConfirmation, or when a record would otherwise be exhausted.
//
// Threading: not thread-safe.
class OutageDetector {
 public:
  static constexpr std::uint32_t kSessionsMin = 10;
  static constexpr Duration kConfirmation = std::chrono::seconds(10);

  struct FailedAttempt {
    std::uint32_t sessions = 0;  // whose current record has failed, including this one
    bool is_first = false;       // of its session since the last success of any session
    bool would_exhaust = false;
  };

  void note_success() {
    recent_ <<= 1U;
    ++successes_;
    sessions_in_a_row_ = 0;
    if (suspected_since_.has_value() && std::popcount(recent_) < kFailuresToStay) [[unlikely]] {
      end();
    }
  }
  void note_failure(const FailedAttempt& attempt, MonotonicTime now) {
    sessions_in_a_row_ += attempt.is_first ? 1U : 0U;
    // Slow failures, such as timeouts, would fill the history too late. One failure between
    // successes says nothing, whatever happens elsewhere.
    const bool is_run = sessions_in_a_row_ + (attempt.is_first ? 0 : elsewhere_) >= kSessionsMin;
    recent_ = is_run ? UINT32_MAX : (recent_ << 1U) | 1U;
    if (!are_many(attempt.sessions)) {
      end();
    } else if (suspected_since_.has_value() || std::popcount(recent_) >= kFailuresToBegin) {
      suspected_since_ = suspected_since_.value_or(now);
      is_outage_ = is_outage_ || attempt.would_exhaust || now - *suspected_since_ >= kConfirmation;
    }
  }
  // Sessions of other members whose last failures were unrelieved.
  void set_failing_elsewhere(std::uint32_t sessions) { elsewhere_ = sessions; }
  bool are_many(std::uint32_t failing_here) const {
    return failing_here > 0 && failing_here + elsewhere_ >= kSessionsMin;
  }
  // Whether nothing has succeeded since the session's previous failure, or nearly all attempts fail.
  bool is_unrelieved(const FailedAttempt& attempt) const {
    return !attempt.is_first || std::popcount(recent_) >= kFailuresToBegin;
  }
  // The failing sessions are no longer many.
  void end() {
    suspected_since_.reset();
    is_outage_ = false;
  }

  bool is_outage() const { return is_outage_; }
  std::uint64_t successes() const { return successes_; }

 private:
  // Of the last 32 attempts.
  static constexpr int kFailuresToBegin = 29;
  static constexpr int kFailuresToStay = 24;

  std::uint32_t recent_ = 0;  // a bit for each attempt, set if it failed
  std::uint32_t sessions_in_a_row_ = 0;
  std::uint32_t elsewhere_ = 0;
  std::uint64_t successes_ = 0;
  std::optional<MonotonicTime> suspected_since_;
  bool is_outage_ = false;
};

}  // namespace weir::internal
