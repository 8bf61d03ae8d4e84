#include "tests/avro/support.h"

namespace weir::avro::resolver_test {

using test::decimal;
using test::logical;
using test::record;
using test::resolve;
using test::schema;
using test::show;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(AvroResolver, ReadsEnumsBySymbol) {
  const std::string writer = "{'type':'enum','name':'E','symbols':['A','B','C']}";
  const std::string fewer = "{'type':'enum','name':'E','symbols':['C','A']}";
  EXPECT_EQ(resolve(fewer, writer, "00"), "'A'");
  EXPECT_THAT(resolve(fewer, writer, "02"), HasSubstr("has no symbol B"));
  EXPECT_THAT(incompatibilities(schema(fewer), schema(writer)), ElementsAre(HasSubstr("symbol B")));
  EXPECT_EQ(resolve("{'type':'enum','name':'E','symbols':['X','Y'],'default':'Y'}", writer, "00"),
            "'Y'");
}

TEST(AvroResolver, MatchesRecordsByShortNameOrAlias) {
  EXPECT_EQ(resolve(record("", "a.R"), record("", "b.R"), ""), "{}");
  EXPECT_EQ(resolve("{'type':'record','name':'S','aliases':['R'],'fields':[]}", record(""), ""),
            "{}");
  EXPECT_THAT(resolve(record("", "S"), record("", "b.R"), ""), HasSubstr("name or alias b.R"));
}

TEST(AvroResolver, PrefersAFieldNameToAnAlias) {
  EXPECT_EQ(resolve(record("{'name':'b','type':'int','aliases':['a'],'default':9},"
                           "{'name':'a','type':'int'}"),
                    record("{'name':'a','type':'int'}"), "02"),
            "{'b':9,'a':1}");
}

TEST(AvroResolver, AppliesDefaultsOfBytesAndLogicalTypes) {
  const std::string reader = record(R"({'name':'raw','type':'bytes','default':'\u00ff\u0000'},)"
                                    "{'name':'at','type':" +
                                    logical("long", "timestamp-millis") +
                                    ",'default':1000},{'name':'price','type':" + decimal(4, 2) +
                                    R"(,'default':'\u00ff\u0006'},)" +
                                    "{'name':'either','type':['null','int'],'default':4}");
  EXPECT_EQ(resolve(reader, record(""), ""),
            "{'raw':{'hex':'ff00'},'at':'1970-01-01T00:00:01.000Z','price':'-2.50','either':4}");
}

TEST(AvroResolver, ResolvesUnions) {
  EXPECT_EQ(resolve("['double','int']", "'int'", "06"), "{'int':3}");
  EXPECT_EQ(resolve("['null','double']", "'int'", "06"), "3.0");
  EXPECT_EQ(resolve("'long'", "['null','int']", "0206"), "3");
  EXPECT_THAT(resolve("'long'", "['null','int']", "00"), HasSubstr("optional"));
  EXPECT_EQ(resolve("[" + record("", "a.R") + "," + record("", "b.R") + "]", record("", "b.R"), ""),
            "{'b.R':{}}");
}

TEST(AvroResolver, PromotesBytesToStringOnlyIfTheyAreText) {
  EXPECT_EQ(resolve("'string'", "'bytes'", "0261"), "'a'");
  EXPECT_THAT(resolve("'string'", "'bytes'", "02ff"), HasSubstr("not UTF-8"));
}

TEST(AvroResolver, ConvertsOrRefusesAnotherUnit) {
  const std::string millis = logical("long", "timestamp-millis");
  const std::string micros = logical("long", "timestamp-micros");
  EXPECT_EQ(resolve(micros, millis, "d00f"), "'1970-01-01T00:00:01.000000Z'");
  EXPECT_THAT(resolve(micros, millis, "feffffffffffffffff01"), HasSubstr("out of range"));
  EXPECT_THAT(resolve(millis, micros, "d00f"), HasSubstr("writer's logical type, unit"));
  EXPECT_EQ(resolve(logical("long", "time-micros"), logical("int", "time-millis"), "02"),
            "'00:00:00.001000'");
  for (const std::string& other :
       {logical("int", "date"), logical("long", "local-timestamp-millis")}) {
    EXPECT_THAT(resolve(millis, other, "02"), HasSubstr("cannot be read as"));
  }
  EXPECT_THAT(incompatibilities(schema(micros), schema(millis)), ElementsAre(HasSubstr("unit")));
  EXPECT_THAT(incompatibilities(schema(micros), schema(millis), Rules::kConverting), IsEmpty());
}

TEST(AvroResolver, KeepsTheScaleOfADecimal) {
  EXPECT_EQ(resolve(decimal(6, 2), decimal(4, 2), "0400fa"), "'2.50'");
  EXPECT_THAT(resolve(decimal(6, 3), decimal(4, 2), "0400fa"), HasSubstr("cannot be read as"));
  EXPECT_THAT(resolve(decimal(3, 2), decimal(4, 2), "0400fa"), HasSubstr("cannot be read as"));
  EXPECT_THAT(resolve("'string'", decimal(4, 2), "0241"), HasSubstr("cannot be read as"));
  EXPECT_EQ(resolve(decimal(6, 2),
                    "{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':6,"
                    "'scale':2}",
                    "ffff06"),
            "'-2.50'");
}

TEST(AvroResolver, ListsEveryIncompatibility) {
  EXPECT_THAT(
      incompatibilities(schema(record("{'name':'a','type':'int'},{'name':'b','type':'int'}")),
                        schema(record("{'name':'a','type':'long'}"))),
      ElementsAre(HasSubstr("no field b in R"),
                  HasSubstr("field a of R: the writer's long cannot be read as int")));
}

TEST(AvroResolver, GivesEqualValuesEqualBytes) {
  const auto normalized = [](std::string_view type, std::string_view hex) {
    return testing::to_hex(Value::decode(Resolver(schema(type)), testing::from_hex(hex))->bytes());
  };
  // A block with a negative count and its size, then another block, and a padded number.
  EXPECT_EQ(normalized("{'type':'array','items':'int'}", "03 04 02 04  02 8600  00"), "0602040600");
  // b=1, a=2, b=3
  EXPECT_EQ(normalized("{'type':'map','values':'int'}", "04 026202 026104 02 026206 00"),
            "0402610402620600");
  EXPECT_EQ(normalized(decimal(9, 0), "06 ffffff"), "02ff");
}

TEST(AvroResolver, RefusesMalformedBytes) {
  const std::array<const char*, 3> cases[] = {
      {"'int'", "8080808010", "more than 32 bits"},
      {"'long'", "ffffffffffffffffff02", "too long"},
      {"'long'", "80", "truncated"},
      {"'long'", "0000", "1 bytes follow"},
      {"'boolean'", "02", "neither 0 nor 1"},
      {"'bytes'", "01", "negative"},
      {"'string'", "feffffffffffffff7f", "end inside"},
      {"['null','int']", "01", "index -1"},
      {"{'type':'array','items':'int'}", "ffffffffffffffffff01 00", "too many"}};
  for (const auto& [type, hex, message] : cases) {
    EXPECT_THAT(show(type, hex), HasSubstr(message));
  }
  EXPECT_THAT(
      show(record("{'name':'a','type':" + record("{'name':'b','type':'int'}", "S") + "}"), ""),
      HasSubstr("cannot read Avro record R: field a.b: a number is truncated"));
}

TEST(AvroResolver, LimitsTheDepth) {
  const std::string list = record("{'name':'next','type':['null','R']}");
  const auto nested = [](std::size_t links) {
    return testing::to_hex(std::string(links, '\2')) + "00";
  };
  EXPECT_THAT(show(list, nested(255)), ::testing::StartsWith("{'next':{'next':"));
  EXPECT_THAT(show(list, nested(256)), HasSubstr("nested too deeply"));
  EXPECT_THAT(resolve(record(""), list, nested(200'000)), HasSubstr("nested too deeply"));
  EXPECT_THAT(show(record("{'name':'self','type':'R'}"), ""), HasSubstr("nested too deeply"));
}

TEST(AvroResolver, LimitsItemsThatTakeNoBytes) {
  const std::string nulls = "{'type':'array','items':'null'}";
  EXPECT_EQ(show(nulls, "0400"), "[null,null]");
  EXPECT_THAT(show(nulls, "80808001 00"), HasSubstr("too many"));
  EXPECT_THAT(
      resolve(record(""), record("{'name':'a','type':" + nulls + "}"), "8080808080808001 00"),
      HasSubstr("too many"));
  std::string doubling = record("", "R0");
  for (int i = 1; i < 60; ++i) {
    doubling =
        record(fmt::format("{{'name':'a','type':{}}},{{'name':'b','type':'R{}'}}", doubling, i - 1),
               fmt::format("R{}", i));
  }
  EXPECT_THAT(show(doubling, ""), HasSubstr("too many"));
}

TEST(AvroResolver, LimitsTheSizeBeforeAndAfterResolution) {
  EXPECT_THAT(show("'string'", "06616161", {.bytes_max = 3}), HasSubstr("more than 3 bytes"));
  const auto array_of = [](std::string_view fields) {
    return "{'type':'array','items':" + record(fields) + "}";
  };
  EXPECT_THAT(resolve(array_of("{'name':'a','type':'string','default':'text'}"), array_of(""),
                      "7e00", {.bytes_max = 100}),
              HasSubstr("resolved value has more than 100 bytes"));
}

}  // namespace weir::avro::resolver_test
