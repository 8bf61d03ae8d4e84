#include "log/server/broker/log_metrics.h"

#include "log/server/broker/request_metrics.h"
#include "tests/server/broker/broker_fixture.h"

#include <fmt/format.h>

// A batch of n one-byte values has 61 + 8n bytes, and a transaction marker has 78.

namespace weir::log::broker_test::log_metrics_test {
namespace {

using net_testing::eventually;

constexpr const char* kLines = R"({topic="lines",partition="0"})";
constexpr const char* kReader = R"({group="g",topic="lines",partition="0"})";
constexpr double kAbsent = -1;

struct MeteredHost : BrokerHost {
  explicit MeteredHost(Deployment deployment) : BrokerHost(deployment) {
    BrokerOptions options;
    options.metrics = &metrics;
    restart(options);
    await_coordinators();
  }

  // The value of a series in a new scrape.
  double value(const std::string& name, const std::string& labels = "") {
    std::vector<MetricSample> samples = metrics.read();
    of_log.collect(samples);
    for (const MetricSample& sample : samples) {
      if (sample.name == name &&
          (sample.labels.empty() ? "" : "{" + sample.labels + "}") == labels) {
        return sample.value;
      }
    }
    return kAbsent;
  }
  void commit(std::int64_t offset) const {
    const wire::OffsetCommitRequest request{.group_id = "g", .topics = {{"lines", {{0, offset}}}}};
    ASSERT_EQ(client.call(request).topics.at(0).partitions.at(0).error_code, 0);
  }
  // A node has the system's clock, so the lag in seconds lies between two of its readings.
  void expect_lag(double records, Timestamp first_unread, const std::string& labels = kReader) {
    // A slow machine can use up the time for reads.
    EXPECT_TRUE(eventually([&] { return value("weir_group_lag_seconds", labels) != kAbsent; }));
    EXPECT_EQ(value("weir_group_lag_records", labels), records);
    const auto age = [&] {
      return records == 0 ? 0 : static_cast<double>(directory->clock().now() - first_unread) / 1000;
    };
    const double before = age();
    const double reported = value("weir_group_lag_seconds", labels);
    EXPECT_GE(reported, before);
    EXPECT_LE(reported, age());
  }

  broker::LogMetrics of_log{*directory, cluster != nullptr ? &cluster->node() : nullptr};
};

struct LogMetricsOf : ::testing::TestWithParam<Deployment>, MeteredHost {
  LogMetricsOf() : MeteredHost(GetParam()) { clock.advance(std::chrono::seconds(60)); }

