// What a sink refuses, and that it writes what it took.
#include "log/format/record/batch_header.h"
#include "tests/support/log_fixture.h"

#include <weir/runtime/internal/keyed_sink.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace weir::log::embedded_sink_test {
namespace {

using Values = std::vector<std::string>;

class EmbeddedSinkTest : public ::testing::Test, protected testing::LogFixture {
 protected:
  EmbeddedSinkTest() {
    open();
    create("lines", 1,
           {{"cleanup.policy", "compact"},
            {"max.message.bytes", "1000"},
            {"message.timestamp.before.max.ms", "100"},
            {"message.timestamp.after.max.ms", "100"}});
  }
  void open_sink(bool checks_timestamps = true) {
    SinkOptions options;
    options.checks_timestamps = checks_timestamps;
    sink = log->make_sink(options).value();
    lines = sink->open_topic("lines").value().handle;
  }
  Status send(const RecordRef& record) { return sink->send(lines, PartitionId(0), {&record, 1}); }
  Status check(const RecordRef& record) { return sink->check(lines, PartitionId(0), record); }
  RecordRef record(ByteView value, std::int64_t age_ms = 0) const {
    return {.key = ByteView("k"), .value = value, .timestamp = clock.now() - age_ms, .headers = {}};
  }

  std::unique_ptr<RecordSink> sink;
  SinkTopic lines = 0;
};

// The batch was refused, and with it all that it had.
TEST_F(EmbeddedSinkTest, WritesWhatItTookHoweverLongThatHasWaited) {
  open_sink();
  ASSERT_TRUE(send(record("a", 99)).ok());
  clock.advance(std::chrono::hours(1));
  ASSERT_TRUE(send(record("b")).ok());
  const auto flushed = sink->flush();
  ASSERT_TRUE(flushed.ok()) << flushed.error().to_string();
  EXPECT_EQ(read("lines"), (Values{"a", "b"}));
}

TEST_F(EmbeddedSinkTest, ChecksWithoutSendingWhatItWouldRefuse) {
  open_sink();
  const std::string large(1'000, 'x');
  RecordRef keyless = record("v");
  keyless.key = {};
  const std::vector<std::pair<RecordRef, Errc>> refused = {
      {record(ByteView(large)), Errc::kRecordTooLarge},
      {keyless, Errc::kInvalidRecord},
      {record("v", 101), Errc::kInvalidTimestamp},
      {record("v", -101), Errc::kInvalidTimestamp}};
  for (const auto& [bad, code] : refused) {
    ASSERT_FALSE(check(bad).ok());
    EXPECT_EQ(check(bad).error().code(), code);
    ASSERT_FALSE(send(bad).ok());
    EXPECT_EQ(send(bad).error().code(), code);
  }
  EXPECT_TRUE(check(record("v", 100)).ok());
  // Other reasons are for send() to tell.
  EXPECT_TRUE(sink->check(lines, PartitionId(7), record("v")).ok());
  EXPECT_TRUE(sink->flush().ok());
  EXPECT_EQ(read("lines"), Values{});
}

// Codecs add to what does not shrink: around the limit of 1,000 some records fit only as they are.
// The append refused them, and with them all that was open.
TEST_F(EmbeddedSinkTest, JudgesARecordByItsCompressedSize) {
  std::mt19937_64 random(7);
  std::string noise(1'200, '\0');
  std::generate(noise.begin(), noise.end(), [&] { return static_cast<char>(random()); });
  const std::string zeros(3'000, '0');
  for (const char* codec : {"gzip", "snappy", "lz4", "zstd"}) {
    SCOPED_TRACE(codec);
    create(codec, 1, {{"compression.type", codec}, {"max.message.bytes", "1000"}});
    open_sink();
    lines = sink->open_topic(codec).value().handle;
    Values taken;
    for (std::size_t size = 800; size <= noise.size(); ++size) {
      const RecordRef one = record(ByteView(noise).substr(0, size));
      const Status sent = send(one);
      ASSERT_EQ(check(one).ok(), sent.ok()) << size;
      if (sent.ok()) {
        taken.emplace_back(one.value.view());
      } else {
        ASSERT_EQ(sent.error().code(), Errc::kRecordTooLarge);
      }
    }
    EXPECT_GE(taken.size(), 50U);  // header, record and codec need less than 150 bytes
    EXPECT_LE(taken.size(), 200U - kBatchHeaderBytes);
    ASSERT_TRUE(send(record(ByteView(zeros))).ok());
    taken.push_back(zeros);
    const auto flushed = sink->flush();
    ASSERT_TRUE(flushed.ok()) << flushed.error().to_string();
    EXPECT_EQ(read(codec), taken);
  }
}

TEST_F(EmbeddedSinkTest, TakesAnyTimestampFromWhoHasJudgedIt) {
  open_sink(false);
  EXPECT_FALSE(check(record("old", 101)).ok());
  ASSERT_TRUE(send(record("old", 101)).ok());
  ASSERT_TRUE(sink->flush().ok());
  EXPECT_EQ(read("lines"), Values{"old"});
}

// An exchange that overflows writes through one handle, and its task continues through another.
TEST_F(EmbeddedSinkTest, KeepsTheOrderOfAPartitionAcrossHandles) {
  open_sink();
  const SinkTopic plain = lines;
  const SinkTopic keyed = weir::internal::KeyedTopic::open(*sink, "lines").value().info().handle;
  const SinkTopic reopened = sink->open_topic("lines").value().handle;
  Values sent;
  for (const SinkTopic handle : {plain, keyed, plain, reopened, keyed}) {
    lines = handle;
    for (int i = 0; i < 25; ++i) {  // several batches, the last of which stays open
      sent.push_back(std::to_string(sent.size()) + std::string(100, 'x'));
      ASSERT_TRUE(send(record(ByteView(sent.back()))).ok());
    }
  }
  ASSERT_TRUE(sink->flush().ok());
  EXPECT_EQ(read("lines"), sent);
}

}  // namespace
}  // namespace weir::log::embedded_sink_test
