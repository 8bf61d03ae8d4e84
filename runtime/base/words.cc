#include <weir/runtime/words.h>

namespace weir {

std::vector<std::string_view> words_of(std::string_view text) {
  constexpr std::size_t kUsualWordsMax = 32;
  const auto is_space = [](char c) { return c == ' ' || (c >= '\t' && c <= '\r'); };
  std::vector<std::string_view> words;
  words.reserve(kUsualWordsMax);
  for (std::size_t begin = 0, end = 0; begin < text.size(); begin = ++end) {
    while (end < text.size() && !is_space(text[end])) {
      ++end;
    }
    if (end > begin) {
      words.emplace_back(text.data() + begin, end - begin);
    }
  }
  return words;
}

}  // namespace weir
