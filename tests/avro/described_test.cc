#include "tests/avro/support.h"

#include <weir/state/schemas/avro_stored.h>
#include <weir/state/schemas/described_avro.h>
#include <weir/state/serde_text.h>

#include <unordered_map>
#include <unordered_set>

namespace weir::avro::described_test {

enum class Side { kBuy = 5, kSell = -1 };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)

struct Line {
  std::string item;
  std::int64_t cents = 0;
  friend bool operator==(const Line&, const Line&) = default;
};
BOOST_DESCRIBE_STRUCT(Line, (), (item, cents))

struct Order {
  std::uint8_t count = 0;
  Side side = Side::kBuy;
  std::optional<Line> line = Line{"initial"};
  std::variant<std::monostate, double, Bytes> extra;
  std::map<std::string, std::vector<bool>> flags;
  std::chrono::sys_seconds at;
  std::chrono::sys_days day;
  std::chrono::microseconds took{};
  Decimal<4, 2> price;
  std::vector<Order> parts;
  bool operator==(const Order&) const = default;
};
BOOST_DESCRIBE_STRUCT(Order, (), (count, side, line, extra, flags, at, day, took, price, parts))

struct Key {
  std::unordered_map<std::string, std::uint64_t> map;
  std::unordered_set<int> set;
};
BOOST_DESCRIBE_STRUCT(Key, (), (map, set))

struct Renamed {
  std::chrono::sys_time<std::chrono::microseconds> at;
  std::string currency;
  std::int16_t total = 0;
  std::optional<Side> side;
};
BOOST_DESCRIBE_STRUCT(Renamed, (), (at, currency, total, side))

struct Mistyped {
  int a = 0;
};
BOOST_DESCRIBE_STRUCT(Mistyped, (), (a))

}  // namespace weir::avro::described_test

template <>
struct weir::avro::Traits<weir::avro::described_test::Side> {
  static constexpr std::string_view kDefault = "BUY";
  static constexpr MemberOptions kMembers[] = {{.member = "kBuy", .name = "BUY"}};
};
template <>
struct weir::avro::Traits<weir::avro::described_test::Renamed> {
  static constexpr std::string_view kName = "shop.Sale";
  static constexpr std::string_view kAlias = "R";
  static constexpr MemberOptions kMembers[] = {
      {.member = "currency", .default_json = R"("EUR")"},
      {.member = "total", .name = "totalCents", .alias = "cents"}};
};
template <>
struct weir::avro::Traits<weir::avro::described_test::Mistyped> {
  static constexpr MemberOptions kMembers[] = {{.member = "b", .name = "c"}};
};

