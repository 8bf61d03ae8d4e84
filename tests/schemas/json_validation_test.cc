#include "state/schemas/schema_source.h"
#include "tests/schemas/outcome.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>

namespace weir::json_validation_test {

using nlohmann::json;
using ::testing::HasSubstr;
using testing::is_error;
using testing::outcome;

constexpr const char* kDraft2020 = "https://json-schema.org/draft/2020-12/schema";

std::vector<json> read_lines(const std::string& name) {
  std::ifstream file(WEIR_TEST_DATA "/json_schema/" + name + ".jsonl");
  std::vector<json> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(json::parse(line));
  }
  return lines;
}

ParsedSchemaHandle parse(const std::string& text) {
  return state::parse_json_format(text, {}).value();
}

std::string validate(const ParsedSchema& schema, const std::string& document) {
  std::string payload;
  return outcome(schema.from_json(document, {}, payload));
}

void expect_verdicts(const ParsedSchema& schema, const json& valid, const json& invalid) {
  EXPECT_EQ(outcome(schema.check_defaults()), "OK");
  for (const json& document : valid) {
    EXPECT_EQ(validate(schema, document.dump()), "OK") << document.dump();
  }
  for (const json& document : invalid) {
    EXPECT_THAT(validate(schema, document.dump()), HasSubstr("does not match its schema"))
        << document.dump();
  }
}

// Returns the number of cases.
std::size_t run_suite(const std::string& name, const std::string& draft) {
  std::vector<state::SchemaSource> remotes;
  for (const json& remote : read_lines("remotes")) {
    remotes.push_back(
        {"http://localhost:1234/" + remote["path"].get<std::string>(), remote["schema"].dump()});
  }
  std::size_t count = 0;
  for (json& group : read_lines(name)) {
    SCOPED_TRACE(name + " " + group["name"].get<std::string>());
    if (group["schema"].is_object()) {
      group["schema"].emplace("$schema", draft);
    }
    const std::string text = group["schema"].dump();
    const auto schema = state::parse_json_format(
        text, text.find("localhost") == std::string::npos ? state::SchemaSources() : remotes);
    EXPECT_EQ(outcome(schema.status()), "OK");
    if (schema.ok()) {
      expect_verdicts(**schema, group["valid"], group["invalid"]);
      EXPECT_TRUE((*schema)->can_read(**schema).is_compatible());
      count += group["valid"].size() + group["invalid"].size();
    }
  }
  return count;
}

TEST(JsonValidation, PassesTheOfficialSuite) {
  EXPECT_EQ(run_suite("draft4", "http://json-schema.org/draft-04/schema#"), 618U);
  EXPECT_EQ(run_suite("draft6", "http://json-schema.org/draft-06/schema#"), 839U);
  EXPECT_EQ(run_suite("draft7", "http://json-schema.org/draft-07/schema#"), 927U);
  EXPECT_EQ(run_suite("draft2019-09", "https://json-schema.org/draft/2019-09/schema"), 1259U);
  EXPECT_EQ(run_suite("draft2020-12", kDraft2020), 1299U);
  EXPECT_EQ(run_suite("optional", kDraft2020), 109U);
}

TEST(JsonValidation, PatternsFollowEcma262) {
  // A pattern, texts that match and texts that do not, according to V8.
  const json cases = json::parse(R"json([
      ["^.{3}$", ["Zoë", "a😀b"], ["éa", "a\nb", "a\rb", "a\u2028b", "abc\n"]],
      ["^é?a$", ["a", "éa"], ["ééa"]],
      ["^\\p{L}+$", ["ABC", "é"], ["1"]],
      ["^[\\p{Script=Greek}\\P{gc=Letter}]$", ["α", "1"], ["a"]],
      ["^\\<b\\>$", ["<b>"], ["b"]],
      ["^[^]*$", ["", "a\n"], []],
      ["a[]", [], ["a", "a]"]],
      ["^[\\w-.]+$", ["a-b.c"], ["a,b"]],
      ["^[^\\S\\n][\\b[]\\v$", ["\u00a0\b\u000b", " [\u000b"], ["\n[\u000b", " [\n"]],
      ["^\\uD83D\\uDE00\\u{1F600}\\x41\\cJ\\0$", ["😀😀A\n\u0000"], ["A"]],
      ["^[^\\uD800-\\uDFFF]$", ["😀"], [""]],
      ["^(?<q>['\"])(?:(?!\\k<q>).)*\\1$", ["'a\"'"], ["'a'a'"]],
      ["^(a)?b\\1$", ["b", "aba"], ["ab"]],
      ["(?<!a)b{ 1}", ["b{ 1}"], ["b", "ab{ 1}"]],
      ["\\bé", ["aé"], ["é"]]])json");
  for (const json& entry : cases) {
    SCOPED_TRACE(entry[0].dump());
    expect_verdicts(*parse(json{{"pattern", entry[0]}}.dump()), entry[1], entry[2]);
  }
  expect_verdicts(*parse(R"({"pattern":"(?i)\\Aab\\z"})"), {"aB"}, {"ab\n"});
  const std::string letters(200'000, 'a');
  expect_verdicts(*parse(R"({"pattern":"^(\\w|\\s)*$"})"), {letters}, {letters + "!"});
  expect_verdicts(*parse(R"({"patternProperties":{"^\\p{Letter}+$":{"type":"null"}}})"),
                  json::array({json{{letters, nullptr}}}), json::array({json{{letters, 1}}}));
}

