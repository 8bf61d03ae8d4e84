#pragma once

#include "apps/lib/report/application_catalog.h"
#include "apps/lib/report/application_status.h"
#include "apps/lib/report/cached_reading.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <string>

namespace weir::report {

// Keeps the catalog for five seconds and each application's status for half a second, or longer if
// reading them is slow, so that the cost does not grow with the number of open pages. Requests share
// the values that it returns.
//
// Threading: thread-safe. Values are read in the background, and no application ever takes these
//            locks. The destructor waits for the readings.
// Bounds:    one status for each application in the catalog.
class ApplicationCache {
 public:
  explicit ApplicationCache(ApplicationSources sources) : sources_(std::move(sources)) {}

  const ApplicationSources& sources() const { return sources_; }
  // If the reading takes longer than `wait_max`, the result is an earlier catalog or an empty one.
  // Its errors then say so, unless it is recent.
  std::shared_ptr<const ApplicationCatalog> catalog(Duration wait_max);
  // Errors: kNotFound; those of read_application_status().
  Result<std::shared_ptr<const ApplicationStatus>> status(const std::string& id);
  // Of an application in `known`. Errors: kTimedOut; those of read_application_status().
  Result<std::shared_ptr<const ApplicationStatus>> status(const std::string& id,
                                                          const ApplicationCatalog& known,
                                                          Duration wait_max);

 private:
  using Slot = CachedReading<ApplicationStatus>;

  std::shared_ptr<const ApplicationCatalog> catalog(Duration age_max, Duration wait_max);
  std::shared_ptr<Slot> slot_of(const std::string& id, const ApplicationCatalog& known);

  const ApplicationSources sources_;
  CachedReading<ApplicationCatalog> catalog_;
  Mutex slots_mutex_;
  std::map<std::string, std::shared_ptr<Slot>> slots_ WEIR_GUARDED_BY(slots_mutex_);
  BackgroundCalls calls_;  // last, because its calls use the others
};

}  // namespace weir::report
