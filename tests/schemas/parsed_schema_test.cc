#include "tests/schemas/fake_registry.h"
#include "tests/schemas/outcome.h"
#include "tests/support/hex.h"

#include <weir/state/schemas/parsed_schema.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::parsed_schema_test {

using ::testing::Contains;
using ::testing::ElementsAre;
using testing::from_hex;
using ::testing::HasSubstr;
using testing::is_error;
using testing::outcome;
using Type = SchemaField::Type;
constexpr SchemaFormat kAvro = SchemaFormat::kAvro;
constexpr SchemaFormat kProtobuf = SchemaFormat::kProtobuf;
constexpr SchemaFormat kJson = SchemaFormat::kJsonSchema;

ParsedSchemaHandle parse(SchemaFormat format, const std::string& text) {
  return ParsedSchema::parse({format, text, {}}).value();
}
ParsedSchemaHandle proto3(const std::string& body) {
  return parse(kProtobuf, "syntax = 'proto3'; " + body);
}
std::string parse_outcome(SchemaFormat format, const std::string& text) {
  return outcome(ParsedSchema::parse({format, text, {}}).status());
}
std::string json_of(const ParsedSchema& schema, const std::string& payload) {
  std::string json;
  const Status status = schema.to_json(payload, {}, json);
  return status.ok() ? json : outcome(status);
}
std::string payload_of(const ParsedSchema& schema, const std::string& json) {
  std::string payload;
  const Status status = schema.from_json(json, {}, payload);
  return status.ok() ? payload : outcome(status);
}
std::string repeated(std::string_view text, int count) {
  std::string result;
  for (int i = 0; i < count; ++i) {
    result += text;
  }
  return result;
}

TEST(ParsedSchema, ResolvesIndirectReferencesOnce) {
  testing::FakeRegistry registry;
  const SchemaReference cents{"Cents", "cents", 1};
  registry.add("cents", {kAvro, R"({"type":"fixed","name":"Cents","size":1})", {}});
  registry.add("price",
               {kAvro,
                R"({"type":"record","name":"Price","fields":[{"name":"c","type":"Cents"}]})",
                {cents}});
  const auto schema = ParsedSchema::parse(
      {kAvro, R"({"type":"array","items":["Price","Cents"]})", {{"Price", "price", 1}, cents}},
      registry);
  EXPECT_EQ(outcome(schema.status()), "OK");
  EXPECT_EQ(registry.calls, 2);
}

TEST(ParsedSchema, TellsABadReferenceFromAnOutage) {
  testing::FakeRegistry registry;
  const SchemaDefinition cyclic{kJson, "{}", {{"self", "a", 1}}};
  const auto parsed = [&] { return outcome(ParsedSchema::parse(cyclic, registry).status()); };
  EXPECT_THAT(parsed(), is_error(Errc::kInvalidArgument, "does not exist"));
  registry.add("a", cyclic);
  EXPECT_THAT(parsed(), is_error(Errc::kInvalidArgument, "cycle"));
  registry.failure = Errc::kUnavailable;
  EXPECT_THAT(parsed(), is_error(Errc::kUnavailable, ""));
}

