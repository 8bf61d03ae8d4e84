#pragma once

#include <weir/state/serde_text.h>

namespace weir::cli {

using state::value_bytes;
using state::value_json;
using state::value_text;

}  // namespace weir::cli
