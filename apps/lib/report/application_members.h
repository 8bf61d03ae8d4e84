#pragma once

#include "apps/lib/report/application_status.h"

#include <weir/runtime/backend.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::report {

// Where the status pages of a group member may be requested. Anyone who can join the group chooses
// `server`, the member's application.server, so only its port is used. The host is `member_host`, the
// one from which the member reaches the log. nullopt if `server` is malformed or has another numeric
// address. No name is resolved.
std::optional<std::string> member_address(std::string_view server, std::string_view member_host);

// The instances that are members of these groups of an application. An address that an instance
// has recorded in `runs` is treated like its application.server. Errors: the log's.
Result<std::vector<ApplicationInstance>> group_instances(Admin& admin,
                                                         const std::string& application_id,
                                                         const std::vector<std::string>& groups,
                                                         const internal::ApplicationRuns& runs);

}  // namespace weir::report
