#include <weir/state/internal/packed_row.h>
#include <weir/state/json_serde.h>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <unordered_set>

namespace packed_row_test {

struct Part {
  std::string name;
  std::vector<Part> parts;
};
WEIR_JSON(Part, name, parts)

struct Row {
  std::vector<std::string> tags;
  std::vector<bool> flags;
  std::vector<std::optional<std::int16_t>> counts;
  std::deque<double> prices;
  std::set<std::string> users;
  std::map<std::string, std::vector<std::int64_t>> lists;
  std::map<std::int32_t, bool> numbered;
  Part tree;
};
WEIR_JSON(Row, tags, flags, counts, prices, users, lists, numbered, tree)

struct Note {
  std::int64_t id = 0;
  std::optional<std::string> text;
};
WEIR_JSON(Note, id, text)

struct HashedSet {
  std::vector<std::unordered_set<std::string>> all;
};
WEIR_JSON(HashedSet, all)
struct HashedMap {
  std::optional<std::unordered_map<std::string, bool>> all;
};
WEIR_JSON(HashedMap, all)

namespace {

using nlohmann::json;

json row_of_size(std::size_t size) {
  const std::string text(size, 'x');
  const json leaf{{"name", text}, {"parts", json::array()}};
  json row{{"tags", std::vector(size, text)},
           {"flags", std::vector(size, size % 2 == 0)},
           {"counts", {size, nullptr, -1}},
           {"prices", std::vector(size, 0.25)},
           {"users", json::array({"a", "b" + text})},
           {"lists", {{text, std::vector(size, -7)}}},
           {"numbered", json::array()},
           {"tree", {{"name", "root"}, {"parts", std::vector(size % 5, leaf)}}}};
  for (std::size_t i = 0; i < size % 4; ++i) {
    row["numbered"].push_back({i, i == 1});
  }
  return row;
}

TEST(PackedRow, OverwritesTheContainersOfAReusedRow) {
  const weir::internal::JsonShape& shape = weir::Serde<Row>::json_shape();
  ASSERT_TRUE(weir::internal::can_pack(shape));
  Row reused;
  for (const std::size_t size : {3U, 0U, 16U, 17U, 254U, 255U, 256U, 1U, 700U, 7U, 8U, 8U, 4U}) {
    const std::string text = row_of_size(size).dump();
    Row row = weir::Serde<Row>::read(text).value();
    std::string packed = "before";
    weir::internal::pack_row(shape, &row, packed);
    weir::internal::unpack_row(weir::ByteView(packed).substr(6), shape, &reused);
    std::string written;
    weir::Serde<Row>::write(reused, written);
    EXPECT_EQ(written, text) << size;
  }
}

TEST(PackedRow, LeavesOutTypesWithHashedContainers) {
  EXPECT_FALSE(weir::internal::can_pack(weir::Serde<HashedSet>::json_shape()));
  EXPECT_FALSE(weir::internal::can_pack(weir::Serde<HashedMap>::json_shape()));
}

TEST(PlainJson, MayLackAnOptionalMemberUnlessAnotherNameCouldMeanIt) {
  const weir::internal::JsonShape& shape = weir::Serde<Note>::json_shape();
  weir::internal::WantedMember none;
  for (int round = 0; round < 4; ++round) {  // each teaches the reader a further label
    Note note{0, "earlier"};
    EXPECT_TRUE(weir::internal::read_plain_json(R"({"id":12345678})", shape, &note, none));
    EXPECT_EQ(note.text, std::nullopt);
    for (const char* text : {R"({"Text":"a","id":12345678})", R"({"id":1,"Text":"abcdefgh"})",
                             R"({"text":"abcdefgh"})"}) {
      EXPECT_FALSE(weir::internal::read_plain_json(text, shape, &note, none)) << text;
    }
  }
}

TEST(WantedMember, IsTheFirstOfTheOuterObjectWithExactlyItsName) {
  const std::pair<std::string, std::string> cases[] = {
      {R"({"id":"a\n","name":"n","parts":[]})", R"("a\n")"},
      {R"({"name":"n", "id" : [1, 2] ,"id":3,"parts":[]})", "[1, 2]"},
      {R"({"parts":[{"id":1,"name":"","parts":[]}],"name":"n","id":2})", "2"},
      {R"({"parts":[{"id":1,"name":"","parts":[]}],"name":"n","Id":2})", ""}};
  const weir::internal::JsonShape& shape = weir::Serde<Part>::json_shape();
  weir::internal::WantedMember wanted{"id"};
  Part part;
  for (int round = 0; round < 6; ++round) {  // each teaches the reader a further label
    for (const auto& [text, expected] : cases) {
      ASSERT_TRUE(weir::internal::read_plain_json(text, shape, &part, wanted));
      EXPECT_EQ(wanted.json, expected) << text;
      ASSERT_TRUE(weir::internal::read_json_row(text, shape, &part, wanted).ok());
      EXPECT_EQ(wanted.json, expected) << text;
      EXPECT_EQ(part.name, "n");
    }
  }
  EXPECT_FALSE(weir::internal::read_json_row(R"({"id":1,"name":2})", shape, &part, wanted).ok());
  EXPECT_EQ(wanted.json, "");
}

}  // namespace
}  // namespace packed_row_test
