#include "tests/support/size_of_run.h"

#include <weir/state/json_serde.h>
#include <weir/state/layout_compatibility.h>
#include <weir/state/serde_text.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <list>
#include <unordered_map>

// The expected bytes and values come from nlohmann::json, through types with the same members.

namespace weir::described_json_test {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;
using Millis = std::chrono::sys_time<std::chrono::milliseconds>;

#define WEIR_TEST_LINE_MEMBERS item, count, price, weight, paid
#define WEIR_TEST_ORDER_MEMBERS \
  zone, id, tiny, lines, by_name, hashed, by_number, tags, flags, pair, corner, Extra, level

enum class Level : std::int8_t { kLow = -1, kHigh = 7 };

template <bool IsDescribed>
struct LineOf {
  std::string item;
  std::uint16_t count = 0;
  double price = 0;
  float weight = 0;
  bool paid = false;
};
template <bool IsDescribed>
struct OrderOf {
  std::int64_t zone = 0;
  std::uint64_t id = 0;
  std::int8_t tiny = 0;
  std::vector<LineOf<IsDescribed>> lines;
  std::map<std::string, LineOf<IsDescribed>> by_name;
  std::unordered_map<std::string, std::list<int>> hashed;
  std::map<int, std::string> by_number;
  std::set<std::string> tags;
  std::vector<bool> flags;
  std::tuple<std::string, std::pair<int, bool>> pair;
  std::array<double, 2> corner{};
  nlohmann::json Extra;  // NOLINT(readability-identifier-naming): capitals sort first
  Level level = Level::kLow;
};
using Line = LineOf<true>;
using Order = OrderOf<true>;
using PlainLine = LineOf<false>;
using PlainOrder = OrderOf<false>;
BOOST_DESCRIBE_STRUCT(Line, (), (WEIR_TEST_LINE_MEMBERS))
BOOST_DESCRIBE_STRUCT(Order, (), (WEIR_TEST_ORDER_MEMBERS))
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PlainLine, WEIR_TEST_LINE_MEMBERS)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PlainOrder, WEIR_TEST_ORDER_MEMBERS)

enum class Channel { kWeb, kShop };
BOOST_DESCRIBE_ENUM(Channel, kWeb, kShop)
enum class Renamed { kFirst };
BOOST_DESCRIBE_ENUM(Renamed, kFirst)
NLOHMANN_JSON_SERIALIZE_ENUM(Renamed, {{Renamed::kFirst, "first"}})

struct Event {
  Millis at;
};
BOOST_DESCRIBE_STRUCT(Event, (), (at))
struct Visit : Event {
  Channel channel = Channel::kWeb;
  std::optional<std::string> note = "unset";
  std::chrono::seconds stay{};
  std::vector<Visit> referred = {};
};
BOOST_DESCRIBE_STRUCT(Visit, (Event), (channel, note, stay, referred))

// Its conversion parses a second document while the first is being read.
struct Embedded {
  Event event;
};
void to_json(nlohmann::json& document, const Embedded& value) {
  std::string text;
  JsonSerde<Event>::write(value.event, text);
  document = text;
}
void from_json(const nlohmann::json& document, Embedded& value) {
  value.event = JsonSerde<Event>::read(document.get<std::string>()).value();
}
BOOST_DESCRIBE_STRUCT(Embedded, (), (event))
struct Envelope {
  Embedded body;
  Renamed renamed = Renamed::kFirst;
  std::string to;
};
BOOST_DESCRIBE_STRUCT(Envelope, (), (body, renamed, to))

template <class T>
std::string json_of(const T& value) {
  std::string out;
  JsonSerde<T>::write(value, out);
  return out;
}

// The value as JSON again, or the error.
template <class T>
std::string reread(std::string_view text) {
  const Result<T> value = JsonSerde<T>::read(text);
  return value.ok() ? json_of(*value) : std::string(value.error().message());
}

class RandomOrders {
 public:
  explicit RandomOrders(std::uint64_t seed) : rng_(seed) {}

