#include "log/coordinator/runtime/key_partition.h"
#include "log/coordinator/share/share_shard.h"
#include "log/coordinator/share/share_state_api.h"
#include "log/directory/directory_coordinators.h"
#include "log/server/broker/coordinator_apis.h"
#include "log/storage/partition/replay.h"
#include "tests/server/broker/broker_fixture.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

// The error codes and acquired ranges are what Apache Kafka 4.3.1 answers.

namespace weir::log::broker_test {
namespace {

using net_testing::eventually;
using ShareAcks = std::vector<wire::ShareFetchRequest::AcknowledgementBatch>;

constexpr std::int8_t kShareAccept = 1;
constexpr std::int8_t kShareRelease = 2;
constexpr std::int8_t kShareReject = 3;
constexpr std::int8_t kShareRenew = 4;

// "0-9x1 12-12x2": the offsets and delivery counts of all partitions, or an error.
std::string acquired_in(const wire::ShareFetchResponse& response) {
  std::vector<std::string> parts;
  if (response.error_code != 0) {
    parts.push_back(fmt::format("error {}", response.error_code));
  }
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) {
        parts.push_back(fmt::format("partition error {}", partition.error_code));
      }
      for (const auto& range : partition.acquired_records) {
        parts.push_back(
            fmt::format("{}-{}x{}", range.first_offset, range.last_offset, range.delivery_count));
      }
    }
  }
  return fmt::format("{}", fmt::join(parts, " "));
}

// A member of the group "jobs" that reads partition 0 of a topic.
struct ShareMember {
  Client client;
  std::string name;
  Uuid topic;
  std::int32_t epoch = 0;

  wire::ShareFetchRequest request(std::int32_t records_max, ShareAcks acks = {}) {
    return {.group_id = "jobs",
            .member_id = name,
            .share_session_epoch = epoch++,
            .max_wait_ms = 60'000,
            .min_bytes = 1,
            .max_records = records_max,
            .topics = {{topic, {{0, std::move(acks)}}}}};
  }
  std::string fetch(std::int32_t records_max = 1) {
    return acquired_in(client.call(request(records_max)));
  }
  int acknowledge(const ShareAcks& acks, bool renews = false) {
    wire::ShareAcknowledgeRequest asked{"jobs", name, epoch++, renews, {{topic, {{0}}}}};
    for (const auto& batch : acks) {
      asked.topics[0].partitions[0].acknowledgement_batches.push_back(
          {batch.first_offset, batch.last_offset, batch.acknowledge_types});
    }
    const auto response = client.call(asked);
    return response.error_code != 0 ? response.error_code
                                    : response.responses.at(0).partitions.at(0).error_code;
  }
};

struct ShareFetching : EachDeployment {
  ShareFetching() { await_coordinators(); }

  ShareMember member(const std::string& name, const std::string& topic = "lines") const {
    return {connect(), name, directory->metadata().topic(topic).value().id};
  }
  void produce_ten(const std::string& topic = "lines") const {
    ASSERT_EQ(client.produce(topic, batch_of(std::vector<std::string>(10, "job"))).error_code, 0);
  }
  int reset(std::int64_t start, const std::string& topic = "lines") const {
    return client.call(wire::AlterShareGroupOffsetsRequest{"jobs", {{topic, {{0, start}}}}})
        .error_code;
  }
  // Offsets 0 to 19, in two batches.
  void begin_with_backlog() const {
    produce_ten();
    produce_ten();
    ASSERT_EQ(reset(0), 0);
  }
  void configure(const std::string& name, const std::string& value) const {
    const wire::IncrementalAlterConfigsRequest request{{{32, "jobs", {{name, 0, value}}}}};
    ASSERT_EQ(client.call(request).responses.at(0).error_code, 0);
  }
  std::string offsets() const {
    const auto group = client.call(wire::DescribeShareGroupOffsetsRequest{{{"jobs"}}}).groups.at(0);
    if (group.topics.empty()) {
      return fmt::format("none, error {}", group.error_code);
    }
    const auto& partition = group.topics[0].partitions.at(0);
    return fmt::format("start {} lag {}", partition.start_offset, partition.lag);
  }
  ShareStateApi& state() const {
    BrokerOptions options;
    options.cluster = cluster != nullptr ? &cluster->node() : nullptr;
    return broker::coordinator_apis(*directory, options).share_state;
  }
  ShareOffsets stored(const Uuid& topic) const {
    std::promise<ShareOffsets> found;
    state().describe("jobs", {{topic}}, [&](const auto& all) { found.set_value(all.at(0)); });
    return found.get_future().get();
  }
};

