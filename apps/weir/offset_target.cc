#include "apps/weir/offset_target.h"

#include "apps/lib/input/iso_time.h"

#include <fmt/format.h>

namespace weir::cli {

using report::OffsetTarget;

Result<std::optional<OffsetTarget>> parse_offset_target(const OffsetTargetOptions& options) {
  OffsetTarget target;
  int given = 0;
  if (options.to_earliest) {
    ++given;
  }
  if (options.to_latest) {
    ++given;
    target.kind = OffsetTarget::Kind::kLatest;
  }
  if (options.to_offset) {
    ++given;
    target.kind = OffsetTarget::Kind::kOffset;
    target.offset = Offset(*options.to_offset);
    if (*options.to_offset < 0) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("--to-offset {} is negative; offsets count from 0", *options.to_offset));
    }
  }
  if (options.to_time) {
    ++given;
    target.kind = OffsetTarget::Kind::kTime;
    WEIR_TRY_ASSIGN(target.time, parse_time(*options.to_time));
  }
  if (given > 1) {
    return Error(Errc::kInvalidArgument,
                 "more than one target was given; choose one of --to-earliest, --to-latest, "
                 "--to-offset and --to-time");
  }
  return given == 0 ? std::optional<OffsetTarget>() : std::optional(target);
}

}  // namespace weir::cli
