#pragma once

#include "apps/weir/commands.h"

#include <string>

namespace weir::cli {

// `weir log recover --accept-loss`.
int log_recover_accepting_loss(const CommonOptions& common, const std::string& directory);

}  // namespace weir::cli
