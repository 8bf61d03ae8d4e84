#include <weir/state/json_serde.h>
#include <weir/state/topic_serde.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

namespace weir::json_reuse_test {

using ::testing::HasSubstr;

struct Part {
  std::int16_t count = 0;
  std::string name;
  std::optional<double> price;
};
BOOST_DESCRIBE_STRUCT(Part, (), (count, name, price))
struct Whole {
  bool is_new = false;
  std::optional<Part> part;
  std::vector<std::uint8_t> sizes;
};
BOOST_DESCRIBE_STRUCT(Whole, (), (is_new, part, sizes))

// Names of equal length that differ in one place.
struct Similar {
  std::int64_t ab = 0;
  std::uint64_t abcde = 0;
  std::optional<int> abcdefghijk;
  std::optional<int> abcdefghijklmnopq;
};
BOOST_DESCRIBE_STRUCT(Similar, (), (ab, abcde, abcdefghijk, abcdefghijklmnopq))

struct Stamped {
  std::chrono::sys_time<std::chrono::nanoseconds> at;
};
BOOST_DESCRIBE_STRUCT(Stamped, (), (at))

struct Mixed {
  std::int64_t wide = 0;
  double real = 0;
  std::int32_t medium = 0;
  std::int8_t narrow = 0;
  bool flag = true;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Mixed, wide, real, medium, narrow)

// The member "value" has a type that depends on the member "is_wide".
struct Tagged {
  std::int64_t wide = 0;
  std::int8_t narrow = 0;
  bool is_wide = false;
  static inline int conversions = 0;
};
void from_json(const nlohmann::json& from, Tagged& to) {
  to.is_wide = from.at("is_wide");
  if (to.is_wide) {
    to.wide = from.at("value");
  } else {
    to.narrow = from.at("value");
  }
}
void to_json(nlohmann::json& to, const Tagged& from) {
  ++Tagged::conversions;
  to = {{"is_wide", from.is_wide}, {"value", from.is_wide ? from.wide : from.narrow}};
}

std::string text_of(const Whole& whole) {
  std::string text;
  JsonSerde<Whole>::write(whole, text);
  return text;
}

// An escape in an unknown member makes the reader use simdjson for the whole document.
TEST(JsonReuse, ReadingInPlaceAgreesWithSimdjsonOnDamagedDocuments) {
  const std::vector<std::string> documents{
      R"("is_new":true,"part":{"count":-310,"name":"a name that is longer than 16 bytes","price":0.25},"sizes":[1,255]})",
      R"( "sizes" : [ ] , "is_new" : false, "x": {"y": [null, true, -1.5, "grüße", {}]} })",
      R"("part":{"name":"€","count":0},"is_new":false,"sizes":[10],"part":{"count":7,"name":""}})",
      R"("is_new":false,"part":null,"sizes":[0]})"};
  constexpr std::string_view kBytes = "\"\\{}[],:-+.019eEtfn \n\x01\x7f\x80\xc3\xff";
  std::mt19937 random(27);
  Whole reused;
  int accepted = 0;
  for (int round = 0; round < 6000; ++round) {
    std::string rest = documents[random() % documents.size()];
    for (auto changes = random() % 3; changes > 0; --changes) {
      const std::size_t at = 1 + (random() % (rest.size() - 1));
      const std::size_t removed = random() % 2;
      const std::size_t added = random() % 2;
      rest.replace(at, removed, added, kBytes[random() % kBytes.size()]);
    }
    const Result<Whole> expected = JsonSerde<Whole>::read(R"({"\n":0,)" + rest);
    const std::string text = "{" + rest;
    const std::vector<char> exact(text.begin(), text.end());  // ASan sees a read past the end
    ASSERT_EQ(JsonSerde<Whole>::read_into({exact.data(), exact.size()}, reused).ok(), expected.ok())
        << text;
    if (expected.ok()) {
      ASSERT_EQ(text_of(reused), text_of(*expected)) << text;
      ++accepted;
    }
  }
  EXPECT_GT(accepted, 2000);
}

TEST(JsonReuse, ReadsAndWritesIntegersOfEveryLength) {
  std::vector<std::int64_t> numbers{INT64_MIN, INT64_MAX};
  for (std::int64_t power = 1; power <= INT64_MAX / 10; power *= 10) {
    for (const std::int64_t number : {power - 1, power, (power * 9) + (power / 7)}) {
      numbers.insert(numbers.end(), {number, -number});
    }
  }
  for (const std::int64_t number : numbers) {
    const auto bits = static_cast<std::uint64_t>(number);
    std::string text;
    JsonSerde<Similar>::write({number, bits, {}, {}}, text);
    const nlohmann::json expected{
        {"ab", number}, {"abcde", bits}, {"abcdefghijk", nullptr}, {"abcdefghijklmnopq", nullptr}};
    EXPECT_EQ(text, expected.dump());
    const Similar read = JsonSerde<Similar>::read(text).value();
    EXPECT_EQ(read.ab, number);
    EXPECT_EQ(read.abcde, bits);
  }
}

TEST(JsonReuse, IgnoresMembersWhoseNamesDifferInOneLetter) {
  for (const std::string name : {"ab", "abcde", "abcdefghijk", "abcdefghijklmnopq"}) {
    for (std::size_t at = 0; at < name.size(); ++at) {
      std::string text = R"({"ab":1,"abcde":2,")";
      text.append(std::string(name).replace(at, 1, "z")).append(R"(":9})");
      const Similar read = JsonSerde<Similar>::read(text).value();
      EXPECT_EQ(read.ab, 1) << text;
      EXPECT_EQ(read.abcde, 2U) << text;
      EXPECT_FALSE(read.abcdefghijk.has_value() || read.abcdefghijklmnopq.has_value()) << text;
    }
  }
}