TEST_P(ShareFetching, MembersShareAPartitionAndReceiveWholeBatches) {
  begin_with_backlog();
  ShareMember ann = member("ann");
  ShareMember bob = member("bob");
  EXPECT_EQ(ann.fetch(3), "0-9x1");
  wire::ShareFetchRequest strict = bob.request(3);
  strict.share_acquire_mode = 1;
  const wire::ShareFetchResponse response = bob.client.call(strict);
  EXPECT_EQ(acquired_in(response), "10-12x1");
  EXPECT_EQ(response.acquisition_lock_timeout_ms, 30'000);
  const std::string records = bytes_of(response.responses.at(0).partitions.at(0).records.slices);
  EXPECT_EQ(verify_batch(records).value().base_offset, Offset(10));

  EXPECT_EQ(bob.acknowledge({{0, 0, {kShareAccept}}}), 121);
  EXPECT_EQ(ann.acknowledge({{0, 3, {kShareAccept, kShareAccept, kShareRelease, kShareReject}}}),
            0);
  EXPECT_EQ(offsets(), "start 2 lag 17");
  const auto both = bob.client.call(bob.request(1, {{10, 12, {kShareAccept}}}));
  EXPECT_EQ(both.responses.at(0).partitions.at(0).acknowledge_error_code, 0);
  EXPECT_EQ(acquired_in(both), "2-2x2");
  EXPECT_EQ(offsets(), "start 2 lag 14");
}

TEST_P(ShareFetching, RefusesMalformedRequestsAndWrongEpochs) {
  begin_with_backlog();
  ShareMember ann = member("ann");
  EXPECT_EQ(acquired_in(ann.client.call(ann.request(1, {{0, 0, {kShareAccept}}}))), "error 42");
  EXPECT_EQ(ann.fetch(), "error 122");
  ann.epoch = 0;
  EXPECT_EQ(ann.acknowledge({}), 123);
  ann.epoch = 0;
  EXPECT_EQ(ann.fetch(), "0-9x1");
  EXPECT_EQ(ann.acknowledge({{5, 5, {kShareAccept}}, {1, 1, {kShareAccept}}}), 42);
  EXPECT_EQ(ann.acknowledge({{0, 2, {kShareAccept, kShareAccept}}}), 42);
  EXPECT_EQ(ann.acknowledge({{0, 0, {9}}}), 42);
  EXPECT_EQ(ann.acknowledge({{15, 15, {kShareAccept}}}), 42);
  EXPECT_EQ(ann.acknowledge({{0, 0, {kShareRenew}}}), 42);
  EXPECT_EQ(ann.acknowledge({{0, 0, {kShareRenew}}}, true), 0);
  configure("share.renew.acknowledge.enable", "false");
  EXPECT_EQ(ann.acknowledge({{0, 0, {kShareRenew}}}, true), 121);
  ++ann.epoch;
  EXPECT_EQ(ann.fetch(), "error 123");
  ann.epoch = 0;
  EXPECT_EQ(ann.fetch(), "10-19x1");
  EXPECT_EQ(ann.acknowledge({{0, 19, {kShareAccept}}}), 0);  // the new session keeps the locks

  ShareMember lost{connect(), "lost", Uuid{{7}}};
  EXPECT_EQ(lost.fetch(), "partition error 100");
}

TEST_P(ShareFetching, AWaitingFetchGetsNewRecordsAndThoseOfAClosedSession) {
  ASSERT_EQ(reset(0), 0);
  ShareMember ann = member("ann");
  auto first = ann.client.send(ann.request(1));
  ann.client.sync();
  EXPECT_FALSE(first.is_ready());
  produce_ten();
  EXPECT_EQ(acquired_in(first.get()), "0-9x1");

  ShareMember bob = member("bob");
  auto second = bob.client.send(bob.request(1));
  ann.epoch = -1;
  EXPECT_EQ(ann.acknowledge({{0, 3, {kShareAccept}}}), 0);
  EXPECT_EQ(acquired_in(second.get()), "4-9x2");

  ann.epoch = 0;
  auto third = ann.client.send(ann.request(1));
  bob.client.connection->close();
  EXPECT_EQ(acquired_in(third.get()), "4-9x3");
}

TEST_P(ShareFetching, ANewBrokerContinuesFromTheStoredState) {
  begin_with_backlog();
  {
    ShareMember ann = member("ann");
    EXPECT_EQ(ann.fetch(), "0-9x1");
    EXPECT_EQ(ann.acknowledge({{0, 1, {kShareAccept}}, {3, 4, {kShareRelease, kShareReject}}}), 0);
    restart({});
  }
  EXPECT_EQ(member("bob").fetch(), "2-2x1 3-3x2 5-9x1");
}

TEST_P(ShareFetching, TheFirstFetchChoosesTheStartOffset) {
  produce_ten();
  ASSERT_EQ(reset(-1), 0);
  EXPECT_EQ(offsets(), "start -1 lag -1");
  ShareMember ann = member("ann");
  auto latest = ann.client.send(ann.request(1));
  ASSERT_TRUE(eventually([this] { return offsets() == "start 10 lag 0"; }));
  produce_ten();
  EXPECT_EQ(acquired_in(latest.get()), "10-19x1");

  // Ann's session keeps the state in memory, but the resets take effect.
  for (const char* rule : {"earliest", "by_duration:P36500D"}) {
    configure("share.auto.offset.reset", rule);
    ASSERT_EQ(reset(-1), 0);
    EXPECT_EQ(member(rule).fetch(), "0-9x1");
  }
  EXPECT_NE(ann.acknowledge({{10, 19, {kShareAccept}}}), 0);
}

TEST_P(ShareFetching, SkipsAbortedRecordsMarkersAndDeletedRecords) {
  configure("share.isolation.level", "read_committed");
  begin_with_backlog();
  const auto producer = client.call(wire::InitProducerIdRequest{"t", 60'000});
  const wire::AddPartitionsToTxnRequest add{
      "t", producer.producer_id, producer.producer_epoch, {{"lines", {0}}}};
  client.call(add, 3);
  wire::ProduceRequest write = produce_request(
      "lines", batch_of({"a", "b"}, {ProducerId(producer.producer_id),
                                     ProducerEpoch(producer.producer_epoch), 0, true}));
  write.transactional_id = "t";
  ASSERT_EQ(client.call(write, 9).responses.at(0).partition_responses.at(0).base_offset, 20);
  produce_ten();
  client.call(wire::DeleteRecordsRequest{{{"lines", {{0, 15}}}}, 60'000});

  ShareMember ann = member("ann");
  EXPECT_EQ(ann.fetch(100), "15-19x1");
  const wire::EndTxnRequest abort{"t", producer.producer_id, producer.producer_epoch, false};
  ASSERT_EQ(client.call(abort, 3).error_code, 0);
  EXPECT_EQ(ann.fetch(100), "22-31x1");
  EXPECT_EQ(ann.acknowledge({{15, 19, {kShareAccept}}, {22, 31, {kShareAccept}}}), 0);
  EXPECT_EQ(offsets(), "start 33 lag 0");
}

TEST_P(ShareFetching, SkipsTheOffsetsThatCompactionHasRemoved) {
  if (cluster != nullptr) {
    GTEST_SKIP() << "the test compacts the directory itself";
  }
  create_topic("table", {{"cleanup.policy", "compact"}});
  for (const std::string keys : {"xx", "axxbxc", "x", "dx"}) {
    BatchBuilder builder(1024);
    for (const char& key : keys) {
      builder.append({ByteView(&key, 1), ByteView("v"), kNow, {}});
    }
    ASSERT_EQ(client.produce("table", std::string(builder.seal().view())).error_code, 0);
  }
  ASSERT_TRUE(directory->partition({"table", PartitionId(0)}).value()->roll_active().ok());
  ASSERT_TRUE(directory->checkpoint().ok());
  ASSERT_TRUE(directory->compact_topic("table").ok());
  ASSERT_EQ(reset(0, "table"), 0);
  ShareMember ann = member("ann", "table");
  EXPECT_EQ(ann.fetch(100), "2-2x1 5-5x1 7-7x1 9-10x1");
  EXPECT_EQ(ann.acknowledge({{2, 2, {kShareAccept}}}), 0);
  EXPECT_EQ(offsets(), "start 5 lag 4");
}

TEST_P(ShareFetching, ReadsThePartitionsOfItsSessionWithinTheByteLimit) {
  create_topic("wide", {}, 2);
  for (const std::int32_t index : {0, 0, 1, 1}) {
    wire::ProduceRequest write = produce_request("wide", batch_of({"a", "b"}));
    write.topic_data[0].partition_data[0].index = index;
    client.call(write);
    client.call(wire::AlterShareGroupOffsetsRequest{"jobs", {{"wide", {{index, 0}}}}});
  }
  ShareMember ann = member("ann", "wide");
  wire::ShareFetchRequest request = ann.request(100);
  request.topics[0].partitions.push_back({1});
  request.max_bytes = 1;
  std::vector<std::string> each;
  for (int count = 0; count < 4; ++count, ++request.share_session_epoch) {
    each.push_back(acquired_in(ann.client.call(request)));
    request.topics.clear();
  }
  EXPECT_THAT(each, ::testing::UnorderedElementsAre("0-1x1", "0-1x1", "2-3x1", "2-3x1"));

  request.forgotten_topics_data = {{ann.topic, {0}}};
  request.max_wait_ms = 0;
  produce_ten("wide");
  EXPECT_EQ(acquired_in(ann.client.call(request)), "");
  ann.epoch = request.share_session_epoch + 1;
  EXPECT_EQ(ann.acknowledge({{0, 3, {kShareAccept}}}), 0);  // of the forgotten partition
}

TEST_P(ShareFetching, WaitsForMinBytesWithoutAcquiring) {
  begin_with_backlog();
  ShareMember ann = member("ann");
  EXPECT_EQ(ann.fetch(), "0-9x1");
  wire::ShareFetchRequest request = ann.request(1000);
  request.min_bytes = 300;  // a batch has 161
  auto waiting = ann.client.send(request);
  ann.client.sync();
  EXPECT_FALSE(waiting.is_ready());
  produce_ten();
  EXPECT_EQ(acquired_in(waiting.get()), "10-29x1");
}

TEST_P(ShareFetching, IsRefusedWhileTheFeatureIsOff) {
  const wire::UpdateFeaturesRequest request{60'000, {{"share.version", 0, false, 2}}};
  ASSERT_EQ(client.call(request).error_code, 0);
  EXPECT_EQ(member("ann").fetch(), "error 35");
  EXPECT_EQ(reset(0), 35);
}

TEST_P(ShareFetching, DeletesOffsetsOnRequestAndWithTheirTopic) {
  begin_with_backlog();
  const wire::DeleteShareGroupOffsetsRequest request{"jobs", {{"lines"}}};
  EXPECT_EQ(client.call(request).responses.at(0).error_code, 0);
  EXPECT_EQ(offsets(), "none, error 0");
  EXPECT_EQ(client.call(request).responses.at(0).error_code, 3);
  EXPECT_EQ(member("ann").fetch(), "partition error 3");

  ASSERT_EQ(reset(5), 0);
  ShareMember bob = member("bob");
  EXPECT_EQ(bob.fetch(), "5-9x1");
  const wire::DeleteTopicsRequest deletion{.topic_names = {"lines"}, .timeout_ms = 60'000};
  ASSERT_EQ(client.call(deletion, 5).responses.at(0).error_code, 0);
  EXPECT_TRUE(eventually([&] { return stored(bob.topic).start == kNoOffset; }));
  EXPECT_EQ(bob.fetch(), "partition error 100");
}

TEST_P(ShareFetching, OffsetsOfAGroupWithMembersCannotChange) {
  begin_with_backlog();
  ASSERT_EQ(
      client.call(wire::ShareGroupHeartbeatRequest{"jobs", "ann", 0, {}, {{"lines"}}}).error_code,
      0);
  EXPECT_EQ(reset(5), 68);
  EXPECT_EQ(client.call(wire::DeleteShareGroupOffsetsRequest{"jobs", {{"lines"}}}).error_code, 68);
  EXPECT_EQ(offsets(), "start 0 lag 20");
}

TEST_P(ShareFetching, NeedsReadOnTheGroupAndTheTopic) {
  begin_with_backlog();
  BrokerOptions options;
  options.authorizes = true;
  options.super_users = {"User:admin"};
  restart(options);
  const auto allow_reading = [this](std::int8_t type, const std::string& name) {
    const wire::CreateAclsRequest request{{{type, name, 3, "User:eve", "*", 3, 3}}};
    ASSERT_EQ(client.call(request).results.at(0).error_code, 0);
  };
  ShareMember eve = member("eve");
  eve.client = connect("User:eve");
  const wire::AlterShareGroupOffsetsRequest alter{"jobs", {{"lines", {{0, 7}}}}};
  const wire::DescribeShareGroupOffsetsRequest describe{{{"jobs"}}};
  EXPECT_EQ(eve.fetch(), "error 30");
  EXPECT_EQ(eve.client.call(alter).error_code, 30);
  EXPECT_EQ(eve.client.call(describe).groups.at(0).error_code, 30);
  allow_reading(3, "jobs");
  eve.epoch = 0;
  EXPECT_EQ(eve.fetch(), "partition error 29");
  EXPECT_EQ(eve.acknowledge({{0, 0, {kShareAccept}}}), 29);
  EXPECT_EQ(eve.client.call(alter).responses.at(0).partitions.at(0).error_code, 29);
  EXPECT_TRUE(eve.client.call(describe).groups.at(0).topics.empty());
  allow_reading(2, "lines");
  EXPECT_EQ(eve.fetch(), "0-9x1");
  EXPECT_EQ(eve.client.call(wire::DeleteShareGroupOffsetsRequest{"jobs"}).error_code, 30);
}

TEST_P(ShareFetching, LimitsTheNumberOfSessions) {
  const auto open = [this](int number) {
    return client.send(wire::ShareFetchRequest{"jobs", std::to_string(number)});
  };
  for (int number = 0; number < 2000; ++number) {
    open(number);
  }
  EXPECT_EQ(open(1999).get().error_code, 0);
  EXPECT_EQ(open(2000).get().error_code, 133);
  client = connect();
  EXPECT_TRUE(eventually([&] { return open(2000).get().error_code == 0; }));
}

TEST_P(ShareFetching, TrimsTheStateTopicBelowNewSnapshots) {
  begin_with_backlog();
  ShareMember ann = member("ann");
  ASSERT_EQ(ann.fetch(), "0-9x1");
  ASSERT_EQ(ann.acknowledge({{0, 2, {kShareAccept}}, {5, 5, {kShareReject}}}), 0);
  const ShareKey key{"jobs", {ann.topic}};
  const std::string topic(kShareStateTopic);
  const PartitionId index = partition_for_group(
      coordinator_key(key), directory->metadata().topic(topic).value().partitions);
  const std::string deleted = ShareStateTable::tombstone({"old"}).key;
  BatchBuilder history(1U << 20U);
  for (std::int64_t count = 0; count < ShareShard::kRecordsBeforeTrim; ++count) {
    history.append({ByteView(deleted), {}, kNow, {}});
  }
  std::shared_ptr<PartitionView> log = directory->partition({topic, index}).value();
  if (cluster != nullptr) {
    log = cluster->node().replicas().view({topic, index}).value();
  }
  ASSERT_TRUE(log->append(history.seal(), AppendOrigin::kCoordinator).ok());
  const wire::ListOffsetsRequest earliest{
      .replica_id = -1, .topics = {{topic, {{.partition_index = index.value(), .timestamp = -2}}}}};
  std::int64_t log_start = 0;
  ASSERT_TRUE(eventually([&] {
    if (cluster == nullptr) {
      clock.advance(kLocalTickInterval);
      directory->coordinators().tick();
    }
    log_start = client.call(earliest).topics.at(0).partitions.at(0).offset;
    return log_start > 0;
  }));
  EXPECT_GE(log_start, ShareShard::kRecordsBeforeTrim);

  ShareStateTable replayed;
  const auto apply = [&replayed](const RecordView& record) {
    return replayed.apply(record.offset, record.key.view(), record.value.view());
  };
  ASSERT_TRUE(replay_records(*log, Offset(log_start), apply).ok());
  EXPECT_EQ(replayed.entries().at(key).state.progress,
            (ShareProgress{Offset(3), {{Offset(5), Offset(5), DeliveryState::kArchived, 1}}}));
}

WEIR_TEST_EACH_DEPLOYMENT(ShareFetching);

}  // namespace
}  // namespace weir::log::broker_test
