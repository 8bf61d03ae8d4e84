#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_json.h"
#include "tests/support/hex.h"

#include <google/protobuf/dynamic_message.h>
#include <gtest/gtest.h>

// Results that must not depend on the version of libprotobuf. The expected ones are from 3.21.

namespace weir::state::protobuf_versions_test {
namespace {

std::string json_of_fields(const std::string& fields, const std::string& hex) {
  google::protobuf::DescriptorPool pool;
  const auto* file =
      load_protobuf_file(pool, R"(syntax = "proto2"; message K {)" + fields + "}", {}).value();
  google::protobuf::DynamicMessageFactory factory(&pool);
  const std::unique_ptr<google::protobuf::Message> message(
      factory.GetPrototype(file->message_type(0))->New());
  EXPECT_TRUE(message->ParseFromString(weir::testing::from_hex(hex)));
  std::string json;
  std::vector<std::string> omitted;
  EXPECT_TRUE(print_protobuf_json(*message, json, omitted).ok());
  return json;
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
  EXPECT_EQ(json_of_fields("repeated float f = 1;", "0dcdcccc3d 0dabaaaa3e 0d01000000"),
            R"({"f":[0.1,0.333333343,1.40129846e-45]})");
  EXPECT_EQ(json_of_fields("repeated double d = 1;", "09555555555555d53f 090100000000000000"),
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
