#pragma once

#include "apps/lib/report/application_catalog.h"
#include "apps/lib/report/application_status.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// Finds the instances of an application and asks them. If none answers, it reads what the
// application has recorded. An instance that fails is noted in the result.
// Bounds: at most 32 addresses are asked, all at the same time.
// Errors: those of the log and of the recorded plan, if no instance answers.
Result<ApplicationStatus> read_application_status(const ApplicationSources& sources,
                                                  const std::string& id,
                                                  const ApplicationCatalog::Entry& entry);

// The session groups of an application: from its live instances, else from their status files and
// the log. With `session`, live instances list all the unfinished records of that session.
std::vector<SessionGroup> read_session_groups(const ApplicationSources& sources,
                                              const ApplicationStatus& status,
                                              const std::optional<std::string>& session);

}  // namespace weir::report
