#pragma once

#include "apps/lib/report/cached_reading.h"
#include "apps/lib/report/log_access.h"

#include <weir/log/internal/log_survey.h>
#include <weir/operators/internal/output_types.h>

#include <memory>
#include <string>

namespace weir::report {

// The types that applications have recorded for `topic`. They are empty if there are none.
// Errors: those of reading __weir_plans, which need not exist.
Result<internal::OutputType> recorded_output_type(const LogAccess& access,
                                                  const std::string& topic);

// The same, from a reading that is kept for five seconds. After an error, the types are empty.
// Threading: thread-safe. The destructor waits for a reading.
class OutputTypeCache {
 public:
  // The backend outlives it.
  explicit OutputTypeCache(const LogAccess& access);

  internal::OutputType type_of(const std::string& topic);

 private:
  Backend& log_;
  const std::unique_ptr<log::LogSurvey> survey_;  // null if the log is in this process
  CachedReading<internal::OutputTypes> types_;
  BackgroundCalls calls_;  // last, because its calls use the others
};

}  // namespace weir::report
