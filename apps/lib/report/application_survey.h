#pragma once

#include "apps/lib/report/application_cache.h"
#include "apps/lib/report/finding.h"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::report {

// What the reader of a report may know about applications. By default, everything.
struct ApplicationReader {
  using Handle = std::shared_ptr<const ApplicationStatus>;

  std::function<bool(const std::string& id)> may_list = [](const std::string&) { return true; };
  // The part of a status that may be shown, or null.
  std::function<Handle(const Handle&)> visible_part = [](const Handle& status) { return status; };
  bool is_unrestricted = true;  // errors, which can name any topic, may be shown
};

struct ApplicationSurvey {
  std::vector<ApplicationReader::Handle> applications = {};  // by id
  std::vector<Finding> unread = {};  // one for each application or source that was not read
};

// Reads all applications, 32 at a time. A reading that outlasts `time_max` continues in the cache, so
// the next survey gets further.
ApplicationSurvey survey_applications(ApplicationCache& cache, const ApplicationReader& who,
                                      Duration time_max);

// Adds the findings of all applications, of those that were not read, and of a data directory whose
// holder has died. Returns the groups of the applications that are interrupted.
std::set<std::string> find_application_problems(ApplicationCache& cache,
                                                const ApplicationReader& who, Duration time_max,
                                                std::vector<Finding>& findings);

}  // namespace weir::report