  PlainOrder next() {
    PlainOrder order{.zone = static_cast<std::int64_t>(rng_.next()) >> rng_.below(64),
                     .id = rng_.next() >> rng_.below(64),
                     .tiny = static_cast<std::int8_t>(rng_.next()),
                     .lines = {},
                     .by_name = {},
                     .hashed = {},
                     .by_number = {},
                     .tags = {},
                     .flags = {},
                     .pair = {text(), {integer(), rng_.chance(1, 2)}},
                     .corner = {real(), real()},
                     .Extra = {{text(), {real(), integer(), nullptr}}},
                     .level = rng_.chance(1, 2) ? Level::kLow : Level::kHigh};
    for (std::uint64_t i = rng_.below(4); i > 0; --i) {
      order.lines.push_back(line());
      order.by_name[text()] = line();
      order.hashed[text()] = {integer(), integer()};
      order.by_number[integer()] = text();
      order.tags.insert(text());
      order.flags.push_back(rng_.chance(1, 2));
    }
    return order;
  }

  std::string damaged(std::string bytes) {
    constexpr std::string_view kBytes = "{}[]\",:\\-+.eE019 utn\n\x01\x80\xff";
    const std::size_t at = rng_.below(bytes.size());
    return bytes.replace(at, rng_.below(3), rng_.below(2), kBytes[rng_.below(kBytes.size())]);
  }

 private:
  int integer() { return static_cast<int>(rng_.next()) >> rng_.below(32); }
  double real() {
    const double number = std::bit_cast<double>(rng_.next());
    return std::isfinite(number) && rng_.chance(1, 2) ? number : integer() / 100.0;
  }
  std::string text() {
    constexpr std::array<std::string_view, 6> kParts{"Z", "é", "€", "😀", "word", "/"};
    std::string text;
    for (std::uint64_t i = rng_.below(6); i > 0; --i) {
      text += rng_.chance(1, 2) ? std::string(kParts[rng_.below(kParts.size())])
                                : std::string(1, static_cast<char>(rng_.below(128)));
    }
    return text;
  }
  PlainLine line() {
    return {text(), static_cast<std::uint16_t>(rng_.next()), real(),
            static_cast<float>(integer()) / 7, rng_.chance(1, 2)};
  }

  Rng rng_;
};

TEST(DescribedJson, ReadsAndWritesLikeNlohmannJson) {
  SCOPED_TRACE(testing::seed_of_run());
  RandomOrders orders(testing::seed_of_run());
  for (int i = testing::rounds(300, 100'000); i > 0; --i) {
    nlohmann::json document = orders.next();
    const std::string expected = document.dump();
    ASSERT_EQ(reread<Order>(expected), expected);
    ASSERT_EQ(reread<PlainOrder>(expected), expected);
    document["unknown"] = document;
    ASSERT_EQ(reread<Order>(document.dump(2, ' ', true)), expected);
  }
}

// Compares with `document`, which nlohmann::json parsed from `bytes`.
void expect_same_reading(const std::string& bytes, nlohmann::json document) {
  EXPECT_EQ(reread<nlohmann::json>(bytes), document.dump());
  if (const Result<Order> order = JsonSerde<Order>::read(bytes); order.ok()) {
    // The last of two equal keys counts, as in an object. Of two pairs, nlohmann::json keeps the first.
    auto& pairs = document.at("by_number").get_ref<nlohmann::json::array_t&>();
    std::ranges::reverse(pairs);
    EXPECT_EQ(json_of(*order), nlohmann::json(document.get<PlainOrder>()).dump()) << bytes;
  }
}

TEST(DescribedJson, AgreesWithNlohmannJsonOnDamagedDocuments) {
  SCOPED_TRACE(testing::seed_of_run());
  RandomOrders orders(testing::seed_of_run());
  for (int i = testing::rounds(1000, 300'000); i > 0 && !HasFailure(); --i) {
    nlohmann::json whole = orders.next();
    whole["unknown"] = whole["lines"];
    const std::string bytes = orders.damaged(whole.dump());
    if (const auto document = nlohmann::json::parse(bytes, nullptr, false);
        document.is_discarded()) {
      EXPECT_THAT(reread<Order>(bytes), HasSubstr("[json.exception.")) << bytes;
      EXPECT_FALSE(JsonSerde<nlohmann::json>::read(bytes).ok()) << bytes;
    } else {
      expect_same_reading(bytes, document);
    }
  }
}

TEST(DescribedJson, SupportsOptionalsEnumsTimesBasesAndRecursion) {
  EXPECT_EQ(reread<Visit>(R"({"stay":2e1,"at":"1970-01-01T01:00:01.2509+01:00","channel":"kShop",
      "referred":[{"at":-5,"channel":0,"note":"x","stay":0,"referred":[]}]})"),
            R"({"at":1250,"channel":"kShop","note":null,"referred":[{"at":-5,"channel":"kWeb",)"
            R"("note":"x","referred":[],"stay":0}],"stay":20})");
  EXPECT_EQ(reread<Event>(R"({"at":"1969-12-31T23:59:59.9995Z"})"), R"({"at":-1})");
  EXPECT_EQ(reread<std::vector<std::optional<Event>>>(R"([null,{"at":1}])"), R"([null,{"at":1}])");
}

TEST(DescribedJson, AcceptsUnusualButValidJson) {
  for (const char* text :
       {"\xef\xbb\xbf{\"at\":1}", R"({"big":123456789012345678901234567890,"at":1})",
        R"({"at":2,"at":1})", R"({"\u0061t":1})"}) {
    EXPECT_EQ(reread<Event>(text), R"({"at":1})") << text;
  }
  EXPECT_EQ(reread<Event>(R"({"at":1,"x":")" + std::string(300'000, 'x') + "\"}"), R"({"at":1})");
}