namespace weir::avro::described_test {

using test::error_of;
using test::quotes;
using test::record;
using ::testing::HasSubstr;

template <class T>
std::string encoded(const T& value) {
  std::string bytes = "before";
  const Status written = encode(value, bytes);
  EXPECT_TRUE(written.ok() || bytes == "before");
  return written.ok() ? testing::to_hex(bytes.substr(6)) : error_of(written);
}

template <class T>
Result<T> read_as(const std::string& writer, std::string_view json) {
  const Schema schema = test::schema(writer);
  WEIR_TRY_ASSIGN(const Resolver resolver, Resolver::create(*schema_of<T>(), schema));
  return decode<T>(resolver, Value::from_json(schema, quotes(json))->bytes());
}

// As confluent-kafka's serializer writes it.
TEST(DescribedAvro, WritesARecordInDeclarationOrder) {
  EXPECT_EQ(schema_of<Line>()->json(),
            quotes("{'name':'Line','type':'record','fields':[{'name':'item','type':'string'},"
                   "{'name':'cents','type':'long'}]}"));
  EXPECT_EQ(encoded(Line{"tea", 250}), "06746561f403");
}

TEST(DescribedAvro, WritesAndReadsEveryKindOfMember) {
  Order order{.count = 255,
              .side = Side::kSell,
              .line = std::nullopt,
              .extra = Bytes{"\xff"},
              .flags = {{"k", {true, false}}},
              .at = std::chrono::sys_seconds(std::chrono::seconds(86'400)),
              .day = std::chrono::sys_days(std::chrono::days(-1)),
              .took = std::chrono::microseconds(7),
              .price = {-250}};
  order.parts.emplace_back().extra = 0.5;
  const std::string bytes = testing::from_hex(encoded(order));
  const Resolver resolver(*schema_of<Order>());
  EXPECT_EQ(Value::decode(resolver, bytes)->to_json(),
            quotes("{'count':255,'side':'kSell','line':null,'extra':{'bytes':{'hex':'ff'}},"
                   "'flags':{'k':[true,false]},'at':'1970-01-02T00:00:00.000Z','day':'1969-12-31',"
                   "'took':7,'price':'-2.50','parts':[{'count':0,'side':'BUY',"
                   "'line':{'item':'initial','cents':0},'extra':{'double':0.5},'flags':{},"
                   "'at':'1970-01-01T00:00:00.000Z','day':'1970-01-01','took':0,'price':'0.00',"
                   "'parts':[]}]}"));
  Order read = decode<Order>(resolver, bytes).value();
  EXPECT_TRUE(read == order);
  ASSERT_TRUE(decode_into(resolver, testing::from_hex(encoded(Order())), read).ok());
  EXPECT_TRUE(read == Order());
}

TEST(DescribedAvro, GivesEqualKeysEqualBytes) {
  EXPECT_EQ(encoded(Key{{{"b", 1}, {"a", 2}, {"ab", 3}}, {3, 1, 2}}),
            "0602610404616206026202000602040600");
  EXPECT_EQ(encoded(Key{{{"ab", 3}, {"a", 2}, {"b", 1}}, {2, 1, 3}}),
            "0602610404616206026202000602040600");
}

TEST(DescribedAvro, ResolvesAnotherWriterWithItsTraits) {
  const std::string at = "{'name':'at','type':" + test::logical("long", "timestamp-millis") + "}";
  const std::string writer = record(
      "{'name':'side','type':{'type':'enum','name':'Side','symbols':['NEW']}},"
      "{'name':'cents','type':'int'},{'name':'dropped','type':'string'}," +
      at);
  const Renamed sale =
      read_as<Renamed>(writer, "{'side':'NEW','cents':7,'dropped':'x','at':5}").value();
  EXPECT_EQ(sale.at.time_since_epoch().count(), 5000);
  EXPECT_EQ(sale.currency, "EUR");
  EXPECT_EQ(sale.total, 7);
  EXPECT_EQ(sale.side, Side::kBuy);
  EXPECT_THAT(
      error_of(read_as<Renamed>(writer, "{'side':'NEW','cents':40000,'dropped':'','at':5}")),
      HasSubstr("field total: 40000 does not fit"));
  EXPECT_THAT(error_of(read_as<Renamed>(record(at), "{'at':5}")), HasSubstr("no field totalCents"));
}

TEST(DescribedAvro, NeverRoundsATime) {
  EXPECT_THAT(error_of(read_as<std::chrono::sys_seconds>(test::logical("long", "timestamp-millis"),
                                                         "1500")),
              HasSubstr("finer unit"));
}

TEST(DescribedAvro, RefusesValuesThatCouldNotBeReadBack) {
  EXPECT_THAT(encoded(Line{"\xff"}), HasSubstr("field item: a string is not UTF-8"));
  EXPECT_THAT(encoded(Key{{{"a", UINT64_MAX}}, {}}), HasSubstr("does not fit an Avro long"));
  EXPECT_THAT(encoded(Order{.side = Side{2}}), HasSubstr("enum value 2 has no name"));
  EXPECT_THAT(encoded(Order{.price = {10'000}}), HasSubstr("more than 4 digits"));
  EXPECT_THAT(encoded(std::vector<std::monostate>(100'000)), HasSubstr("too many"));
  Order deep;
  Order* last = &deep;
  for (int i = 0; i < 128; ++i) {
    last = &last->parts.emplace_back();
  }
  EXPECT_THAT(encoded(deep), HasSubstr("nested too deeply"));
}

TEST(DescribedAvro, ReportsAMistakeInItsTraits) {
  EXPECT_THAT(error_of(schema_of<Mistyped>()), HasSubstr("of Mistyped: kMembers names 'b'"));
  std::string bytes;
  EXPECT_THROW(StoredSerde<Mistyped>::write({}, bytes), SerdeError);
}

// The id is fastavro's CRC-64-AVRO fingerprint, because the schema has no logical types.
TEST(StoredAvro, HasTheSameBytesForAStructAndAGenericValue) {
  std::string bytes;
  StoredSerde<Line>::write({"tea", 250}, bytes);
  EXPECT_EQ(testing::to_hex(bytes), "a1fd7e8f02fd3eb62a06746561f403");
  const std::string layout = StoredSerde<Line>::type_layout();
  EXPECT_EQ(layout, "avro<Line,fd7e8f02fd3eb62a>");
  const Schema documented = test::schema(
      record("{'name':'item','type':'string','doc':'x'},{'name':'cents','type':'long'}", "Line"));
  const std::string json = R"({"item":"tea","cents":250})";
  std::string generic;
  StoredValueSerde::write(Value::from_json(documented, json).value(), generic);
  EXPECT_EQ(generic, bytes);
  EXPECT_EQ(StoredValueSerde::read(bytes)->to_json(), json);
  EXPECT_EQ(state::value_json(layout, bytes), json);
  EXPECT_EQ(state::value_bytes(layout, json).value(), bytes);
}

TEST(StoredAvro, RefusesBytesOfAnUnknownSchemaOrAnotherSerde) {
  const auto read = [](std::string_view hex) {
    return error_of(StoredSerde<Line>::read(testing::from_hex(hex)));
  };
  EXPECT_THAT(read("a1 0123456789abcdef 00"), HasSubstr("schema 0123456789abcdef is not in"));
  EXPECT_THAT(read("00 00000001 06746561f403"), HasSubstr("schema registry's prefix"));
  EXPECT_THAT(read(""), HasSubstr("another serde"));
}

}  // namespace weir::avro::described_test
