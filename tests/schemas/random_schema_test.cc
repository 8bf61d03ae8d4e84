#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>
#include <weir/state/schemas/parsed_schema.h>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace weir::random_schema_test {

using nlohmann::json;

json pick(Rng& rng, const char* choices) {
  const json list = json::parse(choices);
  return list[rng.below(list.size())];
}

json random_schema(Rng& rng, int depth);

void set_random_keyword(Rng& rng, json& schema, int depth) {
  if (depth == 0 || rng.chance(1, 2)) {
    schema.update(pick(rng, R"([{"type":"integer"},{"type":"number"},{"type":["string","null"]},
        {"type":"object"},{"type":"array"},{"enum":[1,"a",null]},{"const":1},{"minimum":1},
        {"exclusiveMaximum":2},{"multipleOf":2},{"maxLength":1},{"pattern":"b"},{"minItems":1},
        {"maxItems":1},{"uniqueItems":true},{"required":["a"]},{"required":["b"]},
        {"maxProperties":1},{"additionalProperties":false}])"));
    return;
  }
  const std::string keyword = pick(rng, R"(["properties","properties","patternProperties",
      "additionalProperties","items","tuple","additionalItems","anyOf","oneOf","allOf","not"])");
  const json inner = random_schema(rng, depth - 1);
  if (keyword == "properties" || keyword == "patternProperties") {
    schema[keyword][rng.chance(1, 2) ? "a" : "b"] = inner;
  } else if (keyword.ends_with("Of")) {
    schema[keyword].push_back(inner);
    schema[keyword].push_back(random_schema(rng, depth - 1));
  } else if (keyword == "tuple") {
    schema["items"] = json::array({inner});
  } else {
    schema[keyword] = inner;
  }
}

json random_schema(Rng& rng, int depth) {
  json schema = json::object();
  for (std::uint64_t i = rng.below(3) + 1; i > 0; --i) {
    set_random_keyword(rng, schema, depth);
  }
  return schema;
}

bool accepts(const ParsedSchema& schema, const std::string& document) {
  std::string payload;
  return schema.from_json(document, {}, payload).ok();
}

// The validator is independent of the comparison.
TEST(RandomSchema, ACompatibleJsonReaderAcceptsWhatItsWriterAccepts) {
  const json documents = json::parse(R"([null,true,0,1,2,1.5,"a","ab",[],[1],["a"],[1,1],[1,"a"],{},
      {"a":1},{"a":"ab"},{"b":2},{"b":null},{"c":0},{"ab":1.5},{"a":1,"b":"a"},{"a":{}},{"a":[1]}])");
  const std::uint64_t seed = testing::seed_of_run();
  SCOPED_TRACE(::testing::Message() << "WEIR_TEST_SEED=" << seed);
  Rng rng(seed);
  int compatible = 0;
  for (int round = testing::rounds(300, 30'000); round > 0; --round) {
    json first = random_schema(rng, 2);
    json second = first;
    second.erase(second.begin());
    set_random_keyword(rng, second, 2);
    if (rng.chance(1, 2)) {
      std::swap(first, second);
    }
    const auto reader = ParsedSchema::parse({SchemaFormat::kJsonSchema, first.dump(), {}}).value();
    const auto writer = ParsedSchema::parse({SchemaFormat::kJsonSchema, second.dump(), {}}).value();
    if (!reader->can_read(*writer).is_compatible()) {
      continue;
    }
    ++compatible;
    for (const json& document : documents) {
      ASSERT_TRUE(accepts(*reader, document.dump()) || !accepts(*writer, document.dump()))
          << "reader " << first << ", writer " << second << ", document " << document;
    }
  }
  EXPECT_GT(compatible, 0);
}

std::string damaged(Rng& rng, std::string text) {
  const std::size_t at = rng.below(text.size());
  if (rng.chance(1, 2)) {
    text[at] = text[rng.below(text.size())];
    return text;
  }
  return text.replace(at, rng.below(8), text.substr(rng.below(text.size()), rng.below(8)));
}

void use_every_function(const ParsedSchema& schema, const ParsedSchema& original,
                        const std::string& payload) {
  const auto again = ParsedSchema::parse({schema.format(), schema.serialized(), {}});
  ASSERT_TRUE(again.ok());
  EXPECT_EQ((*again)->normal_form(), schema.normal_form());
  EXPECT_TRUE(schema.can_read(**again).is_compatible());
  schema.can_read(original);
  original.can_read(schema);
  schema.fields({});
  schema.text();
  std::string text;
  std::string bytes;
  if (schema.to_json(payload, {}, text).ok()) {
    schema.from_json(text, {}, bytes).ignore("a damaged schema can refuse the document");
  }
}

TEST(RandomSchema, ADamagedSchemaIsRefusedOrUsable) {
  const SchemaDefinition proto{SchemaFormat::kProtobuf,
                               R"(syntax = "proto3"; message A {
      map<string, B> m = 1; message B { oneof o { sint32 a = 1; A b = 2; } } repeated bool r = 2; })",
                               {}};
  const std::pair<SchemaDefinition, std::string> samples[] = {
      {proto, "\n\x07\n\x01k\x12\x02\x08\x01"},
      {{proto.format, ParsedSchema::parse(proto).value()->serialized(), {}}, "\x10\x01"},
      {{SchemaFormat::kJsonSchema,
        R"({"type":"object","required":["a"],"properties":{
          "a":{"oneOf":[{"enum":[1,2]},{"$ref":"#/$defs/t"}]},"b":{"items":[true,{"$ref":"#"}]}},
          "$defs":{"t":{"type":["string"],"format":"date","maxLength":10}}})",
        {}},
       R"({"a":1,"b":[1,2]})"}};
  const std::uint64_t seed = testing::seed_of_run();
  Rng rng(seed);
  for (const auto& [definition, payload] : samples) {
    const auto original = ParsedSchema::parse(definition).value();
    for (int round = testing::rounds(300, 30'000); round > 0; --round) {
      const std::string text = damaged(rng, definition.text);
      SCOPED_TRACE(::testing::Message() << "WEIR_TEST_SEED=" << seed << ": " << text);
      const auto schema = ParsedSchema::parse({definition.format, text, {}});
      if (schema.ok()) {
        use_every_function(**schema, *original, payload);
      } else {
        EXPECT_EQ(schema.error().code(), Errc::kInvalidArgument);
      }
    }
  }
}

}  // namespace weir::random_schema_test
