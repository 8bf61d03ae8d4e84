#include "log/format/record/batch_decoder.h"
#include "tests/server/broker/broker_fixture.h"

namespace weir::log::broker_test::consumer_read_test {

using ::testing::ElementsAre;

// Each batch has its own segment, so compaction keeps the header of each one that it empties.
struct CompactedFetch : BrokerFixture {
  CompactedFetch() {
    create_topic(
        "table",
        {{"cleanup.policy", "compact"}, {"segment.bytes", "100"}, {"delete.retention.ms", "1"}});
  }

  void write(const std::string& key, const std::optional<std::string>& value = "v",
             const BatchBuilder::Producer& producer = {}) const {
    RecordRef record{ByteView(key), {}, kNow, {}};
    if (value) {
      record.value = ByteView(*value);
    }
    BatchBuilder builder(1024);
    builder.append(record);
    ASSERT_EQ(client.produce("table", std::string(builder.seal(producer).view()), "t").error_code,
              0);
  }
  // Returns the offsets of the empty batches.
  std::vector<std::int64_t> compact(int passes) {
    const auto log = directory->partition({"table", PartitionId(0)}).value();
    EXPECT_TRUE(log->roll_active().ok());
    for (int pass = 0; pass < passes; ++pass) {
      EXPECT_TRUE(directory->checkpoint().ok());
      EXPECT_TRUE(directory->compact_topic("table").ok());
      clock.advance(std::chrono::seconds(1));
    }
    std::vector<std::int64_t> empty;
    for (Offset next(0); next < log->offsets().high_watermark;) {
      const BatchHeader header = log->read(next, 1).value().batches.at(0).header;
      if (header.records_count == 0) {
        empty.push_back(header.base_offset.value());
      }
      next = header.next_offset();
    }
    return empty;
  }

  struct Fetched {
    std::vector<BatchHeader> batches;
    std::vector<std::int64_t> offsets;  // of the records
    wire::FetchResponse::Partition response;
  };
  Fetched fetch(std::int64_t offset, std::int8_t isolation_level = 0) const {
    wire::FetchRequest request = fetch_request("table", offset);
    request.isolation_level = isolation_level;
    Fetched fetched{{}, {}, client.fetch(request)};
    const std::string bytes = bytes_of(fetched.response.records.slices);
    for (ByteView rest = bytes; !rest.empty();) {
      const ByteView batch = rest.substr(0, read_batch_header(rest).value().size_bytes());
      fetched.batches.push_back(verify_batch(batch).value());
      RecordViews records;
      SharedBytes plain;
      EXPECT_TRUE(decode_records(fetched.batches.back(), batch, {}, records, plain).ok());
      for (const RecordView& record : records) {
        fetched.offsets.push_back(record.offset.value());
      }
      rest.remove_prefix(batch.size());
    }
    return fetched;
  }
};

TEST_F(CompactedFetch, SkipsEmptyBatches) {
  for (const char* key : {"a", "k", "k", "b", "k", "k"}) {
    write(key);
  }
  ASSERT_THAT(compact(1), ElementsAre(1, 2, 4));
  const std::vector<std::int64_t> first_records{0, 3, 3, 3, 5, 5};
  for (std::size_t from = 0; from < first_records.size(); ++from) {
    const Fetched fetched = fetch(static_cast<std::int64_t>(from));
    EXPECT_EQ(fetched.offsets.at(0), first_records[from]);
    EXPECT_EQ(fetched.batches.size(), fetched.offsets.size());
  }
}

TEST_F(CompactedFetch, AConsumerReachesTheEndOfALogThatEndsWithEmptyBatches) {
  write("a");
  write("k");
  ASSERT_TRUE(directory->partition({"table", PartitionId(0)})
                  .value()
                  ->set_leader_epoch(LeaderEpoch(2))
                  .ok());
  write("k", std::nullopt);
  ASSERT_THAT(compact(2), ElementsAre(1, 2));

  const Fetched after_record = fetch(1);
  ASSERT_EQ(after_record.batches.size(), 1);
  EXPECT_THAT(after_record.offsets, ElementsAre(0));  // clients skip what is before their position
  EXPECT_EQ(after_record.batches[0].next_offset(), Offset(3));
  EXPECT_EQ(after_record.batches[0].leader_epoch, LeaderEpoch(2));

  const Fetched inside_gap = fetch(2);
  EXPECT_THAT(inside_gap.offsets, ElementsAre());
  EXPECT_EQ(inside_gap.batches.at(0).next_offset(), Offset(3));
  EXPECT_THAT(fetch(3).batches, ::testing::IsEmpty());
  EXPECT_EQ(fetch(0).batches.at(0).next_offset(), Offset(1));  // the stored batch is unchanged
}

TEST_F(CompactedFetch, SkippingKeepsTheIsolationOfTransactions) {
  for (const char* key : {"k", "k"}) {
    write(key);
  }
  write("k", std::nullopt);
  ASSERT_THAT(compact(2), ElementsAre(0, 1, 2));
  const auto id = client.call(wire::InitProducerIdRequest{"t", 60'000});
  client.call(
      wire::AddPartitionsToTxnRequest{"t", id.producer_id, id.producer_epoch, {{"table", {0}}}});
  write("a", "v", {ProducerId(id.producer_id), ProducerEpoch(id.producer_epoch), 0, true});

  const Fetched while_open = fetch(0, 1);
  EXPECT_THAT(while_open.offsets, ElementsAre());
  EXPECT_EQ(while_open.batches.at(0).next_offset(), Offset(3));
  EXPECT_EQ(while_open.response.last_stable_offset, 3);

  ASSERT_EQ(
      client.call(wire::EndTxnRequest{"t", id.producer_id, id.producer_epoch, false}).error_code,
      0);
  const Fetched aborted = fetch(0, 1);
  EXPECT_EQ(aborted.offsets.at(0), 3);
  EXPECT_THAT(aborted.response.aborted_transactions.value(),
              ElementsAre(wire::FetchResponse::AbortedTransaction{id.producer_id, 3}));
}

}  // namespace weir::log::broker_test::consumer_read_test
