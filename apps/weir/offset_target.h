#pragma once

#include "apps/lib/report/offset_moves.h"

#include <cstdint>
#include <optional>
#include <string>

namespace weir::cli {

struct OffsetTargetOptions {
  bool to_earliest = false;
  bool to_latest = false;
  std::optional<std::int64_t> to_offset;
  std::optional<std::string> to_time;
};

// nullopt when no target is given. Errors: kInvalidArgument (several, or a bad one).
Result<std::optional<report::OffsetTarget>> parse_offset_target(const OffsetTargetOptions& options);

}  // namespace weir::cli
