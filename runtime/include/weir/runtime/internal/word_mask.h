#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

// Returns the line with every byte that is not part of a word replaced by 0.
std::string word_mask(std::string_view line);

// As unicode_words(), but only ASCII letters are put in lower case.
std::vector<std::string> words_in_ascii_lower_case(std::string_view line);

}  // namespace weir::internal
