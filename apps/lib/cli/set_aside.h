#pragma once

#include <weir/operators/internal/run_observer.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Counts the records that a run with --until-end or --finish sets aside although no setting has
// asked for that.
//
// Threading: thread-safe.
class SetAsideRecords final : public internal::RunObserver {
 public:
  void dropped(std::string_view reason) override;
  void needed_grace(std::string_view /*store*/, std::int64_t /*grace_ms*/) override {}
  void blamed(const RecordPlace& /*record*/, const Error& /*error*/) override {}

  // Prints a line for each reason. Returns whether there is one that is not `allowed`.
  bool report(const std::string& program, const std::vector<std::string>& allowed) const;

 private:
  mutable Mutex mutex_;
  std::map<std::string, std::uint64_t> counts_ WEIR_GUARDED_BY(mutex_);
};

// What to do about the records that were set aside for this reason; empty if the program or its
// settings have asked for that.
std::string_view remedy_for_set_aside(std::string_view reason);

}  // namespace weir::cli
