#include "tests/avro/support.h"

namespace weir::avro::value_test {

using test::decimal;
using test::hex_of;
using test::logical;
using test::record;
using ::testing::HasSubstr;

TEST(AvroValue, ConvertsExtremeValuesToJsonAndBack) {
  const std::array<std::string, 3> cases[] = {
      {"'long'", "feffffffffffffffff01", "9223372036854775807"},
      {"'long'", "ffffffffffffffffff01", "-9223372036854775808"},
      {"'double'", "0000000000000080", "-0.0"},
      {"'double'", "000000000000f0ff", "'-Infinity'"},
      {"'float'", "0000c07f", "'NaN'"},
      {"'float'", "cdcccc3d", "0.1"},
      {decimal(38, 10), "204b3b4ca85a86c47a098a223fffffffff",
       "'9999999999999999999999999999.9999999999'"},
      {decimal(5, 4), "0280", "'-0.0128'"},
      {decimal(5, 0), "040080", "'128'"},
      {logical("int", "date"), "01", "'1969-12-31'"},
      {logical("int", "date"), "feffffff0f", "2147483647"},
      {logical("int", "time-millis"), "01", "-1"},
      {logical("long", "timestamp-micros"), "01", "'1969-12-31T23:59:59.999999Z'"},
      {logical("long", "timestamp-nanos"), "ffffffffffffffffff01",
       "'1677-09-21T00:12:43.145224192Z'"},
      {"{'type':'fixed','name':'U','size':16,'logicalType':'uuid'}",
       "00112233445566778899aabbccddeeff", "'00112233-4455-6677-8899-aabbccddeeff'"},
      {"{'type':'fixed','name':'D','size':12,'logicalType':'duration'}", "0100000002000000ffffffff",
       "{'months':1,'days':2,'milliseconds':4294967295}"},
      {"{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':4,'scale':2}",
       "ffff06", "'-2.50'"},
      {"['string','bytes']", "020261", "{'bytes':'a'}"},
      {"['null','string','long']", "0402", "1"}};
  for (const auto& [type, hex, json] : cases) {
    EXPECT_EQ(test::show(type, hex), json);
    EXPECT_EQ(hex_of(type, json), hex);
  }
}

TEST(AvroValue, AcceptsOtherExactForms) {
  EXPECT_EQ(hex_of(decimal(38, 10), "9999999999999999999999999999.9999999999"),
            "204b3b4ca85a86c47a098a223fffffffff");
  EXPECT_EQ(hex_of("['null'," + decimal(4, 2) + "]", "25e-1"), "020400fa");
  EXPECT_EQ(hex_of("'int'", "1.0"), "02");
  EXPECT_EQ(hex_of(logical("long", "timestamp-millis"), "'1970-01-01T02:00:01+02:00'"), "d00f");
  EXPECT_EQ(hex_of("['null','string']", "{'string':'a'}"), "020261");
  EXPECT_EQ(hex_of("['int','long']", "4294967296"), "028080808020");
  EXPECT_EQ(
      hex_of(record("{'name':'a','type':['int','null']},{'name':'b','type':'int','default':2}"),
             "{}"),
      "0204");
}

TEST(AvroValue, RefusesJsonThatItWouldChange) {
  const std::pair<std::string, std::string> cases[] = {
      {"'int'", "2147483648"},
      {"'long'", "9223372036854775808"},
      {"'long'", "1.5"},
      {"'float'", "1e60"},
      {"'string'", "1"},
      {"'boolean'", "'true'"},
      {decimal(4, 2), "'1.234'"},
      {decimal(4, 2), "100"},
      {decimal(4, 2), "1e-999999999"},
      {logical("long", "timestamp-millis"), "'2026-01-01T00:00:00.0001Z'"},
      {logical("long", "timestamp-nanos"), "'3000-01-01'"},
      {logical("long", "local-timestamp-millis"), "'2026-01-01T00:00:00+01:00'"},
      {logical("int", "date"), "'2026-01-01T10:00'"},
      {"{'type':'fixed','name':'F','size':2}", "'a'"},
      {"['null','int']", "'a'"}};
  for (const auto& [type, json] : cases) {
    EXPECT_THAT(hex_of(type, json), HasSubstr("does not fit")) << type << json;
  }
  const std::string outer =
      record("{'name':'a','type':['null'," + record("{'name':'b','type':'int'}", "S") + "]}");
  EXPECT_THAT(hex_of(outer, "{'a':{}}"), HasSubstr("field a.b: it is missing"));
  EXPECT_THAT(hex_of(outer, "{'a':{'bb':1}}"),
              HasSubstr("a.b: it is missing and has no default, and record S has no field \"bb\""));
  EXPECT_THAT(hex_of(outer, "{'typo':1}"), HasSubstr("record R has no field \"typo\""));
}

TEST(AvroValue, BoundsTheSearchInAmbiguousUnions) {
  const std::string type =
      record("{'name':'a','type':['R'," + record("{'name':'a','type':['R','S']}", "S") + "]}");
  std::string json = "1";
  for (int i = 0; i < 60; ++i) {
    json = fmt::format("{{'a':{}}}", json);
  }
  EXPECT_THAT(hex_of(type, json), HasSubstr("cannot convert JSON"));
}

TEST(AvroValue, GivesAccessToItsParts) {
  const Value value =
      Value::from_json(
          test::schema(
              record("{'name':'tags','type':{'type':'map','values':'float'}},"
                     "{'name':'list','type':{'type':'array','items':['null','long']}},"
                     "{'name':'side','type':{'type':'enum','name':'E','symbols':['A','B']}},"
                     "{'name':'text','type':'string'},{'name':'ok','type':'boolean'}")),
          R"({"tags":{"y":2,"x":0.5},"list":[null,7],"side":"B","text":"a\"b","ok":true})")
          .value();
  EXPECT_EQ(value["tags"]["y"].as_double(), 2.0);
  EXPECT_EQ(value["tags"].entries().at(0).first, "x");
  EXPECT_TRUE(value["list"].items().at(0).is_null());
  EXPECT_EQ(value["list"].items().at(1).as_long(), 7);
  EXPECT_EQ(value["list"].to_text(), "[null,7]");
  EXPECT_EQ(value["side"].as_string(), "B");
  EXPECT_EQ(value["text"].to_text(), "a\"b");
  EXPECT_EQ(value["ok"].as_bool(), true);
  EXPECT_EQ(value["text"].as_long(), std::nullopt);
  EXPECT_FALSE(value["absent"]["deeper"].exists());
  EXPECT_EQ(Value().to_json(), "null");
}

}  // namespace weir::avro::value_test
