#include "tests/avro/support.h"

#include <weir/runtime/endian.h>

#include <nlohmann/json.hpp>

#include <cstdlib>
#include <fstream>

namespace weir::avro::fastavro_test {

// A float has a shorter text here than in Python, which has only doubles.
bool is_same_json(const nlohmann::json& ours, const nlohmann::json& theirs) {
  if (ours.is_number_float() && theirs.is_number_float()) {
    return ours == theirs ||
           static_cast<double>(std::strtof(ours.dump().c_str(), nullptr)) == theirs.get<double>();
  }
  if (!ours.is_structured()) {
    return ours.dump() == theirs.dump();
  }
  return ours.type() == theirs.type() &&
         std::equal(ours.begin(), ours.end(), theirs.begin(), theirs.end(), is_same_json);
}

void expect_value(const Result<Resolver>& resolver, const nlohmann::json& one) {
  const std::string written = testing::from_hex(one["written"].get<std::string>());
  const Result<Value> value = resolver.ok() ? Value::decode(*resolver, written) : resolver.error();
  ASSERT_EQ(value.ok(), one.contains("resolved")) << test::error_of(value) << one;
  if (!value.ok()) {
    return;
  }
  EXPECT_EQ(testing::to_hex(value->bytes()), one["resolved"].get<std::string>());
  EXPECT_TRUE(is_same_json(nlohmann::json::parse(value->to_json()), one["json"]))
      << value->to_json();
  for (const std::string& json : {value->to_json(), one["json"].dump()}) {
    const Result<Value> again = Value::from_json(resolver->reader(), json);
    EXPECT_TRUE(again.ok() && *again == *value) << json << test::error_of(again);
  }
}

TEST(Fastavro, AgreesOnSchemasValuesAndChanges) {
  const char* given = std::getenv("WEIR_AVRO_CASES");
  std::ifstream file(given != nullptr ? given : WEIR_TEST_DATA "/avro/fastavro.jsonl");
  int read = 0;
  int refused = 0;
  for (std::string line; !HasFailure() && std::getline(file, line);) {
    SCOPED_TRACE(line);
    const nlohmann::json one = nlohmann::json::parse(line);
    const Schema writer = Schema::parse(one["writer"].dump()).value();
    const Schema reader = Schema::parse(one["reader"].dump()).value();
    EXPECT_EQ(writer.canonical_form(), one["canonical"].get<std::string>());
    std::string fingerprint = testing::from_hex(one["fingerprint"].get<std::string>());
    std::ranges::reverse(fingerprint);
    EXPECT_EQ(writer.fingerprint(), load_be<std::uint64_t>(fingerprint.data()));
    const Result<Resolver> resolver = Resolver::create(reader, writer);
    const bool is_compatible = incompatibilities(reader, writer).empty();
    for (const nlohmann::json& value : one["values"]) {
      expect_value(resolver, value);
      EXPECT_TRUE(value.contains("resolved") || !is_compatible);
      ++(value.contains("resolved") ? read : refused);
    }
  }
  EXPECT_GT(read, 100);
  EXPECT_GT(refused, 5);
}

}  // namespace weir::avro::fastavro_test