TEST(DescribedJson, PrefersTheProgramsConversions) {
  const std::string text = R"({"body":"{\"at\":5}","renamed":"first","to":"somebody"})";
  EXPECT_EQ(reread<Envelope>(text), text);
  EXPECT_EQ(json_of(Channel::kShop), "1");  // outside a described struct, as in version 0.2
}

TEST(DescribedJson, NamesTheMemberInReadErrors) {
  const auto error_of = [](const char* member, const nlohmann::json& value) {
    nlohmann::json line = PlainLine();
    line[member] = value;
    return reread<std::map<std::string, std::vector<Line>>>(
        nlohmann::json{{"a\n", {PlainLine(), line}}}.dump());
  };
  EXPECT_THAT(error_of("count", 65536),
              HasSubstr(R"('/a\n/1/count' is 65536, but must be an integer from 0 to 65535)"));
  EXPECT_THAT(error_of("count", -1), HasSubstr("/count' is -1"));
  EXPECT_THAT(error_of("count", 1.5), HasSubstr("/count' is 1.5"));
  EXPECT_THAT(error_of("count", "1"), HasSubstr(R"(/count' is the string "1")"));
  EXPECT_THAT(error_of("item", nullptr), HasSubstr("/item' is null, but must be a string"));
  EXPECT_THAT(error_of("weight", 1e300), HasSubstr("/weight' is 1e+300"));
  EXPECT_THAT(error_of("paid", 1), HasSubstr("/paid' is 1, but must be true or false"));
  EXPECT_THAT(reread<Event>("{}"), HasSubstr("'/at' is missing"));
  EXPECT_THAT(reread<Event>("[]"), HasSubstr("the value is an array, but must be an object"));
  EXPECT_THAT(reread<Event>(R"({"at":"2026-02-30"})"), HasSubstr("'/at' is the string"));
  EXPECT_THAT(reread<Event>(R"({"at":9007199254740993.0})"), HasSubstr("must be an integer"));
  EXPECT_THAT(reread<Visit>(R"({"channel":"web"})"), HasSubstr(R"(one of "kWeb", "kShop")"));
  EXPECT_THAT((reread<std::pair<Event, int>>("[1,2,3]")), HasSubstr("has 3 elements"));
  EXPECT_THAT(reread<Envelope>(R"({"body":1})"), HasSubstr("'/body' is not valid"));
}

TEST(DescribedJson, RefusesMalformedJsonInUnknownMembers) {
  using std::string_literals::operator""s;
  for (const std::string& text :
       {R"({"at":1,"x":tru})"s, R"({"at":1,"x":[1,]})"s, R"({"at":1,"x":"\ud800"})"s,
        R"({"at":1} x)"s, "{\"at\":1}\0x"s, ""s}) {
    EXPECT_FALSE(JsonSerde<Event>::read(text).ok()) << text;
  }
  EXPECT_THAT(reread<Event>("\0\0\0\0\1{}"s), HasSubstr("schema registry"));
}

TEST(DescribedJson, NumbersThatAreNotFiniteAreStrings) {
  for (const auto& [price, text] :
       {std::pair(std::nan(""), R"("price":"NaN")"), std::pair(HUGE_VAL, R"("price":"Infinity")"),
        std::pair(-HUGE_VAL, R"("price":"-Infinity")")}) {
    const std::string json = json_of(Line{.item = "", .price = price});
    EXPECT_THAT(json, HasSubstr(text));
    EXPECT_THAT(JsonSerde<Line>::read(json).value().price, ::testing::NanSensitiveDoubleEq(price));
  }
}

