#pragma once

#include <string_view>
#include <vector>

/// @file
/// Splits text into words.

namespace weir {

/// Returns the parts of `text` between ASCII white space, in order. They are views of `text`, and
/// none is empty. `Stream::flat_map_values()` takes this function as it is.
std::vector<std::string_view> words_of(std::string_view text);

}  // namespace weir
