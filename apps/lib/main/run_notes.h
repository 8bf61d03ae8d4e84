#pragma once

#include <weir/operators/internal/run_observer.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::main_program {

// The grace periods that would have kept the late records of one operator. They are rounded up to
// what one would write in a program.
struct GraceAdvice {
  std::string store;
  std::uint64_t records = 0;
  std::int64_t most_ms = 0;  // for 99% of them
  std::int64_t all_ms = 0;
};
// "a grace period of 5 min would have kept 99% of the 200 late records of 'sums', and 2 h all".
std::string grace_advice_text(const GraceAdvice& advice);

// Keeps what the application of a run reports.
//
// Bounds:    a few thousand rounded periods for each store, and the last kBlamedMax errors.
// Threading: thread-safe.
class RunNotes final : public internal::RunObserver {
 public:
  void dropped(std::string_view reason) override;
  void needed_grace(std::string_view store, std::int64_t grace_ms) override;
  void blamed(const RecordPlace& record, const Error& error) override;

  // By reason.
  std::map<std::string, std::uint64_t> drops() const;
  std::vector<GraceAdvice> grace_advice() const;
  // The record whose error has become this one, which has ended the run.
  std::optional<RecordPlace> record_of(const Error& failure) const;

 private:
  static constexpr std::size_t kBlamedMax = 1024;

  mutable Mutex mutex_;
  std::map<std::string, std::uint64_t> drops_ WEIR_GUARDED_BY(mutex_);
  // The late records by store and period.
  std::map<std::string, std::map<std::int64_t, std::uint64_t>> late_ WEIR_GUARDED_BY(mutex_);
  std::deque<std::pair<RecordPlace, std::string>> blamed_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::main_program
