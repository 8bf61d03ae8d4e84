#pragma once

#include <weir/runtime/bytes.h>

namespace weir::internal {

// Whether the bytes are valid JSON that nlohmann::json would parse and print unchanged, as are those
// that Weir writes. It answers false for rare forms, such as a name with an escape, or 32 levels.
bool is_canonical_json(ByteView bytes);

}  // namespace weir::internal
