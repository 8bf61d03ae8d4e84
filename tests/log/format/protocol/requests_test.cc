#include "log/format/protocol/requests.h"

#include "log/format/protocol/frame.h"
#include "tests/support/hex.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>

namespace weir::log::protocol::requests_test {
namespace {

using ::testing::HasSubstr;
using weir::testing::from_hex;
using weir::testing::to_hex;

SharedSlice slice_of(std::string_view bytes) {
  const SharedBytes owner = SharedBytes::copy_of(bytes);
  return {owner, owner.view()};
}

// Every proper prefix is rejected, and the whole is written back as Kafka writes it.
template <class Message>
bool check_if_named(const nlohmann::json& example) {
  if (example["message"] != std::string(Message::kInfo.name) + "Data") {
    return false;
  }
  const auto version = example["version"].get<std::int16_t>();
  const std::string hex = example["hex"];
  const SharedSlice body = slice_of(from_hex(hex));
  const Result<Message> message = decode<Message>(body, version);
  EXPECT_EQ(message.ok() ? to_hex(encode(*message, version)) : message.error().message(),
            example.value("rewrittenHex", hex));
  for (std::size_t size = 0; size < body.bytes.size(); size += 1 + size / 8) {
    EXPECT_FALSE(decode<Message>({body.owner, body.bytes.substr(0, size)}, version).ok()) << size;
  }
  return true;
}

template <class... Messages>
bool check(MessageList<Messages...> /*list*/, const nlohmann::json& example) {
  return (check_if_named<Messages>(example) || ...);
}

TEST(Requests, AgreeWithKafkaInEveryVersion) {
  std::size_t expected = 0;
  for (const MessageInfo& api : implemented_apis()) {
    expected += 6 * static_cast<std::size_t>(api.version_max - api.version_min + 1);
  }
  std::ifstream examples(WEIR_TEST_DATA "/messages/requests-responses.jsonl");
  std::size_t checked = 0;
  for (std::string line; std::getline(examples, line); ++checked) {
    const auto example = nlohmann::json::parse(line);
    SCOPED_TRACE(example["message"].dump() + example["version"].dump());
    EXPECT_TRUE(check(Requests(), example) || check(Responses(), example));
  }
  EXPECT_EQ(checked, expected);
}

TEST(Requests, ParseTheHeaderOfAJavaClient) {
  const auto frame =
      parse_request(slice_of(from_hex("00120003000000070003636964000670726f626504312e3000")));
  ASSERT_TRUE(frame.ok());
  EXPECT_EQ(frame->correlation_id, 7);
  EXPECT_EQ(frame->client_id, "cid");
  const auto request = decode<ApiVersionsRequest>(frame->body, frame->version);
  ASSERT_TRUE(request.ok());
  EXPECT_EQ(request->client_software_name, "probe");
  EXPECT_EQ(request->client_software_version, "1.0");
}

TEST(Requests, SkipUnknownTagsAndTrailingBytes) {
  const auto request = decode<MetadataRequest>(slice_of(from_hex("00 000100 01 09 02 abcd ff")), 9);
  ASSERT_TRUE(request.ok());
  EXPECT_FALSE(request->topics.has_value());
  EXPECT_TRUE(request->include_cluster_authorized_operations);
}

TEST(Requests, BoundTheNumberOfElements) {
  const auto request =
      decode<MetadataRequest>(slice_of(from_hex("00040000") + std::string(1U << 20U, '\0')), 1);
  ASSERT_FALSE(request.ok());
  EXPECT_THAT(request.error().message(), HasSubstr("too many array elements"));
}

}  // namespace
}  // namespace weir::log::protocol::requests_test