  void begin_transaction() {
    const auto given = client.call(wire::InitProducerIdRequest{"t", 600'000});
    producer = given.producer_id;
    epoch = given.producer_epoch;
    ASSERT_TRUE(eventually([&] {
      return client.call(wire::AddPartitionsToTxnRequest{"t", producer, epoch, {{"lines", {0}}}})
                 .results_by_topic_v3_and_below.at(0)
                 .results_by_partition.at(0)
                 .partition_error_code == 0;
    }));
    const std::string batch =
        batch_of({"a", "b"}, {ProducerId(producer), ProducerEpoch(epoch), 0, true});
    ASSERT_EQ(client.produce("lines", batch, "t").error_code, 0);
  }
  void end_transaction(bool commits, std::int64_t end) {
    ASSERT_EQ(client.call(wire::EndTxnRequest{"t", producer, epoch, commits}).error_code, 0);
    ASSERT_TRUE(eventually([&] {
      return directory->partition({"lines", PartitionId(0)}).value()->offsets().last_stable ==
             Offset(end);
    }));
  }

  std::int64_t producer = -1;
  std::int16_t epoch = -1;
};

TEST_P(LogMetricsOf, TrafficCountsWhatClientsWriteAndReceive) {
  EXPECT_EQ(value("weir_partition_bytes_in_total", kLines), 0);
  client.produce("lines", batch_of({"a", "b", "c"}));
  // The fetch reads the first batch once in vain, while it waits for the second.
  wire::FetchRequest request = fetch_request("lines", 0);
  request.min_bytes = 100;
  request.max_wait_ms = 600'000;
  const Client consumer = connect();
  auto pending = consumer.send(request);
  consumer.sync();
  client.produce("lines", batch_of({"d"}));
  pending.get();
  client.fetch(fetch_request("lines", 3));
  commit(1);

  EXPECT_EQ(value("weir_partition_records_in_total", kLines), 4);
  EXPECT_EQ(value("weir_partition_bytes_in_total", kLines), 85 + 69);
  EXPECT_EQ(value("weir_partition_size_bytes", kLines), 85 + 69);
  EXPECT_EQ(value("weir_partition_high_watermark", kLines), 4);
  EXPECT_EQ(value("weir_partition_records_out_total", kLines), 5);
  EXPECT_EQ(value("weir_partition_bytes_out_total", kLines), 85 + 69 + 69);
}

TEST_P(LogMetricsOf, LagIsTheDistanceAndTheAgeOfTheFirstUnreadRecord) {
  client.produce("lines", batch_of({"a", "b", "c", "d", "e"}));
  commit(0);
  expect_lag(5, kNow);
  commit(3);
  expect_lag(2, kNow + 30);
  EXPECT_EQ(value("weir_group_committed_offset", kReader), 3);
  EXPECT_EQ(value("weir_group_deleted_unread_records", kReader), kAbsent);
  EXPECT_EQ(value("weir_group_lag_unknown_partitions", R"({group="g"})"), 0);

  client.call(wire::DeleteRecordsRequest{{{"lines", {{0, 4}}}}, 60'000});
  expect_lag(1, kNow + 40);
  EXPECT_EQ(value("weir_group_deleted_unread_records", kReader), 1);
  commit(5);
  expect_lag(0, kNoTimestamp);
}

TEST_P(LogMetricsOf, AnAssignedPartitionWithRecordsAndNoCommitHasAnUnknownLag) {
  wire::ConsumerGroupHeartbeatRequest join{.group_id = "g", .member_id = "ann"};
  join.rebalance_timeout_ms = 600'000;
  join.subscribed_topic_names = std::vector<std::string>{"lines"};
  join.topic_partitions.emplace();
  ASSERT_EQ(client.call(join).error_code, 0);
  const auto unknown = [this] {
    return value("weir_group_lag_unknown_partitions", R"({group="g"})");
  };
  EXPECT_TRUE(eventually([&] { return unknown() == 0; }));
  client.produce("lines", batch_of({"a"}));
  EXPECT_TRUE(eventually([&] { return unknown() == 1; }));
  EXPECT_EQ(value("weir_group_committed_offset", kReader), kAbsent);
  EXPECT_EQ(value("weir_group_lag_records", kReader), kAbsent);
}

TEST_P(LogMetricsOf, MarkersAndAbortedRecordsAreNoLag) {
  begin_transaction();
  end_transaction(true, 3);
  commit(2);
  expect_lag(0, kNoTimestamp);
  begin_transaction();
  expect_lag(3, kNow);
  end_transaction(false, 6);
  expect_lag(0, kNoTimestamp);
  client.produce("lines", batch_of({"x", "y"}));
  expect_lag(6, kNow);
  EXPECT_EQ(value("weir_partition_records_in_total", kLines), 6);
  EXPECT_EQ(value("weir_partition_bytes_in_total", kLines), (3 * 77) + (2 * 78));
}

TEST_P(LogMetricsOf, AbortedRecordsAreLagOfAShareGroup) {
  client.call(wire::AlterShareGroupOffsetsRequest{"g", {{"lines", {{0, 0}}}}});
  begin_transaction();
  end_transaction(false, 3);
  EXPECT_TRUE(eventually([&] { return value("weir_group_lag_records", kReader) == 3; }));
}

TEST_P(LogMetricsOf, TheLagOfAShareGroupExcludesFinishedRecords) {
  client.produce("lines", batch_of({"a", "b", "c", "d", "e"}));
  client.call(wire::AlterShareGroupOffsetsRequest{"g", {{"lines", {{0, 0}}}}});
  expect_lag(5, kNow);
  const Uuid topic = directory->metadata().topic("lines").value().id;
  client.call(wire::ShareFetchRequest{.group_id = "g",
                                      .member_id = "m",
                                      .max_wait_ms = 60'000,
                                      .min_bytes = 1,
                                      .max_records = 5,
                                      .topics = {{topic, {{0}}}}});
  const wire::ShareAcknowledgeRequest accept{
      "g", "m", 1, false, {{topic, {{0, {{0, 0, {1}}, {2, 3, {1}}}}}}}};
  ASSERT_EQ(client.call(accept).responses.at(0).partitions.at(0).error_code, 0);
  expect_lag(2, kNow + 10);
  EXPECT_EQ(value("weir_group_committed_offset", kReader), 1);
  EXPECT_EQ(value("weir_partition_records_out_total", kLines), 5);
  EXPECT_EQ(value("weir_group_info", R"({group="g",type="share",state="Empty"})"), 1);
}

TEST_P(LogMetricsOf, EachGenerationOrEpochIsOneRebalance) {
  const auto joined = client.call(wire::JoinGroupRequest{.group_id = "old",
                                                         .session_timeout_ms = 600'000,
                                                         .rebalance_timeout_ms = 600'000,
                                                         .protocol_type = "x",
                                                         .protocols = {{"p"}}},
                                  2);
  EXPECT_EQ(value("weir_group_rebalances_total", R"({group="old"})"), 1);
  EXPECT_EQ(value("weir_group_members", R"({group="old"})"), 1);
  client.call(wire::LeaveGroupRequest{"old", joined.member_id}, 2);
  EXPECT_EQ(value("weir_group_rebalances_total", R"({group="old"})"), 2);
  EXPECT_EQ(value("weir_group_info", R"({group="old",type="classic",state="Empty"})"), 1);

  for (const char* member : {"ann", "bob"}) {
    wire::ConsumerGroupHeartbeatRequest join{.group_id = "new", .member_id = member};
    join.rebalance_timeout_ms = 600'000;
    join.subscribed_topic_names = std::vector<std::string>{"lines"};
    join.topic_partitions.emplace();
    ASSERT_EQ(client.call(join).error_code, 0);
  }
  EXPECT_EQ(value("weir_group_rebalances_total", R"({group="new"})"), 2);
  EXPECT_EQ(value("weir_group_members", R"({group="new"})"), 2);

  const auto activity = client.call(wire::DescribeLogDirsRequest{.wants_activity = true});
  EXPECT_THAT(activity.rebalances, ::testing::UnorderedElementsAre(::testing::FieldsAre("old", 2),
                                                                   ::testing::FieldsAre("new", 2)));
  EXPECT_FALSE(client.call(wire::DescribeLogDirsRequest{}).has_activity);
}

TEST_P(LogMetricsOf, ProduceRequestsAreCountedByAcksAndError) {
  const auto send = [this](const std::string& topic, std::int16_t acks, const std::string& batch) {
    wire::ProduceRequest request = produce_request(topic, batch);
    request.acks = acks;
    connect().send(request).reply.get();
  };
  send("lines", -1, batch_of({"a"}));
  send("lines", 1, batch_of({"a"}));
  send("lines", 1, batch_of({std::string(1'048'500, 'a')}).append("trailing"));
  send("lines", 0, batch_of({"a"}));
  send("missing", 0, batch_of({"a"}));
  send("lines", 7, batch_of({"a"}));

  EXPECT_EQ(value("weir_broker_produce_requests_total", R"({acks="all"})"), 1);
  EXPECT_EQ(value("weir_broker_produce_requests_total", R"({acks="1"})"), 2);
  EXPECT_EQ(value("weir_broker_produce_requests_total", R"({acks="0"})"), 2);
  const auto low_acks = [this](const char* topic, int acks) {
    return value("weir_broker_low_acks_requests_total",
                 fmt::format(R"({{client_id="test",topic="{}",acks="{}"}})", topic, acks));
  };
  EXPECT_EQ(low_acks("lines", 1), 2);
  EXPECT_EQ(low_acks("lines", 0), 1);
  EXPECT_EQ(low_acks("missing", 0), kAbsent);
  const auto errors = [this](const char* name) {
    return value("weir_broker_produce_errors_total", fmt::format(R"({{error="{}"}})", name));
  };
  EXPECT_EQ(errors("UNKNOWN_TOPIC_OR_PARTITION"), 1);
  EXPECT_EQ(errors("INVALID_RECORD"), 1);
  EXPECT_EQ(errors("OTHER"), 1);
  EXPECT_EQ(errors("NOT_ENOUGH_REPLICAS"), 0);
  EXPECT_EQ(value("weir_broker_request_duration_seconds_count", R"({api="Produce"})"), 6);
}

TEST_P(LogMetricsOf, AddedPartitionsAreCounted) {
  wire::CreatePartitionsRequest request{.topics = {{"lines", 4}}, .timeout_ms = 60'000};
  request.validate_only = true;
  client.call(request);
  request.validate_only = false;
  ASSERT_EQ(client.call(request).results.at(0).error_code, 0);
  EXPECT_TRUE(eventually([this] { return value("weir_log_partitions_added_total") == 3; }));
  EXPECT_EQ(value("weir_topic_partitions", R"({topic="lines"})"), 4);
  EXPECT_EQ(value("weir_topic_replication_factor", R"({topic="lines"})"), 1);
  EXPECT_EQ(value("weir_topic_min_insync_replicas", R"({topic="lines"})"), 1);
  EXPECT_EQ(value("weir_topic_offline_partitions", R"({topic="lines"})"), 0);
}

WEIR_TEST_EACH_DEPLOYMENT(LogMetricsOf);

struct StandaloneLogMetrics : ::testing::Test, MeteredHost {
  StandaloneLogMetrics() : MeteredHost(Deployment::kStandalone) {}
};

TEST(RequestMetrics, DurationsAreACumulativeHistogram) {
  weir::testing::ManualClock clock(kNow);
  MetricsRegistry registry;
  broker::RequestMetrics requests(&registry, clock);
  const MonotonicTime received = clock.monotonic();
  for (int i = 0; i < 2; ++i) {
    requests.count_request(wire::FetchRequest::kInfo.key, 0);
    clock.advance(std::chrono::milliseconds(250));
    requests.count_reply(wire::FetchRequest::kInfo.key, received);
  }
  const std::string text = registry.prometheus_text();
  for (const char* line :
       {R"(bucket{api="Fetch",le="0.1"} 0)", R"(bucket{api="Fetch",le="0.25"} 1)",
        R"(bucket{api="Fetch",le="+Inf"} 2)", R"(sum{api="Fetch"} 0.75)"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(
                          fmt::format("\nweir_broker_request_duration_seconds_{}\n", line)));
  }
  EXPECT_LT(text.find(R"(le="0.0005")"), text.find(R"(le="0.25")"));
  EXPECT_LT(text.find(R"(le="2.5")"), text.find(R"(le="10")"));
  EXPECT_LT(text.find(R"(le="30")"), text.find(R"(le="+Inf")"));
}

TEST_F(StandaloneLogMetrics, OffsetsAreExpiringBeforeTheyExpire) {
  commit(0);
  clock.advance(std::chrono::days(5));
  EXPECT_EQ(value("weir_group_expiring_offsets", R"({group="g"})"), 0);
  clock.advance(std::chrono::hours(6));
  EXPECT_EQ(value("weir_group_expiring_offsets", R"({group="g"})"), 1);
  EXPECT_EQ(value("weir_group_expired_offsets_total"), 0);
  clock.advance(std::chrono::days(2));
  EXPECT_EQ(directory->groups().expire_offsets().value(), 1);
  EXPECT_EQ(value("weir_group_expired_offsets_total"), 1);
  EXPECT_EQ(value("weir_group_committed_offset", kReader), kAbsent);
}

TEST_F(StandaloneLogMetrics, AScrapeDoesNotOpenUnusedPartitions) {
  create_topic("wide", {}, 100);
  value("weir_log_replicas");
  const std::size_t open = directory->opened_partitions().size();
  EXPECT_LT(open, 10);
  EXPECT_EQ(value("weir_partition_size_bytes", R"({topic="wide",partition="99"})"), 0);
  EXPECT_EQ(directory->opened_partitions().size(), open);
}

// Every reading of the clock takes the whole time for reads.
struct SlowClock final : Clock {
  Timestamp now() const override { return kNow; }
  MonotonicTime monotonic() const override { return at += LagProber::kReadTime; }
  mutable MonotonicTime at = {};
};

TEST_F(StandaloneLogMetrics, LaterProbesFinishWhatEarlierOnesHadNoTimeFor) {
  client.produce("lines", batch_of({"a", "b", "c"}));
  const TopicPartition name{"lines", PartitionId(0)};
  std::shared_ptr<PartitionView> log = directory->view(name).value();
  const Uuid id = log->options().topic_id;
  const std::vector<LagQuery> queries{
      {name, id, Offset(0)}, {name, id, Offset(1)}, {name, id, Offset(2)}};
  const SlowClock slow;
  LagProber prober(slow);
  const auto timestamps = [&] {
    std::vector<Timestamp> found;
    for (const LagReading& reading : prober.probe(queries, [&](const LagQuery&) { return log; })) {
      EXPECT_EQ(reading.high_watermark, Offset(3));
      found.push_back(reading.first_unread);
    }
    return found;
  };
  EXPECT_THAT(timestamps(), ::testing::ElementsAre(kNow, kNoTimestamp, kNoTimestamp));
  EXPECT_THAT(timestamps(), ::testing::ElementsAre(kNow, kNow + 10, kNoTimestamp));
  EXPECT_THAT(timestamps(), ::testing::ElementsAre(kNow, kNow + 10, kNow + 20));
}

TEST(ProducerAudit, KeepsItsFirstEntriesUntilTheyAreIdle) {
  weir::testing::ManualClock clock(kNow);
  ProducerAudit audit(clock);
  for (int i = 0; i < 300; ++i) {
    audit.note_write(std::to_string(i), "host", "t", 1);
  }
  EXPECT_EQ(audit.entries().size(), 256);
  EXPECT_EQ(audit.unlisted_writes(), 44);
  clock.advance(std::chrono::minutes(30));
  audit.note_write("0", "other", "t", 1);
  clock.advance(std::chrono::minutes(30));
  audit.note_write(std::string(127, 'x') + "\xc3\xa4", "host", "t", 0);
  EXPECT_THAT(audit.entries(), ::testing::ElementsAre(
                                   ::testing::FieldsAre("0", "t", 1, "other", 2, kNow + 1'800'000),
                                   ::testing::FieldsAre(std::string(127, 'x'), "t", 0, "host", 1,
                                                        kNow + 3'600'000)));
}

}  // namespace
}  // namespace weir::log::broker_test::log_metrics_test
