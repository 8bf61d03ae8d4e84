#pragma once

#include "apps/lib/report/application_catalog.h"
#include "apps/lib/report/application_status.h"

#include <vector>

namespace weir::report {

// Decides whether an application that has been asked has failed, has died or does not respond. It
// sets `failure`, `lost`, `waiting`, the instances' `silence`, and a `state` that agrees with them.
// `members` are those of its groups; for a pipeline they are also in `status.instances`.
// Errors: those of the log, if no instance has answered.
Status assess_application(const ApplicationSources& sources, const ApplicationCatalog::Entry& entry,
                          std::vector<ApplicationInstance> members, ApplicationStatus& status);

}  // namespace weir::report
