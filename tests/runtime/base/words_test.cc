#include <weir/runtime/rng.h>
#include <weir/runtime/words.h>

#include <gtest/gtest.h>

#include <iterator>
#include <sstream>
#include <string>
#include <vector>

namespace weir {
namespace {

TEST(WordsOf, AgreesWithAStreamOnSeededText) {
  using std::string_view_literals::operator""sv;
  constexpr std::string_view kBytes = "ab \t\n\v\f\r\0\x08\x0e\x85\xa0"sv;
  Rng rng(55);
  for (int round = 0; round < 2000; ++round) {
    std::string text(rng.below(120), ' ');
    for (char& byte : text) {
      byte = kBytes[rng.below(kBytes.size())];
    }
    std::istringstream stream(text);
    const std::vector<std::string> expected(std::istream_iterator<std::string>(stream), {});
    const std::vector<std::string_view> words = words_of(text);
    ASSERT_EQ(std::vector<std::string>(words.begin(), words.end()), expected) << round;
  }
}

TEST(UnicodeWords, IgnoresPunctuationNoBreakSpacesAndCase) {
  const std::vector<std::string> expected{"пьер", "и", "пьер", "tür_2", "οδοσ", "οδοσ"};
  EXPECT_EQ(unicode_words("«Пьер»\u00a0и ПЬЕР,—TÜR_2… ΟΔΟΣ οδος."), expected);
}

}  // namespace
}  // namespace weir
