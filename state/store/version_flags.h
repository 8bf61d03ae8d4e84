#pragma once

#include <weir/runtime/bytes.h>

namespace weir::state {

// Flags in the first byte of a row's value in a versioned store (docs/internals/formats/store.md).
inline constexpr unsigned kPresentVersion = 1;
inline constexpr unsigned kLinkedVersion = 2;
inline constexpr unsigned kRetractedVersion = 4;
inline unsigned version_flags(ByteView stored) {
  return stored.empty() ? 0U : static_cast<unsigned char>(stored.front());
}
inline bool has_version_flag(ByteView stored, unsigned flag) {
  return (version_flags(stored) & flag) != 0;
}

}  // namespace weir::state
