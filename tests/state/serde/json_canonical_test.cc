// JSON that is shown as it is stored must be what nlohmann::json would have printed.
#include "state/serde/json_canonical.h"

#include <weir/state/serde_text.h>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <random>
#include <string>

namespace json_canonical_test {
namespace {

using weir::internal::is_canonical_json;

TEST(CanonicalJson, AcceptsWhatTheWriterWrites) {
  for (const char* json :
       {R"({"a":[1,-2,0,0.5,-0.0,1e+100,898.3],"b":{},"c":[],"é":"x\n\"é\\"})", "null", "true",
        "false", R"("")", "-9223372036854775808", "1700000000123456789"}) {
    EXPECT_EQ(nlohmann::json::parse(json).dump(), json);
    EXPECT_TRUE(is_canonical_json(json)) << json;
  }
}

TEST(CanonicalJson, OtherSpellingsArePrintedAgain) {
  for (const char* json : {R"({"b":1,"a":2})", R"({"a":1,"a":2})", R"({"é":1,"z":2})", "[1, 2]",
                           R"("\u0041")", R"("\/")", "-0", "1.50", "1e2", "1E+100", "2.0e0",
                           "123456789012345678901234567890", "1 "}) {
    const std::string expected = nlohmann::json::parse(json).dump();
    EXPECT_NE(expected, json);
    EXPECT_EQ(weir::state::value_json("json", json), expected);
  }
}

TEST(CanonicalJson, AcceptsNoChangedDocumentThatWouldBePrintedOtherwise) {
  const std::string original =
      R"({"a":[10,-2.5,1e+100,true,null],"ab":{"":"é\t","x":0.001},"b":1700000000123456789})";
  const std::string alphabet = "\"\\{}[],:.-+eE019abu \n\x7f\xc3\xff";
  std::mt19937 random(94);  // NOLINT(cert-msc32-c,cert-msc51-cpp): seeded on purpose
  int accepted = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string json = original;
    for (auto edits = 1 + (random() % 2); edits > 0; --edits) {
      const std::size_t at = random() % json.size();
      const std::size_t removed = random() % 3;
      const std::size_t added = random() % 2;
      json.replace(at, removed, added, alphabet[random() % alphabet.size()]);
    }
    if (is_canonical_json(json)) {
      ++accepted;
      ASSERT_TRUE(nlohmann::json::accept(json)) << json;
      ASSERT_EQ(nlohmann::json::parse(json).dump(), json);
    }
  }
  EXPECT_GT(accepted, 1'000);
  EXPECT_FALSE(is_canonical_json(""));
  EXPECT_FALSE(is_canonical_json(std::string(100'000, '[')));
}

}  // namespace
}  // namespace json_canonical_test