TEST(JsonReuse, WritesTextsOfEveryLengthLikeNlohmannJson) {
  for (std::size_t size = 0; size < 2200; size += size < 40 || size > 960 ? 1 : 40) {
    const std::string name = std::string(size, 'x') + (size % 2 == 0 ? "\"é\n" : "");
    const nlohmann::json expected = {{"is_new", false},
                                     {"part", {{"count", 1}, {"name", name}, {"price", 0.5}}},
                                     {"sizes", {1, 2}}};
    ASSERT_EQ(text_of({false, Part{1, name, 0.5}, {1, 2}}), expected.dump());
  }
}

TEST(JsonReuse, ANanosecondTimeIsTextAndNeverANumber) {
  EXPECT_THAT(JsonSerde<Stamped>::read(R"({"at":1700000000000})").error().message(),
              HasSubstr("sys_time<std::chrono::milliseconds>"));
  for (const auto& [nanos, expected] : std::map<std::int64_t, std::string>{
           {1'700'000'000'000'000'001, R"({"at":"2023-11-14T22:13:20.000000001Z"})"},
           {-1, R"({"at":"1969-12-31T23:59:59.999999999Z"})"}}) {
    std::string text;
    JsonSerde<Stamped>::write({decltype(Stamped::at)(std::chrono::nanoseconds(nanos))}, text);
    EXPECT_EQ(text, expected);
    EXPECT_EQ(JsonSerde<Stamped>::read(text).value().at.time_since_epoch().count(), nanos);
  }
}

TEST(JsonReuse, AConvertedTypeSeesNothingOfThePreviousDocument) {
  const auto read = [](ByteView text) { return JsonSerde<std::map<std::string, int>>::read(text); };
  using Map = std::map<std::string, int>;
  EXPECT_EQ(read(R"({"a":1,"b":2})").value(), (Map{{"a", 1}, {"b", 2}}));
  EXPECT_EQ(read(R"({"a":3,"a":4})").value(), (Map{{"a", 4}}));
  EXPECT_EQ(read(R"({"c":5})").value(), (Map{{"c", 5}}));
  EXPECT_EQ(read(R"({"c":6})").value(), (Map{{"c", 6}}));
}

TEST(JsonReuse, EarlierDocumentsDoNotExcuseANumberThatDoesNotFit) {
  const auto fits = [](const nlohmann::json& real, const nlohmann::json& medium,
                       const nlohmann::json& narrow) {
    const nlohmann::json document = {
        {"wide", 1LL << 31}, {"real", real}, {"medium", medium}, {"narrow", narrow}};
    return JsonSerde<Mixed>::read(document.dump()).ok();
  };
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(fits(1.5, INT32_MAX, INT8_MIN));
    EXPECT_TRUE(fits(300, INT32_MIN, INT8_MAX));
    EXPECT_FALSE(fits(1.5, 1LL << 31, 1));
    EXPECT_FALSE(fits(1.5, 1.5, 1));
    EXPECT_FALSE(fits(300, 300, 300));
    EXPECT_FALSE(fits(1.5, -129, -129));
  }
}

TEST(JsonReuse, ConvertsBackOnlyUntilAMemberIsKnownToBeWideEnough) {
  const auto fits = [](bool is_wide, std::int64_t value) {
    return JsonSerde<Tagged>::read(nlohmann::json{{"is_wide", is_wide}, {"value", value}}.dump())
        .ok();
  };
  ASSERT_TRUE(fits(true, 1LL << 40));
  const int before = Tagged::conversions;
  EXPECT_TRUE(fits(true, (1LL << 40) + 1));
  EXPECT_TRUE(fits(true, 300));
  EXPECT_EQ(Tagged::conversions, before);
  EXPECT_FALSE(fits(false, 300));
}

}  // namespace weir::json_reuse_test

template <>
struct weir::Serde<weir::json_reuse_test::Whole> : JsonSerde<json_reuse_test::Whole> {};
template <>
struct weir::Serde<weir::json_reuse_test::Part> : JsonSerde<json_reuse_test::Part> {
  static Result<json_reuse_test::Part> read(ByteView bytes) { return JsonSerde::read(bytes); }
};
static_assert(weir::internal::ReadsInPlace<weir::json_reuse_test::Whole>);
static_assert(!weir::internal::ReadsInPlace<weir::json_reuse_test::Part>);
