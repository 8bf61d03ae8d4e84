#include "tests/operators/support/stream_cases.h"
#include "tests/support/succeeds.h"

#include <weir/operators/stream_builder.h>

#include <gtest/gtest.h>

#include <algorithm>

// The names that joins generate, against the descriptions recorded from Kafka Streams.
namespace weir::test::join_describe_test {
namespace {

using Text = std::string;
using TextTopic = Topic<Text, Text>;
using TextStore = KvStore<Text, Text>;
using TextStream = Stream<Text, Text>;
using TextTable = Table<Text, std::optional<Text>>;

constexpr TextTopic kOut{"out"};
constexpr JoinWindows kWindows{std::chrono::minutes(1), std::chrono::minutes(1), {}};
constexpr auto kJoiner = [](const auto& /*left*/, const auto& /*right*/) { return Text(); };

Text same(const Text& value) {
  return value;
}

TextStream join(const TextStream& left, const TextStream& right, const Text& kind,
                const StreamJoined& options = {}) {
  if (kind == "inner") {
    return left.join(right, kWindows, kJoiner, options);
  }
  return kind == "left" ? left.left_join(right, kWindows, kJoiner, options)
                        : left.outer_join(right, kWindows, kJoiner, options);
}

TextTable join(const TextTable& left, const TextTable& right, const Text& kind) {
  if (kind == "inner") {
    return left.join(right, kJoiner);
  }
  return kind == "left" ? left.left_join(right, kJoiner) : left.outer_join(right, kJoiner);
}

class JoinDescriptions : public ::testing::Test {
 protected:
  TextStream stream(const char* topic) { return builder_->from(TextTopic{topic}); }
  TextTable table(const char* topic, TextStore store = {}) {
    return builder_->table_from(TextTopic{topic}, store);
  }

  // Writes `result` to a topic, compares the topology with the recorded one and begins the next.
  template <class V>
  void expect_recorded(const Text& name, const Stream<Text, V>& result) {
    result.to(kOut);
    const Topology topology = std::move(*builder_).build();
    builder_ = new_builder();
    const auto line = std::ranges::find_if(
        lines_, [&](const Json& candidate) { return candidate.value("describe", "") == name; });
    ASSERT_TRUE(line != lines_.end()) << name;
    ASSERT_TRUE(testing::succeeds(topology.status())) << name;
    EXPECT_EQ(topology.describe(), line->at("none").template get<Text>()) << name;
  }

  static std::unique_ptr<StreamBuilder> new_builder() {
    return std::make_unique<StreamBuilder>(StreamBuilder::Options{.require_names = false});
  }

  std::unique_ptr<StreamBuilder> builder_ = new_builder();
  std::vector<Json> lines_ = load_json_lines("describe.jsonl");
  std::vector<Text> kinds_ = {"inner", "left", "outer"};
};

TEST_F(JoinDescriptions, TwoStreams) {
  for (const Text& kind : kinds_) {
    TextStream left = stream("l");
    expect_recorded("ss-" + kind, join(left, stream("r"), kind));
    left = stream("l");
    expect_recorded("ss-" + kind + "-store-name",
                    join(left, stream("r"), kind, {.store_name = "B"}));
    left = stream("l").select_key(same);
    expect_recorded("ss-" + kind + "-rekeyed", join(left, stream("r").select_key(same), kind));
  }
  TextStream left = stream("a");
  left = join(left, stream("b"), "inner");
  expect_recorded("ss-three-way", join(left, stream("c"), "left"));
}

TEST_F(JoinDescriptions, AStreamWithItself) {
  TextStream left = stream("l");
  expect_recorded("ss-self", join(left, left, "inner"));
  left = stream("l").select_key(same);
  expect_recorded("ss-self-named", join(left, left, "inner", {"N", "B"}));
}

TEST_F(JoinDescriptions, StreamAndTable) {
  expect_recorded("st-inner", stream("l").join(table("r"), kJoiner));
  expect_recorded("st-rekeyed", stream("l").select_key(same).join(table("r"), kJoiner));
  expect_recorded("st-left-rekeyed-named",
                  stream("l").select_key(same).left_join(table("r", {"st"}), kJoiner, {"J"}));
  constexpr VersionedStore<Text, Text> kVersions{"st", std::chrono::minutes(10)};
  for (const std::string_view name : {"", "J"}) {
    expect_recorded(name.empty() ? "st-grace" : "st-grace-named",
                    stream("l").join(builder_->table_from(TextTopic{"r"}, kVersions), kJoiner,
                                     {name, std::chrono::seconds(2)}));
  }
  const auto global = builder_->global_table_from(TextTopic{"g"}, TextStore{"gs"});
  expect_recorded("global-table", stream("in").join(global, same, kJoiner));
}

TEST_F(JoinDescriptions, TwoTables) {
  for (const Text& kind : kinds_) {
    const TextTable left = table("l");
    expect_recorded("tt-" + kind, join(left, table("r"), kind).to_stream());
  }
  TextTable left = table("a");
  left = join(left, table("b"), "inner");
  expect_recorded("tt-three-way", join(left, table("c"), "left").to_stream());
}

TEST_F(JoinDescriptions, ForeignKey) {
  expect_recorded("fk-inner", table("l").join_on(table("r"), same, kJoiner, "").to_stream());
  expect_recorded("fk-left", table("l").left_join_on(table("r"), same, kJoiner, "").to_stream());
  expect_recorded("fk-inner-named",
                  table("l").join_on(table("r"), same, kJoiner, "J", TextStore{"st"}).to_stream());
}

}  // namespace
}  // namespace weir::test::join_describe_test
