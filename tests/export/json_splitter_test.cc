#include "apps/lib/input/json/json_splitter.h"

#include "apps/lib/export/core/cell_text.h"
#include "tests/support/size_of_run.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace weir::exporting::json_splitter_test {
namespace {

TEST(JsonSplitter, KeepsTheDigitsOfNumbersAndDecodesStrings) {
  TextArena arena;
  std::vector<ExportMember> members;
  const Result<ExportValue> whole = JsonSplitter(arena).split(
      R"( {"a":123456789012345678901234567890.10, "b\n" : "\u00e9\u20ac\ud83d\ude00\\", "c":[{}]} )",
      members);
  ASSERT_TRUE(whole.ok());
  ASSERT_EQ(members.size(), 3U);
  EXPECT_EQ(members[0].value.text, "123456789012345678901234567890.10");
  EXPECT_EQ(members[1].name, "b\n");
  EXPECT_EQ(members[1].value.text, "\u00e9\u20ac\U0001F600\\");
  EXPECT_EQ(members[2].value.json, "[{}]");
}

TEST(JsonSplitter, RefusesDeepNestingAndHalfASurrogatePair) {
  TextArena arena;
  std::vector<ExportMember> members;
  EXPECT_FALSE(JsonSplitter(arena).split(std::string(1'000'000, '['), members).ok());
  EXPECT_FALSE(JsonSplitter(arena).split(R"({"a":"\ud83d"})", members).ok());
}

TEST(JsonSplitter, AgreesWithNlohmannOnDamagedDocuments) {
  const std::string original =
      "{\"a\": -1.5e+1,\"b\":[true,false,null,{\"c\":0}],\"d\":\"x\\n\\u00e9\xC3\xA9\",\"e\":{}}";
  const std::string_view alphabet = "{}[]\",:\\ \n-+.01eutn\xC3\x01";
  const std::uint64_t seed = testing::seed_of_run();
  Rng rng(seed);
  int valid = 0;
  for (int round = testing::rounds(5000, 500'000); round > 0; --round) {
    std::string text = original;
    for (std::uint64_t edits = 1 + rng.below(2); edits > 0; --edits) {
      const std::size_t at = rng.below(text.size());
      const std::size_t removed = rng.below(2);
      const std::size_t added = rng.below(2);
      text.replace(at, removed, added, alphabet[rng.below(alphabet.size())]);
    }
    TextArena arena;
    std::vector<ExportMember> members;
    const bool is_valid = JsonSplitter(arena).split(text, members).ok();
    const nlohmann::json expected = nlohmann::json::parse(text, nullptr, false);
    ASSERT_EQ(is_valid, !expected.is_discarded()) << text << ", seed " << seed;
    if (is_valid) {
      ++valid;
      nlohmann::json found = nlohmann::json::object();
      for (const ExportMember& member : members) {
        found[std::string(member.name)] = member.value.kind == ExportValue::Kind::kString
                                              ? nlohmann::json(std::string(member.value.text))
                                              : nlohmann::json::parse(member.value.json);
      }
      ASSERT_EQ(found, expected) << text << ", seed " << seed;
    }
  }
  EXPECT_GT(valid, 100);
}

// The expected values are from GNU date.
TEST(CellText, WritesTimesInIso8601) {
  const auto text = [](Timestamp time) {
    std::string out;
    append_iso_time(time, out);
    return out;
  };
  EXPECT_EQ(text(0), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(text(1'709'251'199'007), "2024-02-29T23:59:59.007Z");
  EXPECT_EQ(text(253'402'300'800'000), "10000-01-01T00:00:00.000Z");
}

}  // namespace
}  // namespace weir::exporting::json_splitter_test