TEST(ParsedSchema, RefusesInvalidSchemas) {
  const std::string p = "syntax = 'proto3'; ";
  const std::tuple<SchemaFormat, std::string, std::string> cases[] = {
      {kProtobuf, "", "neither"},
      {kProtobuf, "not Base64!", "neither"},
      {kProtobuf, p + "message A { int32 a = ; }", "line 1"},
      {kProtobuf, p + "message A { B b = 1; }", "not defined"},
      {kProtobuf, p + "import 'other.proto';", "add a reference"},
      {kProtobuf, p + repeated("message A {", 50'000), "nested"},
      {kProtobuf, p + "package a" + repeated(".a", 50'000) + ";", "too long"},
      {kJson, "{", "invalid JSON Schema"},
      {kJson, "7", "number"},
      {kJson, R"({"type":"text"})", "keyword type"},
      {kJson, R"({"properties":{"a":{"maxLength":"7"}}})", "keyword maxLength"},
      {kJson, R"({"$ref":"other.json"})", "references"},
      {kJson, R"({"$ref":"#"})", "itself"},
      {kJson, R"({"anyOf":[{"not":{"$ref":"#"}}]})", "itself"},
      {kJson, repeated(R"({"items":)", 50'000) + "{}" + repeated("}", 50'000), "deep"},
      {kJson, repeated(" ", 5 << 20) + "{}", "bytes"},
      {kAvro, R"({"type":"record"})", ""}};
  for (const auto& [format, text, cause] : cases) {
    EXPECT_THAT(parse_outcome(format, text), is_error(Errc::kInvalidArgument, cause))
        << text.substr(0, 80);
  }
}

TEST(ParsedSchema, NormalFormIgnoresOnlyTheLayout) {
  const auto avro = [](const char* text) { return parse(kAvro, text)->normal_form(); };
  EXPECT_EQ(avro(R"({"type": "string"})"), avro(R"("string")"));
  EXPECT_EQ(avro(R"({"type":"array","items":"int"})"), avro(R"({ "items":"int", "type":"array"})"));
  EXPECT_NE(avro(R"({"type":"int","logicalType":"date"})"), avro(R"("int")"));
  const std::string plain = proto3("message A { int32 a_b = 1; }")->normal_form();
  EXPECT_EQ(proto3("message A {\n int32 a_b=1 [json_name='aB']; // note\n}")->normal_form(), plain);
  EXPECT_NE(proto3("message A { int32 a_b = 2; }")->normal_form(), plain);
}

TEST(ProtobufSchema, KeepsItsMessageIndexesInBothForms) {
  const auto original = proto3(R"(package p; import "google/type/date.proto";
      import "confluent/meta.proto"; import "confluent/type/decimal.proto";
      message A { map<string, int32> m = 1; message B { optional google.type.Date d = 1; }
                  map<int32, B> n = 2;
                  confluent.type.Decimal e = 3 [(confluent.field_meta) = {doc: "price"}]; })");
  const auto from_base64 = parse(kProtobuf, original->serialized());
  EXPECT_THAT(from_base64->text(), HasSubstr("message A {"));
  const auto printed = parse(kProtobuf, from_base64->text());
  for (const auto& schema : {original, from_base64, printed}) {
    EXPECT_THAT(schema->find_message("B").value(), ElementsAre(0, 1));
    EXPECT_EQ(schema->normal_form(), original->normal_form());
  }
  EXPECT_THAT(outcome(original->find_message("C").status()),
              is_error(Errc::kInvalidArgument, "no message 'C'"));
}

TEST(ProtobufSchema, KnowsTheImportsThatClientsDoNotRegister) {
  for (const char* name : {"calendar_period", "color", "date", "datetime", "dayofweek", "decimal",
                           "expr", "fraction", "interval", "latlng", "localized_text", "money",
                           "month", "phone_number", "postal_address", "quaternion", "timeofday"}) {
    EXPECT_EQ(parse_outcome(kProtobuf,
                            fmt::format("syntax='proto3'; import 'google/type/{}.proto';", name)),
              "OK");
  }
  EXPECT_EQ(parse_outcome(kProtobuf, R"(syntax='proto3'; import 'google/protobuf/api.proto';
      import 'confluent/types/decimal.proto'; import 'confluent/type/variant.proto';)"),
            "OK");
}

TEST(ProtobufSchema, ConvertsToAndFromJson) {
  const auto schema = proto3("message A { int32 the_id = 1; string s = 2; optional int64 n = 3; }");
  EXPECT_EQ(json_of(*schema, from_hex("08 9601")), R"({"the_id":150,"s":""})");
  EXPECT_EQ(json_of(*schema, from_hex("0801 0802 1800")), R"({"the_id":2,"s":"","n":"0"})");
  EXPECT_THAT(json_of(*schema, from_hex("12 05 61")), is_error(Errc::kCorrupt, "A"));
  EXPECT_EQ(payload_of(*schema, R"({"n":0,"s":"","theId":150})"), from_hex("08 9601 1800"));
  EXPECT_THAT(payload_of(*schema, R"({"other":1})"), is_error(Errc::kInvalidArgument, "other"));
  EXPECT_THAT(payload_of(*schema, "[1]"), is_error(Errc::kInvalidArgument, ""));
  EXPECT_THAT(payload_of(*schema, ""), is_error(Errc::kInvalidArgument, ""));
}

TEST(ProtobufSchema, FindsIncompatibleChanges) {
  // The reader's fields, the writer's fields, and the problem.
  const std::array<std::string, 3> cases[] = {
      {"int64 a = 1; string c = 3;", "int32 renamed = 1; bool b = 2;", ""},
      {"bytes a = 1; repeated int32 b = 2;", "string a = 1; int32 b = 2;", ""},
      {"oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1;", ""},
      {"sint32 a = 1;", "int32 a = 1;", "written as int32 and cannot be read as sint32"},
      {"int32 a = 1;", "repeated int32 a = 1;", "repeated int32"},
      {"map<string, float> a = 1;", "map<string, double> a = 1;", "double"},
      {"oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;", "can set both"},
      {"oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }", "missing from"},
      {"", "message B {}", "no message A.B"},
      {"message B {} A a = 1;", "message B {} B a = 1;", "cannot be read as A"}};
  for (const auto& [reader, writer, problem] : cases) {
    const auto result =
        proto3("message A {" + reader + "}")->can_read(*proto3("message A {" + writer + "}"));
    if (problem.empty()) {
      EXPECT_THAT(result.problems, ElementsAre()) << reader;
    } else {
      EXPECT_THAT(result.problems, ElementsAre(HasSubstr(problem)));
    }
  }
  EXPECT_FALSE(proto3("package a;")->can_read(*proto3("package b;")).is_compatible());
  EXPECT_FALSE(proto3("")->can_read(*parse(kJson, "{}")).is_compatible());
  EXPECT_THAT(parse(kProtobuf, "syntax='proto2'; message A { required int32 a = 1; }")
                  ->can_read(*parse(kProtobuf, "syntax='proto2'; message A {}"))
                  .problems,
              ElementsAre(HasSubstr("required")));
}

TEST(JsonSchema, ValidatesEachDraft) {
  // A schema, a valid document and an invalid one.
  const std::array<std::string, 3> cases[] = {
      {R"({"minimum":1,"exclusiveMinimum":true})", "2", "1"},
      {R"({"exclusiveMaximum":2})", "1", "2"},
      {R"({"type":["string","null"],"format":"date"})", "null", "1"},
      {R"({"type":["object","null"],"required":["a"]})", "null", "{}"},
      {R"({"prefixItems":[{"type":"integer"}],"items":false})", "[1]", "[1,2]"},
      {R"({"dependentRequired":{"a":["b"]}})", R"({"a":1,"b":1})", R"({"a":1})"},
      {R"({"properties":{"pattern":{"pattern":"^a+$"}}})", R"({"pattern":"aa"})",
       R"({"pattern":"a\nb"})"},
      {R"({"additionalProperties":false,"properties":{"n":{"$ref":"#"}}})", R"({"n":{"n":{}}})",
       R"({"n":{"x":1}})"},
      {R"({"$ref":"#/$defs/a%20b","maximum":1,"$defs":{"a b":{"type":"integer"}}})", "2", "true"},
      {R"({"$schema":"https://json-schema.org/draft/2020-12/schema","$ref":"#n","maximum":1,
           "$defs":{"a":{"$anchor":"n","type":"integer"}}})",
       "1", "2"},
      {R"({"pattern":"^[a-z]*$"})", '"' + repeated("a", 500'000) + '"', R"("A")"}};
  for (const auto& [text, valid, invalid] : cases) {
    const auto schema = parse(kJson, text);
    EXPECT_EQ(payload_of(*schema, valid), valid) << text;
    EXPECT_THAT(payload_of(*schema, invalid), is_error(Errc::kInvalidArgument, "match")) << text;
  }
  EXPECT_THAT(payload_of(*parse(kJson, R"({"pattern":"("})"), "1"),
              is_error(Errc::kUnsupported, ""));
}

TEST(JsonSchema, KeepsTheDefinitionsOfEachDocumentApart) {
  testing::FakeRegistry registry;
  registry.add("b",
               {kJson, R"({"items":{"$ref":"#/$defs/t"},"$defs":{"t":{"type":"string"}}})", {}});
  const auto schema =
      ParsedSchema::parse(
          {kJson,
           R"({"properties":{"a":{"$ref":"#/$defs/t"},"b":{"$ref":"b.json"}},"$defs":{"t":{"type":"integer"}}})",
           {{"b.json", "b", 1}}},
          registry)
          .value();
  EXPECT_EQ(payload_of(*schema, R"({"b": ["x \" y"], "a": 1})"), R"({"b":["x \" y"],"a":1})");
  EXPECT_THAT(payload_of(*schema, R"({"b":["x",1]})"), HasSubstr("at '/b/1'"));
  EXPECT_EQ(json_of(*schema, "[0.10000000000000000001,\n 2]"), "[0.10000000000000000001,2]");
  EXPECT_THAT(json_of(*schema, "[1"), is_error(Errc::kCorrupt, ""));
}

TEST(JsonSchema, DecidesCompatibilityOrSaysThatItCannot) {
  const std::string closed = R"({"type":"object","additionalProperties":false,"properties":{)";
  const std::string a = R"("a":{"type":"integer"})";
  const std::string b = R"(,"b":{"type":"string"})";
  const std::string next = R"(,"n":{"anyOf":[{"type":"null"},{"$ref":"#"}]})";
  const std::string kind = R"({"type":"object","required":["k"],"properties":{"k":{"const":)";
  // The reader, the writer, and the problem; "?" if it is undecided.
  const std::array<std::string, 3> cases[] = {
      {R"({"type":"number"})", R"({"type":"integer","title":"x"})", ""},
      {R"({"type":"integer"})", R"({"type":"number"})", "type number"},
      {R"({"type":"integer","minimum":1})", R"({"type":"integer","exclusiveMinimum":0})", ""},
      {R"({"type":"number","minimum":1})", R"({"type":"number","exclusiveMinimum":0})", "minimum"},
      {R"({"maxLength":3})", R"({"maxLength":4})", "maxLength"},
      {R"({"multipleOf":2})", R"({"multipleOf":4})", ""},
      {R"({"enum":["a","b"]})", R"({"const":"a"})", ""},
      {R"({"enum":["a"]})", R"({"enum":["a","b"]})", R"(value "b")"},
      {R"({"oneOf":[{"type":"null"},{"type":"string"}]})", R"({"type":["string","null"]})", ""},
      {R"({"type":"string"})", R"({"oneOf":[{"type":"null"},{"type":"string"}]})", "type null"},
      {R"({"oneOf":[{"type":"number"},{"type":"integer"}]})", R"({"type":"integer"})", "?"},
      {R"({"oneOf":[)" + kind + "1}}}," + kind + "2}}}]}", R"({"oneOf":[)" + kind + "1}}}]}", ""},
      {closed + a + b + "}}", closed + a + "}}", ""},
      {closed + a + "}}", closed + a + b + "}}", "#/b"},
      {closed + a + b + R"(},"required":["b"]})", closed + a + b + "}}", "requires"},
      {R"({"properties":{)" + a + b + "}}", R"({"properties":{)" + a + "}}",
       "additionalProperties"},
      {R"({"properties":{)" + a + "}}", R"({"properties":{)" + a + b + "}}", ""},
      {closed + a + b + next + "}}", closed + a + next + "}}", ""},
      {R"({"items":{"type":"string"}})", R"({"items":[{"type":"string"}]})", "#/*"},
      {R"({"pattern":"a"})", R"({"pattern":"ab"})", "?"},
      {R"({"not":{"type":"null"},"maxItems":2})", R"({"not":{"type":"null"},"maxItems":1})", ""},
      {R"({"not":{"type":"null"}})", R"({"type":"string"})", ""}};
  for (const auto& [reader, writer, problem] : cases) {
    SCOPED_TRACE(reader);
    const SchemaCompatibility result = parse(kJson, reader)->can_read(*parse(kJson, writer));
    EXPECT_EQ(!result.undecided.empty(), problem == "?");
    if (problem.empty() || problem == "?") {
      EXPECT_THAT(result.problems, ElementsAre());
    } else {
      EXPECT_THAT(result.problems, Contains(HasSubstr(problem)));
    }
  }
}

TEST(AvroSchema, ConvertsAndCompares) {
  const auto schema = parse(kAvro, R"({"type":"record","name":"s.Order","fields":[
      {"name":"item","type":"string"},{"name":"cents","type":"long"}]})");
  EXPECT_EQ(schema->record_name({}), "s.Order");
  EXPECT_EQ(json_of(*schema, from_hex("06746561 f403")), R"({"item":"tea","cents":250})");
  EXPECT_EQ(payload_of(*schema, R"({"cents":250,"item":"tea"})"), from_hex("06746561 f403"));
  const auto bytes = parse(kAvro, R"("bytes")");
  EXPECT_EQ(payload_of(*bytes, json_of(*bytes, "no length")), "no length");
  EXPECT_TRUE(parse(kAvro, R"("long")")->can_read(*parse(kAvro, R"("int")")).is_compatible());
  EXPECT_FALSE(parse(kAvro, R"("int")")->can_read(*parse(kAvro, R"("long")")).is_compatible());
}

TEST(ParsedSchema, ListsTheTopLevelFields) {
  using F = SchemaField;
  EXPECT_THAT(parse(kAvro, R"({"type":"record","name":"A","fields":[
      {"name":"t","type":["null",{"type":"long","logicalType":"timestamp-millis"}]},
      {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
      {"name":"u","type":["int","string"]}]})")
                  ->fields({}),
              ElementsAre(F{"t", Type::kTimestamp, true}, F{"d", Type::kDecimal, false, 9, 2},
                          F{"u", Type::kJson}));
  EXPECT_THAT(proto3(R"(import "google/protobuf/wrappers.proto"; message A { uint64 u = 1;
      google.protobuf.BoolValue w = 2; repeated int32 r = 3; bytes b = 4; })")
                  ->fields({}),
              ElementsAre(F{"u", Type::kDecimal, false, 20}, F{"w", Type::kBoolean, true},
                          F{"r", Type::kJson}, F{"b", Type::kBytes}));
  EXPECT_THAT(
      parse(kJson, R"({"required":["a","b"],"properties":{"a":{"type":"integer"},
      "b":{"oneOf":[{"type":"null"},{"type":"string","format":"date"}]},"c":{}}})")
          ->fields({}),
      ElementsAre(F{"a", Type::kInt64}, F{"b", Type::kDate, true}, F{"c", Type::kJson, true}));
}

}  // namespace weir::parsed_schema_test
