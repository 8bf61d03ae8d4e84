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

// The forms are those of UnicodeData.txt and of the examples in Unicode Standard Annex 15.
TEST(UnicodeWords, GivesOneWordForAllCanonicalForms) {
  const auto expect_one_word = [](std::string_view text, std::size_t count, const char* word) {
    EXPECT_EQ(unicode_words(text), std::vector<std::string>(count, word)) << text;
  };
  expect_one_word("caf\u00e9 cafe\u0301 CAF\u00c9 CAFE\u0301", 4, "caf\u00e9");
  expect_one_word("\u212b \u00c5 A\u030a", 3, "\u00e5");
  expect_one_word("\u1e69 s\u0323\u0307 S\u0307\u0323", 3, "\u1e69");
  expect_one_word("\ud55c \u1112\u1161\u11ab", 2, "\ud55c");
  expect_one_word("\uac00\u11a7 \u1100\u1161\u11a7", 2, "\uac00\u11a7");
  expect_one_word("\u01f0 J\u030c", 2, "\u01f0");
  expect_one_word("\u0130z I\u0307z iz", 3, "iz");
  expect_one_word("\u0958 \u0915\u093c", 2, "\u0915\u093c");
  expect_one_word("STRA\u1e9eE stra\u00dfe", 2, "stra\u00dfe");
}

TEST(UnicodeWords, SeparatesAtSymbolsAndKeepsInvalidBytes) {
  const std::vector<std::string> expected{"a", "b", "\u00e9\xff\u00e9", "x\xc3"};
  EXPECT_EQ(unicode_words("a\u24d2b \u0301E\u0301\xff\u00c9=\u0338X\xc3"), expected);
}

}  // namespace
}  // namespace weir
