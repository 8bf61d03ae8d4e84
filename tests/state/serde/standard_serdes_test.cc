#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal_fmt.h>
#include <weir/state/json_serde.h>
#include <weir/state/key_range.h>
#include <weir/state/protobuf_serde.h>
#include <weir/state/serde_text.h>
#include <weir/state/topic_serde.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <sstream>

namespace weir::standard_serdes_test {
struct Sale {
  std::string item;
  double price = 0;
  friend bool operator==(const Sale&, const Sale&) = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Sale, item, price)

struct Quote {
  std::string item;
  Decimal<2> price;
};
WEIR_JSON(Quote, item, price)

struct Ordered {
  int number = 0;
};
WEIR_JSON(Ordered, number)
inline void to_json(nlohmann::ordered_json& document, const Ordered& value) {
  document = value.number;
}
}  // namespace weir::standard_serdes_test

template <>
struct weir::Serde<weir::standard_serdes_test::Sale> : JsonSerde<standard_serdes_test::Sale> {};

namespace weir::standard_serdes_test {
namespace {

using internal::layout_of;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;
using Millis = std::chrono::sys_time<std::chrono::milliseconds>;

template <class T>
std::string written(const T& value) {
  std::string out;
  Serde<T>::write(value, out);
  return out;
}

template <class T>
void expect_bytes(const T& value, const std::vector<unsigned char>& expected) {
  const std::string bytes(expected.begin(), expected.end());
  EXPECT_EQ(written(value), bytes);
  EXPECT_TRUE(Serde<T>::read(bytes).value() == value);
  EXPECT_FALSE(Serde<T>::read(bytes + "\x7f").ok());
}

TEST(StandardSerdes, WriteOtherContainersLikeVectorsSetsAndMaps) {
  using Text = std::string;
  expect_bytes(std::deque<Text>{"b", "a"}, {2, 'b', 2, 'a'});
  expect_bytes(std::list<Text>{"b", "a"}, {2, 'b', 2, 'a'});
  expect_bytes(std::multiset<Text>{"b", "a", "b"}, {2, 'a', 2, 'b', 2, 'b'});
  expect_bytes(std::multimap<Text, Text>{{"a", "z"}, {"a", "y"}},
               {5, 2, 'a', 2, 'z', 5, 2, 'a', 2, 'y'});
  expect_bytes(std::unordered_set<Text>{"b", "c", "a"}, {2, 'a', 2, 'b', 2, 'c'});
  expect_bytes(std::unordered_map<Text, bool>{{"b", false}, {"c", true}, {"a", true}},
               {2, 'a', 2, 1, 2, 'b', 2, 0, 2, 'c', 2, 1});
  EXPECT_EQ(layout_of<std::deque<Text>>(), layout_of<std::vector<Text>>());
  EXPECT_FALSE(Serde<std::unordered_set<Text>>::read("\2a\2a").ok());
}

TEST(StandardSerdes, TreatADecimalAsANumber) {
  const auto price = Decimal<2>::from_unscaled(-1050);
  std::ostringstream stream;
  stream << price;
  EXPECT_EQ(stream.str(), "-10.50");
  EXPECT_EQ(fmt::format("{0}|{0:8}|{0:<8}|", price), "-10.50|  -10.50|-10.50  |");
  EXPECT_THROW(static_cast<void>(fmt::format(fmt::runtime("{:.1f}"), price)), fmt::format_error);
  EXPECT_EQ((std::unordered_set<Decimal<2>>{price, -price, price}).size(), 2U);
  EXPECT_EQ(state::key_order_of(Serde<Decimal<2>>::kName), state::KeyOrder::kSigned);
}

TEST(StandardSerdes, ConvertADescribedStructToAndFromADocument) {
  const nlohmann::json document = Quote{"tea", Decimal<2>::from_unscaled(250)};
  EXPECT_EQ(document.dump(), R"({"item":"tea","price":2.5})");
  EXPECT_EQ(nlohmann::ordered_json(Ordered{7}).dump(), "7");
  EXPECT_EQ(document.get<Quote>().price.unscaled(), 250);
  EXPECT_THAT([] { nlohmann::json::object().get<Quote>(); },
              ThrowsMessage<SerdeError>(HasSubstr("item")));
}

TEST(StandardSerdes, PrintAWindowedKeyInsideAnotherValue) {
  const std::string key = "x" + written(std::int64_t{60'000});
  EXPECT_EQ(
      state::value_json("pair<windowed<string>,long>", written(std::pair(key, std::int64_t{1}))),
      R"([["x",60000],1])");
}

TEST(StandardSerdes, PrintTheKeyOfAnOrderedMap) {
  EXPECT_EQ(state::value_json("ordered<string,long>", "\2k\x80\1"), R"(["k","8001"])");
}

TEST(StandardSerdes, WriteTheDocumentedBytes) {
  expect_bytes(std::int8_t{-2}, {0xfe});
  expect_bytes(std::uint8_t{200}, {200});
  expect_bytes(std::uint16_t{258}, {1, 2});
  expect_bytes(0x80000001U, {0x80, 0, 0, 1});
  expect_bytes(std::uint64_t{1} << 63U, {0x80, 0, 0, 0, 0, 0, 0, 0});
  expect_bytes(5LL, {0, 0, 0, 0, 0, 0, 0, 5});
  expect_bytes(true, {1});
  expect_bytes(Millis(std::chrono::milliseconds(-1)), {255, 255, 255, 255, 255, 255, 255, 255});
  expect_bytes(std::vector<bool>{true, false}, {2, 1, 2, 0});
  expect_bytes(std::vector<std::string>{}, {});
  expect_bytes(std::vector<std::optional<std::string>>{"ab", "", std::nullopt},
               {3, 'a', 'b', 1, 0});
  expect_bytes(std::map<std::string, bool>{{"b", false}, {"a", true}},
               {2, 'a', 2, 1, 2, 'b', 2, 0});
  expect_bytes(std::pair<std::string, std::int16_t>{"a", 7}, {2, 'a', 3, 0, 7});
}

TEST(StandardSerdes, RefuseMalformedBytes) {
  using Flags = std::map<std::string, bool>;
  EXPECT_FALSE(Serde<bool>::read("\2").ok());
  EXPECT_FALSE(Serde<Flags>::read("\2k").ok());
  EXPECT_FALSE(Serde<Flags>::read("\2k\2\1\2k\2\1").ok());
  EXPECT_FALSE(Serde<Flags>::read("\xff\xff\xff\xff\xff\xff\xff\xff\xff\1").ok());
}

struct Inner {
  [[maybe_unused]] static constexpr int kSerdeVersion = 3;
  std::uint8_t level;
};
struct Outer {
  std::int64_t id;
  std::vector<Inner> parts;
  std::optional<std::string> note;
  std::map<std::string, Millis> seen;
};

TEST(StandardSerdes, LayoutsNameMemberTypesAndVersions) {
  EXPECT_EQ(layout_of<std::optional<double>>(), "double");
  EXPECT_EQ(layout_of<Inner>(), "aggregate<uint8>@3");
  EXPECT_EQ(layout_of<Outer>(),
            "aggregate<long,list<struct<uint8>@3>,optional<string>,"
            "serde<map<string,timestamp<1,1000>>>>");
  EXPECT_EQ(layout_of<google::protobuf::StringValue>(), "protobuf<google.protobuf.StringValue>");
  EXPECT_EQ(internal::named_layout("a<b>"), "custom<a%3cb%3e>");
}

TEST(SerdeText, DecodesByLayoutAndFallsBackToHex) {
  const std::string bytes =
      written(Outer{-7, {{1}, {200}}, "a\n", {{"k", Millis(std::chrono::milliseconds(-250))}}});
  const std::string layout = layout_of<Outer>();
  EXPECT_EQ(state::value_json(layout, bytes),
            R"([-7,[[1],[200]],"a\n",{"k":"1969-12-31T23:59:59.75Z"}])");
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_THAT(state::value_json(layout, bytes.substr(0, size)), HasSubstr("hex"));
  }
  for (std::size_t size = 0; size < layout.size(); ++size) {
    EXPECT_TRUE(nlohmann::json::accept(state::value_json(layout.substr(0, size), bytes)));
  }
  EXPECT_EQ(state::value_text("custom<decimal>", "12.5"), "12.5");
  EXPECT_EQ(state::value_text("custom<uint8>", "\1"), "01");
  EXPECT_EQ(state::value_bytes("int8", "-1").value(), "\xff");
  EXPECT_FALSE(state::value_bytes("uint8", "256").ok());
}

TEST(SerdeText, ParsesFloatingPointKeysInDecimalOrFullWidthHex) {
  const std::string one("\x3f\xf0\0\0\0\0\0\0", 8);
  for (const char* text : {"1", "1.0", "1e0", "3ff0000000000000"}) {
    EXPECT_EQ(state::value_bytes("double", text).value(), one) << text;
  }
  EXPECT_EQ(state::value_bytes("double", "10").value(), std::string("\x40\x24\0\0\0\0\0\0", 8));
  EXPECT_EQ(state::value_bytes("float", "-0.5").value(), std::string("\xbf\0\0\0", 4));
  EXPECT_FALSE(state::value_bytes("double", "0.5x").ok());
  EXPECT_FALSE(state::value_bytes("float", "1e+99").ok());
}

TEST(JsonSerde, ReadsAndWritesStructsAndDocuments) {
  EXPECT_EQ(written(Sale{"tea", 2.5}), R"({"item":"tea","price":2.5})");
  EXPECT_EQ(Serde<Sale>::read(R"({"price": 3, "extra": 1, "item": "x"})").value(), (Sale{"x", 3}));
  EXPECT_EQ(written(Serde<nlohmann::json>::read("[1, null]").value()), "[1,null]");
}

TEST(JsonSerde, RefusesWhatCannotBeReadBack) {
  EXPECT_THAT(Serde<Sale>::read(R"({"item":"x"})").error().message(), HasSubstr("price"));
  EXPECT_EQ(Serde<Sale>::read("{").error().code(), Errc::kCorrupt);
  EXPECT_FALSE(
      Serde<nlohmann::json>::read(std::string(50'000, '[') + std::string(50'000, ']')).ok());
  EXPECT_THROW(written(Sale{"caf\xe9", 1}), SerdeError);
  EXPECT_THROW(written(Sale{"x", std::nan("")}), SerdeError);
}

TEST(JsonSerde, RefusesNumbersThatAnIntegerWouldChange) {
  using Cents = JsonSerde<std::map<std::string, std::uint16_t>>;
  for (const char* text : {R"({"cents":1.9})", R"({"cents":70000})", R"({"cents":-1})"}) {
    EXPECT_THAT(Cents::read(text).error().message(), HasSubstr("/cents"));
  }
  EXPECT_EQ(Cents::read(R"({"cents":2e3})").value().at("cents"), 2000);
  EXPECT_EQ(JsonSerde<std::set<int>>::read("[900,-5,900]").value(), (std::set{-5, 900}));
  EXPECT_FLOAT_EQ(JsonSerde<float>::read("0.1").value(), 0.1F);
}

TEST(ProtobufWrite, RefusesWhatCannotBeReadBack) {
  google::protobuf::StringValue text;
  text.set_value("caf\xc3\xa9");
  EXPECT_EQ(written(text), "\n\5caf\xc3\xa9");
  text.set_value("caf\xe9");
  EXPECT_THAT([&] { written(text); }, ThrowsMessage<SerdeError>(HasSubstr("UTF-8")));
  EXPECT_THAT([] { written(google::protobuf::UninterpretedOption::NamePart()); },
              ThrowsMessage<SerdeError>(HasSubstr("name_part")));
}

// The reference is the library's own parser.
void expect_written_if_parsable(const google::protobuf::Value& message) {
  const std::string bytes = message.SerializeAsString();
  std::string out = "before";
  if (google::protobuf::Value().ParseFromString(bytes)) {
    Serde<google::protobuf::Value>::write(message, out);
    EXPECT_EQ(out, "before" + bytes);
  } else {
    EXPECT_THROW(Serde<google::protobuf::Value>::write(message, out), SerdeError);
    EXPECT_EQ(out, "before");
  }
}

TEST(ProtobufWrite, ChecksTheTextOfNestedMessagesAndMapKeys) {
  for (const char* text : {"", "tea", "caf\xc3\xa9", "caf\xc3", "\xed\xa0\x80", "\xc0\xaf",
                           "\xf0\x9f\x8d\xb5", "\xf4\x90\x80\x80"}) {
    SCOPED_TRACE(text);
    google::protobuf::Value list;
    list.mutable_list_value()->add_values()->set_number_value(-1.5);
    list.mutable_list_value()->add_values()->set_string_value(text);
    expect_written_if_parsable(list);
    google::protobuf::Value map;
    (*map.mutable_struct_value()->mutable_fields())[text].set_bool_value(true);
    expect_written_if_parsable(map);
  }
}

TEST(ProtobufWrite, RefusesNestingExactlyWhereTheParserDoes) {
  google::protobuf::Value outer;
  google::protobuf::Value* inner = &outer;
  for (int lists = 0; lists < 60; ++lists) {  // each adds two levels
    inner = inner->mutable_list_value()->add_values();
    expect_written_if_parsable(outer);
  }
  EXPECT_THAT([&] { written(outer); }, ThrowsMessage<SerdeError>(HasSubstr("nested")));
}

TEST(ProtobufWrite, AcceptsAnyBytesWhereTheParserDoes) {
  google::protobuf::BytesValue bytes;
  EXPECT_EQ(written(bytes), "");
  bytes.set_value("caf\xe9");
  EXPECT_EQ(written(bytes), "\n\4caf\xe9");
  const std::string unknown_field = "\x12\1\xff";
  EXPECT_EQ(written(Serde<google::protobuf::BytesValue>::read(unknown_field).value()),
            unknown_field);
}

TEST(ProtobufRead, LeavesNothingOfTheMessageThatItReuses) {
  using google::protobuf::ListValue;
  static_assert(internal::ReadsInPlace<ListValue>);
  ListValue list;
  // The texts "a" and "b", and the unknown field 2.
  ASSERT_TRUE(Serde<ListValue>::read_into("\n\3\x1a\1a\n\3\x1a\1b\x10\7", list).ok());
  ASSERT_EQ(list.values_size(), 2);
  EXPECT_FALSE(Serde<ListValue>::read_into("\n\x7f", list).ok());
  ASSERT_TRUE(Serde<ListValue>::read_into("\n\2\x20\1", list).ok());
  EXPECT_EQ(list.SerializeAsString(), "\n\2\x20\1");
}

}  // namespace
}  // namespace weir::standard_serdes_test
