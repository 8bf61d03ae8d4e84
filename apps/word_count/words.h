#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace weir::word_count {

// Returns the line with every byte that is not part of a word replaced by 0.
std::string word_mask(std::string_view line);

// The words of a UTF-8 line, with ASCII letters in lower case. Spaces, punctuation except '_',
// symbols and control characters separate words. Bytes that are not valid UTF-8 count as letters.
std::vector<std::string> words(std::string_view line);

// The same, with the letters of every script in lower case, one character for one.
std::vector<std::string> folded_words(std::string_view line);

}  // namespace weir::word_count
