// The generated codecs of records, against bytes that Kafka wrote.
#include "log/format/protocol/record_codec.h"
#include "log/format/record/batch_decoder.h"
#include "log/inspect/dump/record_decoder.h"
#include "tests/support/hex.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>
#include <set>
#include <sstream>

namespace weir::log::protocol::record_vectors_test {
namespace {

using weir::testing::from_hex;
using weir::testing::to_hex;

std::vector<nlohmann::ordered_json> examples_in(const std::string& name) {
  std::vector<nlohmann::ordered_json> examples;
  std::ifstream file(WEIR_TEST_DATA "/messages/" + name);
  for (std::string line; std::getline(file, line);) {
    examples.push_back(nlohmann::ordered_json::parse(line));
  }
  return examples;
}

template <class Message>
std::string rewritten_as(ByteView body, std::int16_t version) {
  const std::optional<Message> message = decode_record<Message>(body, version);
  return message ? to_hex(encode_record(*message, version)) : "cannot be decoded";
}

// With the first codec that `matches`; nullopt if there is none.
template <class Matches, class... Messages>
std::optional<std::string> rewritten(MessageList<Messages...> /*list*/, const Matches& matches,
                                     ByteView body, std::int16_t version) {
  using Codec = std::pair<MessageInfo, std::string (*)(ByteView, std::int16_t)>;
  for (const auto& [info, rewrite] : {Codec(Messages::kInfo, rewritten_as<Messages>)...}) {
    if (matches(info)) {
      return rewrite(body, version);
    }
  }
  return std::nullopt;
}

TEST(RecordVectors, AreWrittenBackAsKafkaWritesThem) {
  std::set<std::string> checked;
  for (const char* file :
       {"metadata-records.jsonl", "data-records.jsonl", "share-state-records.jsonl"}) {
    for (const auto& example : examples_in(file)) {
      const std::string name = example["message"];
      const std::string hex = example["hex"];
      const auto is_named = [&name](const MessageInfo& info) { return info.name == name; };
      if (const auto again = rewritten(RecordMessages(), is_named, from_hex(hex),
                                       example["version"].get<std::int16_t>())) {
        EXPECT_EQ(*again, example.value("rewrittenHex", hex)) << name;
        checked.insert(name);
      }
    }
  }
  for (const char* name : {"ClientQuotaRecord", "UserScramCredentialRecord", "ShareSnapshotValue",
                           "ShareUpdateValue", "ConsumerGroupMemberMetadataValue"}) {
    EXPECT_TRUE(checked.contains(name)) << name;
  }
}

// The records of consumer and share groups in a partition of a Kafka broker.
void check_group_record(const RecordView& record, std::set<int>& types) {
  ByteView key = record.key.view();
  const std::int16_t type = take_prefix(key).value();
  const auto codec_of = [type](std::string_view suffix) {
    return [type, suffix](const MessageInfo& info) {
      return info.key == type && info.name.ends_with(suffix) &&
             (info.name.starts_with("ConsumerGroup") || info.name.starts_with("ShareGroup"));
    };
  };
  if (type < 3 || record.value.is_null()) {
    return;
  }
  ByteView value = record.value.view();
  const std::int16_t version = take_prefix(value).value();
  EXPECT_EQ(rewritten(RecordMessages(), codec_of("Key"), key, 0), to_hex(key)) << type;
  EXPECT_EQ(rewritten(RecordMessages(), codec_of("Value"), value, version), to_hex(value)) << type;
  if (type == ConsumerGroupMemberMetadataValue::kInfo.key) {  // Kafka writes an explicit null
    EXPECT_FALSE(decode_record<ConsumerGroupMemberMetadataValue>(value, version)
                     .value()
                     .classic_member_metadata.has_value());
  }
  types.insert(type);
}

TEST(RecordVectors, TheGroupRecordsOfABrokerSurviveARoundTrip) {
  std::set<int> types;
  for (const char* partition : {"0", "1"}) {
    const std::ifstream file(fmt::format("{}/log/offsets-topic/__consumer_offsets-{}/{:020}.log",
                                         WEIR_TEST_DATA, partition, 0));
    std::ostringstream content;
    content << file.rdbuf();
    const std::string segment = content.str();
    for (ByteView rest = segment; !rest.empty();) {
      const BatchHeader header = read_batch_header(rest).value();
      RecordViews records;
      SharedBytes decompressed;
      ASSERT_TRUE(
          decode_records(header, rest.substr(0, header.size_bytes()), {}, records, decompressed)
              .ok());
      for (std::size_t i = 0; i < records.size() && !header.is_control(); ++i) {
        check_group_record(records[i], types);
      }
      rest.remove_prefix(header.size_bytes());
    }
  }
  for (const int type : {3, 5, 6, 7, 8, 10, 11, 12, 13, 14, 15}) {
    EXPECT_TRUE(types.contains(type)) << type;
  }
}

TEST(RecordVectors, TheDumpShowsShareStateAsKafkaDoes) {
  const RecordDecoder decoder = decoder_for(RecordDecoder::kByTopic, "__share_group_state-7");
  const auto examples = examples_in("share-state-records.jsonl");
  ASSERT_EQ(examples.size(), 6U);
  for (std::size_t i = 0; i < examples.size(); ++i) {
    const auto& key = examples[i - i % 3];  // each key is followed by two values
    if (i % 3 == 0) {
      continue;
    }
    const std::string key_bytes =
        with_prefix(key["apiKey"].get<std::int16_t>(), from_hex(key["hex"].get<std::string>()));
    const std::string value_bytes = with_prefix(0, from_hex(examples[i]["hex"].get<std::string>()));
    RecordView record;
    record.key = ByteView(key_bytes);
    record.value = ByteView(value_bytes);
    const auto shown = decoded_json(decoder, record);
    EXPECT_EQ(shown["key"], key["json"]);
    EXPECT_EQ(shown["value"], examples[i]["json"]);
  }
}

}  // namespace
}  // namespace weir::log::protocol::record_vectors_test
