#include "apps/lib/report/field_decoder.h"

#include "apps/lib/registry/recorded_ids.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/record_writer.h"

#include <weir/registry/builtin_registry.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gtest/gtest.h>

namespace weir::report::field_decoder_test {
namespace {

std::string unhex(std::string_view hex) {
  return *encode_field("hex", hex);
}

std::string shown(const std::string& format, const NullableBytes& bytes,
                  std::size_t bytes_max = 100) {
  return json_text(field_json(FieldDecoder(format).decode(bytes, {}, bytes_max)),
                   WideIntegers::kStrings);
}

std::string text_of(const std::string& format, ByteView bytes) {
  return FieldDecoder(format).decode(bytes)->text;
}

TEST(FieldDecoder, DistinguishesNullEmptyTextAndBinary) {
  EXPECT_EQ(shown("auto", {}), "null");
  EXPECT_EQ(shown("auto", ByteView("")),
            R"({"size":"0","format":"text","text":"","truncated":false})");
  EXPECT_EQ(shown("auto", ByteView("<b>ff</b>")),
            R"({"size":"9","format":"text","text":"<b>ff</b>","truncated":false})");
  EXPECT_EQ(shown("auto", ByteView("\xff")),
            R"({"size":"1","format":"hex","text":"ff","truncated":false})");
  EXPECT_EQ(
      shown("text", ByteView("a\xc3")),
      R"({"size":"2","format":"hex","text":"61c3","truncated":false,"error":"the bytes are not UTF-8"})");
}

TEST(FieldDecoder, KeepsEveryDigitOfLargeIntegers) {
  EXPECT_EQ(text_of("long", unhex("0020000000000001")), "9007199254740993");
  const std::string document = R"({"a": 9007199254740993, "b": 123456789012345678901234567890.10})";
  EXPECT_EQ(text_of("auto", document), document);
  EXPECT_EQ(FieldDecoder().decode(ByteView(document))->format, "json");
}

TEST(FieldDecoder, SaysWhenBytesDoNotFitTheFormat) {
  EXPECT_EQ(FieldDecoder("long").decode(ByteView("abc"))->error, "the bytes are not of type long");
  EXPECT_EQ(FieldDecoder("json").decode(ByteView("{"))->error, "the bytes are not JSON");
  EXPECT_EQ(shown("int8", ByteView("\x12")),
            R"({"size":"1","format":"int8","text":"18","truncated":false})");
  EXPECT_FALSE(check_field_format("windowed<windowed<long>>").ok());
}

TEST(FieldDecoder, TruncatesBetweenCharacters) {
  EXPECT_EQ(shown("auto", ByteView("ab\xc3\xa9"), 3),
            R"({"size":"4","format":"text","text":"ab","truncated":true})");
  EXPECT_EQ(shown("hex", ByteView("ab"), 3),
            R"({"size":"2","format":"hex","text":"61","truncated":true})");
}

// 0x19b76daa800 is 1767225600000, the start of 2026.
TEST(FieldDecoder, ShowsAndFindsWindowedKeys) {
  const std::string key = "ann" + unhex("0000019b76daa800");
  EXPECT_EQ(text_of("windowed<string>", key), "ann@2026-01-01T00:00:00Z");
  EXPECT_EQ(text_of("session_windowed<string>", "ann" + unhex("0000019b76daabe80000019b76daa800")),
            "ann@2026-01-01T00:00:00Z/2026-01-01T00:00:01Z");
  EXPECT_TRUE(FieldDecoder("windowed<string>").equals(ByteView(key), {}, "ann"));
  EXPECT_FALSE(FieldDecoder("windowed<string>").equals(ByteView(key), {}, "an"));
}

TEST(FieldDecoder, FindsTextThatJsonEscapes) {
  const ByteView document = R"({"a":"caf\u00e9 \"x\" a\/b"})";
  for (const std::string_view text : {"caf\xc3\xa9", "\"x\"", "a/b", "u00e9"}) {
    EXPECT_TRUE(FieldDecoder().contains(document, {}, text)) << text;
  }
  EXPECT_FALSE(FieldDecoder().contains(document, {}, "cafe"));
}

TEST(FieldDecoder, DecodesRegisteredSchemasButNotNumbersThatResembleThem) {
  const testing::ManualClock clock;
  testing::MemoryBackend log(clock);
  const auto registry = *open_builtin_registry(log, {.creates_topic = false});
  EXPECT_EQ(
      FieldDecoder("auto", registry.get()).decode(ByteView(unhex("0000000001020304")))->format,
      "hex");
  EXPECT_TRUE(log.admin().list_topics()->empty());

  ASSERT_TRUE(registry->register_schema("t-value", {SchemaFormat::kAvro, R"("long")", {}}).ok());
  FieldDecoder decoder("auto", registry.get());
  const std::string bytes = unhex("00000000018280808080808020");  // zigzag of 2^53+1
  EXPECT_EQ(
      json_text(field_json(decoder.decode(ByteView(bytes)))),
      R"({"size":13,"format":"avro","text":"9007199254740993","truncated":false,"schemaId":1})");
  EXPECT_TRUE(decoder.contains(ByteView(bytes), {}, "740993"));
  EXPECT_EQ(*encode_with_schema(registry, "t", RecordPart::kValue, "9007199254740993"), bytes);
}

TEST(FieldDecoder, SaysThatTheIdsOfATopicBelongToAnotherRegistry) {
  const testing::ManualClock clock;
  testing::MemoryBackend memory(clock);
  const auto builtin = *open_builtin_registry(memory);
  ASSERT_TRUE(builtin->register_schema("t-value", {SchemaFormat::kAvro, R"("long")", {}}).ok());
  ASSERT_TRUE(weir::registry::write_recorded_id(memory, "t", 1, 4711).ok());
  FieldDecoder decoder("auto", builtin.get());
  const std::string bytes = unhex("000000000102");
  decoder.use_topic("t");
  EXPECT_NE(decoder.decode(ByteView(bytes))->error.find("schema.registry.url"), std::string::npos);
  decoder.use_topic("other");
  EXPECT_EQ(decoder.decode(ByteView(bytes))->error, "");
}

TEST(EncodeField, ReadsDigitsAsANumber) {
  EXPECT_EQ(hex_text(*encode_field("long", "9007199254740993")), "0020000000000001");
  EXPECT_EQ(hex_text(*encode_field("float", "16777216")), "4b800000");
  EXPECT_FALSE(encode_field("json", "{").ok());
  EXPECT_FALSE(encode_field("hex", "f").ok());
  EXPECT_FALSE(encode_field("windowed<long>", "00").ok());
}

}  // namespace
}  // namespace weir::report::field_decoder_test
