#include <weir/runtime/json_text.h>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <string>

namespace weir::json_text_test {
namespace {

// What another parser reads is what was written.
TEST(JsonText, AStringIsReadBackByAnotherParser) {
  std::string all;
  for (int c = 0; c < 128; ++c) {
    all += static_cast<char>(c);
  }
  for (const std::string& text :
       {std::string("Paris"), all, std::string("Grüße, 東京 \U0001F600")}) {
    EXPECT_EQ(nlohmann::json::parse(json_string(text)).get<std::string>(), text);
    EXPECT_EQ(nlohmann::json::parse(json_bytes(ByteView(text))).get<std::string>(), text);
  }
}

TEST(JsonText, WhatIsNoUtf8IsReplacedOrShownInHex) {
  const std::string bytes = "a\xff\xc0\xafz";
  EXPECT_EQ(json_string(bytes), "\"a\uFFFD\uFFFD\uFFFDz\"");
  EXPECT_EQ(json_bytes(ByteView(bytes)), R"({"hex":"61ffc0af7a"})");
  EXPECT_EQ(json_bytes(NullableBytes()), "null");
  EXPECT_FALSE(is_utf8("\xed\xa0\x80"));  // half a surrogate pair
}

}  // namespace
}  // namespace weir::json_text_test