TEST(JsonValidation, ComparesNumbersExactly) {
  const json cases = json::parse(R"([
      [{"multipleOf":0.01}, [19.99, 1e300, -0.07, 0], [0.001, 1e-300]],
      [{"multipleOf":3}, [18446744073709551615, -9223372036854775806], [9007199254740992]],
      [{"maximum":9007199254740992}, [9007199254740992.0], [9007199254740993]],
      [{"enum":[-1,[9007199254740993]]}, [-1.0], [18446744073709551615, [9007199254740992.0]]],
      [{"uniqueItems":true}, [[-1,18446744073709551615]], [[{"a":1},2,{"a":1.0}]]],
      [{"maxLength":1e30,"minLength":2.0}, ["😀😀"], ["😀"]]])");
  for (const json& entry : cases) {
    SCOPED_TRACE(entry[0].dump());
    expect_verdicts(*parse(entry[0].dump()), entry[1], entry[2]);
  }
}

TEST(JsonValidation, NamesTheMemberAndTheCause) {
  const auto schema = parse(R"({"propertyNames":{"maxLength":1},"properties":{
      "a":{"items":{"anyOf":[{"type":"null"},{"type":"object","required":["id"]}]}},
      "n":{"type":["number","null"],"exclusiveMinimum":0.1,"maximum":7}}})");
  EXPECT_THAT(validate(*schema, R"({"a":[null,{}]})"),
              HasSubstr("at '/a/1': the required property 'id' is missing"));
  EXPECT_THAT(validate(*schema, R"({"n":0})"), HasSubstr("must be greater than 0.1"));
  EXPECT_THAT(validate(*schema, R"({"n":8})"), HasSubstr("must be at most 7"));
  EXPECT_THAT(validate(*schema, R"({"n":""})"), HasSubstr("must be null or number, not string"));
  EXPECT_THAT(validate(*schema, R"({"ab":1})"), HasSubstr("'ab' violates propertyNames"));
}

TEST(JsonValidation, KeepsThePerlSyntaxThatRelease03Checked) {
  const auto schema = parse(R"({"pattern":"(?s)^[[:alpha:]_]+.$"})");
  EXPECT_TRUE(schema->check_defaults().ok());
  EXPECT_EQ(validate(*schema, R"("a_b\n")"), "OK");
  EXPECT_THAT(validate(*schema, R"("1a")"), HasSubstr("does not match its schema"));
}

