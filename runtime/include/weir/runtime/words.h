#pragma once

#include <string>
#include <string_view>
#include <vector>

/// @file
/// Splits text into words.

namespace weir {

/// Returns the words of a line of UTF-8 in lower case, in order. `Stream::flat_map_values()` takes
/// this function as it is.
///
/// A word consists of letters and digits in any script, underscores, and the combining marks and
/// joiners that follow them. Spaces, punctuation, symbols and control characters separate words, and
/// bytes that are not valid UTF-8 count as letters. The words are in Normalization Form C, so the
/// composed and decomposed forms of a letter give the same word. Scripts without spaces are not
/// segmented. The result does not depend on the locale or the C library.
std::vector<std::string> unicode_words(std::string_view line);

/// Returns the parts of `text` between ASCII white space, in order. They are views of `text`, and
/// none is empty. `Stream::flat_map_values()` takes this function as it is.
std::vector<std::string_view> words_of(std::string_view text);

}  // namespace weir
