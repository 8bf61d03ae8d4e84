#include <weir/runtime/internal/text.h>

#include <gtest/gtest.h>

#include <utility>

namespace weir::text_test {
namespace {

using internal::Base64Form;
using internal::from_base64;
using internal::to_base64;

// RFC 4648, section 10.
TEST(Base64, MatchesTheVectorsOfTheStandard) {
  const std::pair<std::string, std::string> vectors[] = {{"", ""},
                                                         {"f", "Zg=="},
                                                         {"fo", "Zm8="},
                                                         {"foo", "Zm9v"},
                                                         {"foob", "Zm9vYg=="},
                                                         {"fooba", "Zm9vYmE="},
                                                         {"foobar", "Zm9vYmFy"}};
  for (const auto& [bytes, text] : vectors) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
}

TEST(Base64, AcceptsOnlyTheCanonicalStandardForm) {
  for (const char* text :
       {"Zg", "Zg=", "Zh==", "Zm9=", "A===", "====", "Zg==Zg==", "Zm 8", "-_8="}) {
    EXPECT_FALSE(from_base64(text).has_value()) << text;
  }
}

TEST(Base64, UrlSafeFormHasOtherDigitsAndNoPadding) {
  EXPECT_EQ(to_base64("\xfb\xff"), "+/8=");
  EXPECT_EQ(to_base64("\xfb\xff", Base64Form::kUrlSafe), "-_8");
  EXPECT_EQ(from_base64("-_9", Base64Form::kUrlSafe), "\xfb\xff");
  for (const char* text : {"+/8", "-_8=", "A"}) {
    EXPECT_FALSE(from_base64(text, Base64Form::kUrlSafe).has_value()) << text;
  }
}

TEST(PercentDecoded, KeepsWhatIsNotAnEscape) {
  EXPECT_EQ(internal::percent_decoded("a%2Fb+%2f"), "a/b+/");
  EXPECT_EQ(internal::percent_decoded("%zz%4g%4"), "%zz%4g%4");
}

TEST(Trimmed, RemovesOnlyTheGivenCharactersAtTheEnds) {
  EXPECT_EQ(internal::trimmed(" \ta b\r ", " \t"), "a b\r");
  EXPECT_EQ(internal::trimmed("  ", " "), "");
  EXPECT_EQ(internal::trimmed("", " "), "");
}

TEST(LetterCase, ChangesOnlyAsciiLetters) {
  EXPECT_EQ(internal::lower_case("@AZ[`az{ \xc3\x84"), "@az[`az{ \xc3\x84");
  EXPECT_EQ(internal::upper_case("@AZ[`az{ \xc3\xa4"), "@AZ[`AZ{ \xc3\xa4");
}

TEST(ParseInteger, TakesOnlyAWholeTextInRange) {
  EXPECT_EQ(internal::parse_integer<std::int8_t>("-128"), -128);
  EXPECT_EQ(internal::parse_integer<int>("fF", 16), 255);
  for (const char* text : {"", "-", "128", "+1", " 1", "1 ", "1.0", "0x1"}) {
    EXPECT_FALSE(internal::parse_integer<std::int8_t>(text).has_value()) << text;
  }
  EXPECT_FALSE(internal::parse_integer<unsigned>("-1").has_value());
}

// RFC 4648, section 10.
TEST(ParseHex, TakesOnlyPairsOfDigits) {
  EXPECT_EQ(internal::parse_hex("666F6f626172"), "foobar");
  EXPECT_EQ(internal::parse_hex(""), "");
  for (const char* text : {"6", "666", "6g", "-1", " 6", "0x66"}) {
    EXPECT_FALSE(internal::parse_hex(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace weir::text_test
