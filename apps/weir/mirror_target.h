#pragma once

#include "apps/weir/mirror_position.h"

#include <cstdint>
#include <string>

namespace weir::cli {

// Whether a target still has what a position says was copied to it.
struct TargetDoubt {
  enum class Kind : std::uint8_t {
    kNone,
    kRestored,  // together with its positions, so they are likely to agree
    kLoss,
  };
  Kind kind = Kind::kNone;
  std::string cause = {};
};

// Compares the target with what `position` has noted about it, and notes its present state there.
Result<TargetDoubt> reexamine_target(Admin& admin, const TopicDescription& target,
                                     MirrorPosition& position);

}  // namespace weir::cli
