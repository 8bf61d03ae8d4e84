#include "tests/avro/support.h"

namespace weir::avro::schema_test {

using test::error_of;
using test::quotes;
using test::record;
using test::schema;
using ::testing::HasSubstr;

// From the test vectors of the Avro project (share/test/data/schema-tests.txt).
TEST(AvroSchema, HasTheFingerprintsOfTheSpecification) {
  EXPECT_EQ(Schema().fingerprint(), 7195948357588979594U);
  EXPECT_EQ(schema("{'type':'int'}").fingerprint(), 8247732601305521295U);
  EXPECT_EQ(schema("{'type':'int'}").canonical_form(), R"("int")");
}

TEST(AvroSchema, ResolvesNamesInTheirNamespace) {
  const Schema parsed = schema(
      "{'type':'record','name':'A','namespace':'x','fields':["
      "{'name':'b','type':{'type':'fixed','name':'y.B','namespace':'ignored','size':1}},"
      "{'name':'c','type':{'type':'enum','name':'C','symbols':['S']}},"
      "{'name':'d','type':{'type':'fixed','name':'D','namespace':'','size':2}},"
      "{'name':'e','type':['null','A','x.C','y.B',{'type':'D'}]}]}");
  EXPECT_EQ(parsed.canonical_form(),
            quotes("{'name':'x.A','type':'record','fields':["
                   "{'name':'b','type':{'name':'y.B','type':'fixed','size':1}},"
                   "{'name':'c','type':{'name':'x.C','type':'enum','symbols':['S']}},"
                   "{'name':'d','type':{'name':'D','type':'fixed','size':2}},"
                   "{'name':'e','type':['null','x.A','x.C','y.B','D']}]}"));
}

TEST(AvroSchema, InlinesItsReferences) {
  const std::string money = quotes(
      record("{'name':'at','type':{'type':'int','logicalType':'date'},'default':3}", "Money"));
  const std::vector<std::string> references{
      money, quotes(record("{'name':'price','type':'Money'}", "s.Line")), money};
  const std::string order = quotes(
      record("{'name':'a','type':'Line','aliases':['z']},{'name':'b','type':'Money'}", "s.O"));
  EXPECT_THAT(error_of(Schema::parse(order)), HasSubstr("field 'a' of s.O: the type 'Line'"));
  const Schema parsed = Schema::parse(order, references).value();
  const Schema alone = Schema::parse(parsed.json()).value();
  EXPECT_EQ(alone.id(), parsed.id());
  EXPECT_THAT(alone.root().fields[0].aliases, ::testing::ElementsAre("z"));
  EXPECT_EQ(Value::from_json(alone, R"({"a":{"price":{}},"b":{}})")->to_json(),
            quotes("{'a':{'price':{'at':'1970-01-04'}},'b':{'at':'1970-01-04'}}"));
}

TEST(AvroSchema, IdCoversLogicalTypesButNotDefaults) {
  const Schema millis = schema(test::logical("long", "timestamp-millis"));
  const Schema micros = schema(test::logical("long", "timestamp-micros"));
  EXPECT_EQ(millis.fingerprint(), micros.fingerprint());
  EXPECT_NE(millis.id(), micros.id());
  EXPECT_EQ(schema(record("{'name':'a','type':'int','default':1,'doc':'x'}")).id(),
            schema(record("{'type':{'type':'int'},'name':'a'}")).id());
}

TEST(AvroSchema, IgnoresInvalidLogicalTypes) {
  for (const std::string& text :
       {test::logical("string", "date"), test::logical("long", "unknown"), test::decimal(2, 3),
        test::logical("bytes", "decimal"),
        std::string("{'type':'fixed','name':'F','size':1,'logicalType':'decimal','precision':3}"),
        std::string("{'type':'fixed','name':'F','size':11,'logicalType':'duration'}")}) {
    EXPECT_EQ(schema(text).root().logical, Logical::kNone) << text;
  }
}

TEST(AvroSchema, NamesThePlaceOfAnError) {
  const std::pair<std::string, std::string> cases[] = {
      {"{'type':", "invalid JSON"},
      {"7", "not 7"},
      {"['int','int']", "two branches of type int"},
      {"['int',['null']]", "cannot directly contain a union"},
      {"{'type':'array'}", "has no \"items\""},
      {"{'type':'record','name':'int','fields':[]}", "not a primitive type"},
      {"{'type':'record','name':'R'}", "record R: \"fields\" must be an array"},
      {"{'type':'fixed','name':'F','size':-1}", "fixed F: \"size\""},
      {"{'type':'enum','name':'E','symbols':['A','A']}", "symbol 'A' is repeated"},
      {"{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "not one of the symbols"},
      {record("{'name':'a','type':'int'},{'name':'a','type':'int'}"), "field 'a' of R: the record"},
      {record("{'name':'1a','type':'int'}"), "field '1a' of R"},
      {record("{'name':'a','type':" + record("") + "}"), "R is defined twice"},
      {std::string(100'000, '['), "nested too deeply"}};
  for (const auto& [text, message] : cases) {
    EXPECT_THAT(error_of(Schema::parse(quotes(text))), HasSubstr(message));
  }
}

TEST(AvroSchema, ReadsValuesDespiteAnInvalidDefault) {
  const std::string text = record("{'name':'a','type':'string','default':null}");
  EXPECT_THAT(error_of(schema(text).check_defaults()),
              HasSubstr("field 'a' of R does not fit: null does not fit string"));
  EXPECT_EQ(test::show(text, "0278"), "{'a':'x'}");
  EXPECT_THAT(test::resolve(text, record(""), ""), HasSubstr("no valid default"));
  EXPECT_FALSE(schema(record("{'name':'a','type':'R','default':{}}")).check_defaults().ok());
}

TEST(AvroSchema, RefusesDefaultsThatGrowExponentially) {
  std::string text = record("{'name':'a','type':'string','default':'text'}", "R0");
  for (int i = 1; i < 60; ++i) {
    text = record(fmt::format("{{'name':'a','type':{},'default':{{}}}},"
                              "{{'name':'b','type':'R{}','default':{{}}}}",
                              text, i - 1),
                  fmt::format("R{}", i));
  }
  EXPECT_THAT(error_of(Schema::parse(quotes(text))), HasSubstr("too large"));
}

}  // namespace weir::avro::schema_test
