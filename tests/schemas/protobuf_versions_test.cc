#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_json.h"
#include "tests/support/hex.h"

#include <google/protobuf/dynamic_message.h>
#include <gtest/gtest.h>

// Results that must not depend on the version of libprotobuf. The expected ones are from 3.21.

namespace weir::state::protobuf_versions_test {
namespace {

std::string legacy_json(const std::string& fields, const std::string& hex) {
  google::protobuf::DescriptorPool pool;
  const auto* file =
      load_protobuf_file(
          pool,
          R"(syntax = "proto2"; import "google/protobuf/struct.proto"; message K {)" + fields + "}",
          {})
          .value();
  google::protobuf::DynamicMessageFactory factory(&pool);
  const std::unique_ptr<google::protobuf::Message> message(
      factory.GetPrototype(file->message_type(0))->New());
  EXPECT_TRUE(message->ParseFromString(weir::testing::from_hex(hex)));
  std::string json;
  if (const Status printed = print_legacy_protobuf_json(*message, json); !printed.ok()) {
    EXPECT_EQ(printed.error().code(), Errc::kUnsupported);
    return "refused";
  }
  return json;
}

TEST(ProtobufVersions, LegacyKeysHaveDefaultsAndEmptyGroups) {
  EXPECT_EQ(legacy_json("optional int32 n = 1 [default = 7]; optional K k = 2;", ""), R"({"n":7})");
  EXPECT_EQ(legacy_json("optional group G = 1 { optional int32 x = 2; }", "0b10010c"),
            R"({"g":null})");
  EXPECT_EQ(legacy_json("repeated group G = 1 { optional int32 x = 2; }", "0b10010c"),
            R"({"g":[]})");
}

TEST(ProtobufVersions, LegacyKeysThatWouldDifferAreRefused) {
  struct Case {
    const char* fields;
    const char* refused;
    const char* accepted;
  };
  for (const auto& [fields, refused, accepted] : std::initializer_list<Case>{
           {"enum E { A = 0; } optional E e = 1;", "0805", "1005"},
           {"enum E { A = 0; } repeated E e = 1;", "0a020005", "0800"},
           {"enum E { A = 0; } map<int32, E> m = 1;", "0a0408011005", "0a0408011000"},
           {"enum E { option allow_alias = true; A = 0; B = 0; } optional E e = 1 [default = B];",
            "", "0800"},
           {"optional float f = 1 [default = inf];", "", "0d0000807f"},
           {"optional float f = 1 [default = 3.4028235e38];", "", "0dffff7f7f"},
           {"optional google.protobuf.ListValue l = 1;", "0a020800", "0a00"},
           {"optional double d = 1 [default = nan];", "", "090000000000000000"},
           {R"(optional bytes b = 1 [default = "\377"];)", "", "0a01ff"},
           {"optional google.protobuf.NullValue n = 1;", "", "0800"},
           {"optional google.protobuf.Value v = 1;", "0a00", "0a020800"}}) {
    EXPECT_EQ(legacy_json(fields, refused), "refused") << fields;
    EXPECT_NE(legacy_json(fields, accepted), "refused") << fields;
  }
}

// The JSON, and the first omitted field.
std::string json_of_maps(const std::string& syntax, const std::string& hex) {
  google::protobuf::DescriptorPool pool;
  const auto* file =
      load_protobuf_file(
          pool,
          "syntax = '" + syntax + "'; message K { map<int32, int32> m = 1; map<int32, K> k = 2; }",
          {})
          .value();
  google::protobuf::DynamicMessageFactory factory(&pool);
  const std::unique_ptr<google::protobuf::Message> message(
      factory.GetPrototype(file->message_type(0))->New());
  std::vector<std::string> omitted;
  std::string json;
  EXPECT_TRUE(read_protobuf_for_json(weir::testing::from_hex(hex), *message, omitted).ok());
  EXPECT_TRUE(print_protobuf_json(*message, json, omitted).ok());
  return omitted.empty() ? json : json + " " + omitted.front();
}

TEST(ProtobufVersions, UnknownFieldsOfMapEntriesAreReported) {
  EXPECT_EQ(json_of_maps("proto2", "0a020801"), R"({"m":{"1":0},"k":{}})");
  EXPECT_EQ(json_of_maps("proto2", "0a0408011805"), R"({"m":{},"k":{}} field 3 of K.MEntry)");
  EXPECT_EQ(json_of_maps("proto2", "0a0408011200 0a0408021007"),
            R"({"m":{"2":7},"k":{}} field 2 of K.MEntry)");
  EXPECT_EQ(json_of_maps("proto2", "0a06080110071805"),
            R"({"m":{"1":7},"k":{}} field 3 of K.MEntry)");
  EXPECT_EQ(json_of_maps("proto3", "0a0408011805"), R"({"m":{"1":0},"k":{}} field 3 of K.MEntry)");
  EXPECT_EQ(json_of_maps("proto3", "120a08011206 120408021005"),
            R"({"m":{},"k":{"1":{"m":{},"k":{}}}} field 2 of K.KEntry)");
}

TEST(ProtobufVersions, NumbersKeepTheirDigits) {
  EXPECT_EQ(legacy_json("repeated float f = 1;", "0dcdcccc3d 0dabaaaa3e 0d01000000"),
            R"({"f":[0.1,0.333333343,1.40129846e-45]})");
  EXPECT_EQ(legacy_json("repeated double d = 1;", "09555555555555d53f 090100000000000000"),
            R"({"d":[0.33333333333333331,4.94065645841247e-324]})");
}

TEST(ProtobufVersions, Base64MayHaveSpacesAndLackPadding) {
  for (const char* text : {"+/8=", "+/8", " +/\n8 = ", "+/9."}) {
    EXPECT_EQ(from_protobuf_base64(text), "\xfb\xff") << text;
  }
  for (const char* text : {"-_8=", "+/8==", "YQ=", "Y", "=", "YQ==YQ=="}) {
    EXPECT_FALSE(from_protobuf_base64(text).has_value()) << text;
  }
}

TEST(ProtobufVersions, EditionsAreRefused) {
  google::protobuf::DescriptorPool pool;
  EXPECT_FALSE(load_protobuf_file(pool, R"(edition = "2023"; message K {})", {}).ok());
}

}  // namespace
}  // namespace weir::state::protobuf_versions_test