// Release 0.3 registered all of these.
TEST(JsonValidation, LoadsWhatItCannotCheckButRefusesToRegisterOrUseIt) {
  const std::pair<std::string, std::string> cases[] = {
      {R"({"pattern":"("})", "parenthesis"},
      {R"({"patternProperties":{"\\h":{}}})", "\\h"},
      {R"({"pattern":"[[:letter:]]"})", "POSIX"},
      {R"({"pattern":"a{,2}"})", "{,2}"},
      {R"({"pattern":"(?x)a"})", "group"},
      {R"({"pattern":"(*ACCEPT)a"})", "group"},
      {R"({"pattern":"(?:(a)|b)+\\1"})", "repeated group"},
      {R"({"pattern":"(?<=a+)b"})", "lookbehind"},
      {R"({"prefixItems":{}})", "prefixItems"},
      {R"({"properties":{"a":{"required":true}}})", "required"},
      {R"({"$schema":"http://json-schema.org/draft-03/schema#"})", "draft 4 or later"},
      {R"({"items":{"$dynamicRef":"#missing"}})", "#missing"},
      {R"({"$dynamicAnchor":"a","$dynamicRef":"#a"})", "itself"}};
  for (const auto& [text, cause] : cases) {
    const auto schema = parse(text);
    EXPECT_THAT(outcome(schema->check_defaults()), is_error(Errc::kInvalidArgument, cause));
    EXPECT_THAT(validate(*schema, "1"), is_error(Errc::kUnsupported, cause));
    EXPECT_TRUE(parse("{}")->can_read(*schema).is_compatible());
  }
}

TEST(JsonValidation, LooksInTheWholeDocumentIfAnEmbeddedSchemaLacksTheTarget) {
  const auto schema = parse(R"({"items":{"$id":"urn:item","items":{"$ref":"#/definitions/n"}},
                                "definitions":{"n":{"type":"null"}}})");
  expect_verdicts(*schema, json::parse("[[[null]]]"), json::parse("[[[1]]]"));
}

// In each form, an alternative checks all of `content` before it sees that `type` is not its own.
TEST(JsonValidation, ChecksARecursiveMemberOnceForAllAlternatives) {
  const auto chain = [](const std::string& leaf) {
    json node = json::parse(leaf);
    for (int depth = 0; depth < 60; ++depth) {
      node = {{"type", depth % 10}, {"content", json::array({node})}};
    }
    return node;
  };
  for (const std::string form :
       {R"({"additionalProperties":false,
            "properties":{"type":{"const":TAG},"content":{"items":{"$ref":"#"}}}})",
        R"({"allOf":[{"$ref":"#/$defs/base"},{"properties":{"type":{"const":TAG}}}],
            "unevaluatedProperties":false})",
        R"({"properties":{"type":{"minimum":TAG,"maximum":TAG},
            "content":{"items":{"$ref":"#","unevaluatedProperties":false}}}})"}) {
    SCOPED_TRACE(form);
    json schema = json::parse(R"({"$defs":{"base":{"properties":{
                                  "content":{"items":{"$ref":"#"}}}}}})");
    schema["$schema"] = kDraft2020;  // so that keywords beside $ref apply
    for (char tag = '0'; tag <= '9'; ++tag) {
      std::string alternative = form;
      for (std::size_t at = 0; (at = alternative.find("TAG")) != std::string::npos;) {
        alternative.replace(at, 3, 1, tag);
      }
      schema["oneOf"].push_back(json::parse(alternative));
    }
    expect_verdicts(*parse(schema.dump()), json::array({chain(R"({"type":3})")}),
                    json::array({chain(R"({"type":10})"), chain(R"({"type":3,"other":1})")}));
  }
  const std::string nested = std::string(250, '[') + std::string(250, ']');
  EXPECT_EQ(
      validate(*parse(R"({"items":{"$ref":"#"},"contains":{"$ref":"#"},"minContains":0})"), nested),
      "OK");
}

TEST(JsonValidation, NamesTheCauseOfAVerdictThatItRemembers) {
  const auto schema = parse(R"({"if":{"anyOf":[{"$ref":"#/$defs/numbers"},{"maxItems":0}]},
      "else":{"$ref":"#/$defs/numbers"},"$defs":{"numbers":{"items":{"type":"number"}}}})");
  json items(100, 1);
  items.push_back("x");
  EXPECT_THAT(validate(*schema, items.dump()), HasSubstr("at '/100': the type must be number"));
}

TEST(JsonValidation, NamesTheLimitThatAValidPatternExceeds) {
  const std::pair<std::string, std::string> cases[] = {
      {"^.{1,131072}$", "above 65535; limit the length with minLength and maxLength"},
      {R"(^(.|\n){1,2000}$)", "replace large counts with * or +, and limit the length with"},
      {std::string(70'000, 'a'), "longer than 64 KiB; divide it"},
      {std::string(300, '(') + std::string(300, ')'), "nested; use fewer levels of groups"},
      {"(?<=a+)b", "; give each lookbehind a short, fixed length"},
      {R"((?:(a)|b)+\1)", "repeated group; refer only to an earlier group that is not repeated"},
      {R"(\1(a))", "no earlier group; refer only to"},
      {"(", "; use the syntax of ECMA-262"},
      {R"(\h)", "; use the syntax of ECMA-262"}};
  for (const auto& [pattern, advice] : cases) {
    EXPECT_THAT(outcome(parse(json{{"pattern", pattern}}.dump())->check_defaults()),
                HasSubstr(advice));
  }
}

TEST(JsonValidation, ALimitIsAnErrorAndNotAVerdict) {
  // Under `not`, a limit that counted as a mismatch would accept the document.
  EXPECT_THAT(
      validate(*parse(R"({"not":{"pattern":"^(a|aa)+$"}})"), '"' + std::string(90, 'a') + "b\""),
      HasSubstr("too costly"));
  const std::string nested = std::string(250, '[') + std::string(250, ']');
  EXPECT_EQ(validate(*parse(R"({"anyOf":[{"allOf":[{"items":{"$ref":"#"}}]}]})"), nested), "OK");
  EXPECT_THAT(validate(*parse(R"({"not":{"not":{"not":{"not":{"not":{"not":{
                                  "items":{"$ref":"#"}}}}}}}})"),
                       nested),
              HasSubstr("nested too deeply"));
  // Each definition applies the next one twice.
  json doubling = {{"not", {{"$ref", "#/$defs/0"}}}, {"$defs", {{"30", true}}}};
  for (int i = 0; i < 30; ++i) {
    const json next = {{"$ref", "#/$defs/" + std::to_string(i + 1)}};
    doubling["$defs"][std::to_string(i)]["allOf"] = json::array({next, next});
  }
  EXPECT_THAT(validate(*parse(doubling.dump()), "1"), HasSubstr("too many steps"));
}

}  // namespace weir::json_validation_test
