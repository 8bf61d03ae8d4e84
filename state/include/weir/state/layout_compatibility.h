#pragma once

#include <string_view>

// Compares recorded type layouts (docs/formats/serde.md). Only the layouts of JSON can differ and
// still be compatible.

namespace weir::internal {

// Whether `current` is the type that `stored` describes. Where the members of either side are not
// known, as for a type that nlohmann::json converts, it is assumed to be.
bool is_same_layout(std::string_view stored, std::string_view current);

// Whether `current` reads every value of `stored` with its meaning intact.
bool is_readable_layout(std::string_view stored, std::string_view current);

}  // namespace weir::internal
