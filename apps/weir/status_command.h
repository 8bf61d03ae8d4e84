#pragma once

#include "apps/weir/command_line.h"

namespace weir::cli {

void define_status_command(CommandLine& line);

}  // namespace weir::cli
