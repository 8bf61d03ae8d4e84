#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/report/group_offsets.h"

namespace weir::cli {

// As text: GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG METADATA.
void print_group_lags(Output& out, const std::string& group,
                      const std::vector<report::GroupLag>& lags);

}  // namespace weir::cli