TEST(DescribedJson, WritesNothingThatItCouldNotRead) {
  std::string out = "kept";
  EXPECT_THAT([&] { JsonSerde<Line>::write({.item = "caf\xe9"}, out); },
              ThrowsMessage<SerdeError>(HasSubstr("'/item' is not valid UTF-8")));
  EXPECT_EQ(out, "kept");
  EXPECT_THAT([] { json_of(std::vector<Line>{{}, {.item = "\xe9"}}); },
              ThrowsMessage<SerdeError>(HasSubstr("'/1/item' is not valid UTF-8")));
  Visit visit{};
  for (int level = 1; level < 128; ++level) {
    Visit outer{};
    outer.referred.push_back(std::move(visit));
    visit = std::move(outer);
  }
  const std::string deepest = json_of(visit);
  EXPECT_EQ(reread<Visit>(deepest), deepest);
  EXPECT_THROW(json_of(std::vector{visit}), SerdeError);
  EXPECT_THAT(reread<std::vector<Visit>>("[" + deepest + "]"), HasSubstr("nested too deeply"));
}

TEST(DescribedJson, HasALayoutWithMemberNames) {
  const std::string layout = JsonSerde<Visit>::type_layout();
  EXPECT_EQ(layout,
            "json<object<at<timestamp<1,1000>>,channel<enum<kShop,kWeb>>,note<optional<string>>,"
            "referred<array<any>>,stay<duration<1,1>>>>");
  EXPECT_EQ(JsonSerde<PlainLine>::type_layout(), "json");
  EXPECT_EQ(state::value_json(layout, R"({"at": 1})"), R"({"at":1})");
}

TEST(JsonLayouts, AreCompatibleIfStoredValuesKeepTheirMeaning) {
  struct Change {
    const char* from;
    const char* to;
    bool is_readable;
  };
  for (const auto& [from, to, is_readable] : std::initializer_list<Change>{
           {"a<int32>", "a<int64>", true},
           {"a<int32>", "a<optional<double>>", true},
           {"a<bool>", "a<bool>,b<optional<bool>>", true},
           {"a<bool>,b<bool>", "b<bool>", true},
           {"a<int64>", "a<double>", false},
           {"a<int8>", "a<uint64>", false},
           {"a<optional<bool>>", "a<bool>", false},
           {"a<bool>", "a<bool>,b<bool>", false},
           {"a<optional<bool>>", "b<optional<bool>>", false},
           {"a<enum<x,y>>", "a<enum<x,z>>", false},
           {"a<timestamp<1,1>>", "a<timestamp<1,1000>>", false},
           {"a<array<object<b<bool>>>>", "a<array<object<c<bool>>>>", false}}) {
    const std::string stored = std::string("vector<json<object<") + from + ">>>";
    const std::string current = std::string("vector<json<object<") + to + ">>>";
    EXPECT_EQ(internal::is_readable_layout(stored, current), is_readable) << from << " " << to;
    EXPECT_FALSE(internal::is_same_layout(stored, current)) << from << " " << to;
    EXPECT_TRUE(internal::is_same_layout("vector<json>", current));
    EXPECT_FALSE(internal::is_readable_layout("vector<json@2>", current));
  }
  EXPECT_FALSE(internal::is_readable_layout("aggregate<integer>", "aggregate<long>"));
}

TEST(VariantSerde, WritesTheIndexAndAnElement) {
  using std::string_literals::operator""s;
  using Either = std::variant<std::int16_t, std::string, std::optional<bool>>;
  for (const auto& [value, bytes, json] : {std::tuple(Either(std::int16_t{1}), "\0\3\0\1"s, "1"),
                                           std::tuple(Either("xy"s), "\1\3xy"s, "\"xy\""),
                                           std::tuple(Either(std::nullopt), "\2\0"s, "null")}) {
    std::string written;
    Serde<Either>::write(value, written);
    EXPECT_EQ(written, bytes);
    EXPECT_TRUE(Serde<Either>::read(bytes).value() == value);
    EXPECT_EQ(state::value_json(internal::layout_of<Either>(), bytes), json);
    EXPECT_FALSE(Serde<Either>::read(bytes + "x").ok());
  }
  EXPECT_FALSE(Serde<Either>::read("\3\1").ok());
  EXPECT_FALSE(Serde<Either>::read("").ok());
}

}  // namespace weir::described_json_test
