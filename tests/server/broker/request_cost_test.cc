#include "log/coordinator/group/consumer_protocol.h"
#include "log/server/broker/credential_source.h"
#include "tests/server/broker/allocation_meter.h"
#include "tests/server/broker/broker_fixture.h"
#include "tests/server/broker/request_generator.h"
#include "tests/support/size_of_run.h"

// What a request allocates is in proportion to its size, for every API, with or without permission.
// Freed bytes count too, so the bound also covers the time spent copying. Under a sanitizer the
// requests are sent, but nothing is counted.

namespace weir::log::broker_test::request_cost_test {

constexpr std::size_t kKiB = 1024;
constexpr std::size_t kMiB = 1024 * kKiB;
constexpr std::int32_t kPartitions = 64;
constexpr std::size_t kAcls = 50;

// Every request may allocate this much. The fixed part covers the stored data that a response
// describes, the files in memory and a node's background work.
constexpr std::size_t kFixedBytes = 6 * kMiB;
constexpr std::size_t kBytesPerByte = 32;
constexpr std::size_t kBytesPerElement = 2 * kKiB;

struct ApiCoverage {
  // The error code for an ordinary request. It shows that the requests reach the handler's work.
  int ordinary_error = 0;
  // What the limits in docs/reference/limits.md allow in addition, if the client has the permission.
  std::size_t fixed_bytes = 0;
  std::size_t bytes_per_byte = 0;
  std::size_t bytes_per_element = 0;
  bool may_wait = false;  // for records or for other members
};

// Each record of the batch repeats the group ID, the batch grows by doubling, and the files in memory
// copy it again.
constexpr ApiCoverage kWritesOffsets{.fixed_bytes = kKiB * 16 * 32 * kPartitions};

// Has no users of its own, and takes the start of the salted password for both keys.
struct PlainCredentials final : CredentialSource {
  Result<ScramCredentials> file_users() const override { return ScramCredentials(); }
  Status derive_keys(std::string_view salted_password,
                     ScramMetadataRecord& credential) const override {
    credential.stored_key = salted_password.substr(0, 32);
    credential.server_key = credential.stored_key;
    return {};
  }
};

// A new API needs a line here, and in ordinary_values() the values with which it succeeds.
const std::map<std::string, ApiCoverage>& covered_apis() {
  static const std::map<std::string, ApiCoverage> apis{
      {"AddOffsetsToTxn", {}},
      {"AddPartitionsToTxn", {}},
      {"AlterClientQuotas", {}},
      {"AlterConfigs", {}},
      {"AlterPartitionReassignments", {}},
      {"AlterShareGroupOffsets", {}},
      {"AlterUserScramCredentials", {}},
      {"ApiVersions", {}},
      {"ConsumerGroupDescribe", {}},
      {"ConsumerGroupHeartbeat", {.bytes_per_byte = 500}},
      {"CreateAcls", {}},
      {"CreatePartitions", {}},
      {"CreateTopics", {.bytes_per_element = 64 * kKiB}},
      {"DeleteAcls", {}},
      {"DeleteGroups", {.ordinary_error = 68}},
      {"DeleteRecords", {}},
      {"DeleteShareGroupOffsets", {.ordinary_error = 68}},
      {"DeleteTopics", {}},
      {"DescribeAcls", {}},
      {"DescribeClientQuotas", {}},
      {"DescribeCluster", {}},
      {"DescribeConfigs", {}},
      {"DescribeGroups", {}},
      {"DescribeLogDirs", {}},
      {"DescribeProducers", {}},
      {"DescribeQuorum", {}},
      {"DescribeShareGroupOffsets", {}},
      {"DescribeTopicPartitions", {}},
      {"DescribeTransactions", {}},
      {"DescribeUserScramCredentials", {.ordinary_error = 91}},
      {"ElectLeaders", {.ordinary_error = 84}},
      {"EndTxn", {}},
      {"Fetch", {.may_wait = true}},
      {"FindCoordinator", {}},
      {"Heartbeat", {}},
      {"IncrementalAlterConfigs", {}},
      {"InitProducerId", {}},
      {"JoinGroup", {.may_wait = true}},
      {"LeaveGroup", {}},
      {"ListConfigResources", {}},
      {"ListGroups", {}},
      {"ListOffsets", {}},
      {"ListPartitionReassignments", {}},
      {"ListTransactions", {}},
      {"Metadata", {.fixed_bytes = 64 * kKiB * 100}},
      {"OffsetCommit", kWritesOffsets},
      {"OffsetDelete", {.ordinary_error = 86}},
      {"OffsetFetch", {}},
      {"OffsetForLeaderEpoch", {}},
      {"Produce", {.fixed_bytes = 32 * kMiB, .bytes_per_byte = 200}},
      {"SaslAuthenticate", {.ordinary_error = 34}},
      {"SaslHandshake", {.ordinary_error = 34}},
      {"ShareAcknowledge", {.ordinary_error = 122}},
      {"ShareFetch", {.may_wait = true}},
      {"ShareGroupDescribe", {}},
      {"ShareGroupHeartbeat", {}},
      {"SyncGroup", {.may_wait = true}},
      {"TxnOffsetCommit", kWritesOffsets},
      {"UnregisterBroker", {.ordinary_error = 102}},
      {"UpdateFeatures", {}},
      {"WriteTxnMarkers", {.ordinary_error = 48}},
  };
  return apis;
}

std::string long_topic() {
  std::string name(249, 't');
  return name;
}

// 64 MiB in about 2 KB.
const std::string& compressible_batch() {
  static const std::string batch = [] {
    const std::string value(64 * kMiB, 'v');
    BatchBuilder builder(kKiB, {.codec = Codec::kZstd});
    builder.append(RecordRef{{}, ByteView(value), kNow, {}});
    return std::string(builder.seal().view());
  }();
  return batch;
}

OrdinaryValues ordinary_values() {
  OrdinaryValues ordinary{.batch = batch_of({"a"})};
  const auto set = [&](std::initializer_list<const char*> keys, const std::string& value) {
    for (const char* key : keys) {
      ordinary.values[key] = value;
    }
  };
  set({"name", "topic", "topic_name", "topic_names", "resource_name"}, long_topic());
  set({"index", "partition", "partition_index", "partition_indexes", "partitions"}, "partition");
  set({"group_id", "groups", "groups_names", "key", "coordinator_keys"}, "g");
  set({"transactional_id", "v3_and_below_transactional_id"}, "t");
  set({"CreateTopicsRequest.assignments", "CreatePartitionsRequest.assignments"}, "0");
  set({"acks", "InitProducerIdRequest.producer_id", "InitProducerIdRequest.producer_epoch"}, "-1");
  set({"generation_id", "num_partitions", "replication_factor", "broker_ids", "replicas",
       "resource_type_filter", "pattern_type_filter", "include_documentation", "include_synonyms",
       "client_software_name", "client_software_version"},
      "1");
  set({"resource_type", "broker_id"}, "2");
  set({"resource_pattern_type", "operation", "permission_type"}, "3");
  set({"timeout_ms", "session_timeout_ms", "rebalance_timeout_ms", "transaction_timeout_ms",
       "max_bytes", "partition_max_bytes"},
      "600000");
  // Commits from outside a group succeed for any group ID.
  set({"OffsetCommitRequest.group_id", "TxnOffsetCommitRequest.group_id"}, "h");
  set({"OffsetCommitRequest.member_id", "TxnOffsetCommitRequest.member_id"}, "");
  set({"generation_id_or_member_epoch", "TxnOffsetCommitRequest.generation_id"}, "-1");
  set({"count"}, std::to_string(kPartitions + 1));
  set({"Config.name", "configuration_keys"}, "cleanup.policy");
  set({"value"}, "delete");
  set({"Protocol.name"}, "range");
  set({"protocol_type"}, "consumer");
  set({"principal"}, "User:other");
  set({"host"}, "*");
  set({"DescribeQuorumRequest.topic_name"}, "__cluster_metadata");
  return ordinary;
}

constexpr const char* kModernMember = "AAAAAAAAAAAAAAAAAAAAAw";

// For the requests of consumer and share groups, quotas, credentials and features.
OrdinaryValues with_modern_values(OrdinaryValues ordinary) {
  const auto set = [&](const std::string& api, std::map<std::string, std::string> values) {
    for (auto& [field, value] : values) {
      ordinary.values[fmt::format("{}Request.{}", api, field)] = std::move(value);
    }
  };
  ordinary.values["subscribed_topic_names"] = long_topic();
  set("ConsumerGroupHeartbeat",
      {{"group_id", "c"}, {"member_id", kModernMember}, {"topic_partitions", "empty"}});
  set("ConsumerGroupDescribe", {{"group_ids", "c"}});
  for (const char* api :
       {"ShareGroupHeartbeat", "ShareGroupDescribe", "ShareFetch", "ShareAcknowledge",
        "DescribeShareGroupOffsets", "DeleteShareGroupOffsets"}) {
    set(api, {{"group_id", "s"}, {"group_ids", "s"}, {"member_id", kModernMember}});
  }
  set("ShareFetch", {{"acknowledgement_batches", "0"},
                     {"forgotten_topics_data", "0"},
                     {"max_records", "500"},
                     {"batch_size", "500"}});
  set("ShareAcknowledge", {{"share_session_epoch", "1"}, {"acknowledge_types", "1"}});
  set("AlterShareGroupOffsets", {{"group_id", "e"}});
  set("AlterClientQuotas",
      {{"entity_type", "user"}, {"key", "producer_byte_rate"}, {"value", "1000"}});
  set("DescribeClientQuotas", {{"entity_type", "user"}, {"match_type", "2"}});
  set("AlterUserScramCredentials", {{"deletions", "0"},
                                    {"mechanism", "1"},
                                    {"iterations", "4096"},
                                    {"salt", "salt"},
                                    {"salted_password", std::string(32, 'p')}});
  set("UpdateFeatures", {{"feature", "share.version"}, {"max_version_level", "1"}});
  set("ListConfigResources", {{"resource_types", "2"}});
  set("DescribeTransactions", {{"transactional_ids", "t"}});
  return ordinary;
}

// A broker with data for each API that is expensive to describe twice.
class LoadedBroker : public BrokerHost {
 public:
  explicit LoadedBroker(Deployment deployment) : BrokerHost(deployment) {
    restore();
    await_coordinators();
    EXPECT_EQ(client.produce(long_topic(), batch_of({std::string(64 * kKiB, 'v')})).error_code, 0);
    join_and_commit();
    open_transaction();
    restart({.auto_create_topics = true,
             .authorizes = true,
             .super_users = {"User:admin"},
             .metrics = &metrics,
             .credentials = std::make_shared<PlainCredentials>()});
  }

  // Brings back what a request has deleted, and waits for what it has created.
  void restore() {
    if (cluster != nullptr) {
      cluster->await_replicas();
    }
    if (!directory->describe_topic(long_topic()).ok()) {
      create_topic(long_topic(), {}, kPartitions);
      const Uuid id = directory->describe_topic(long_topic())->id;
      for (const char* api :
           {"Fetch", "ShareFetch", "ShareAcknowledge", "ConsumerGroupHeartbeat"}) {
        ordinary.values[fmt::format("{}Request.topic_id", api)].assign(id.bytes.begin(),
                                                                       id.bytes.end());
      }
    }
    if (directory->acls()->size() < kAcls) {
      restart({.authorizes = true, .super_users = {"User:admin"}, .metrics = &metrics});
      wire::CreateAclsRequest request;
      for (std::size_t i = 0; i < kAcls; ++i) {
        request.creations.push_back(
            {2, std::to_string(i) + std::string(1000, 'r'), 3, "User:other", "*", 3, 3});
      }
      EXPECT_EQ(client.call(request).results.at(0).error_code, 0);
    }
  }

  void join_consumer_group() const {
    wire::ConsumerGroupHeartbeatRequest request{"c", kModernMember, 0, {}, {}, 600'000};
    request.subscribed_topic_names = std::vector{long_topic()};
    request.topic_partitions.emplace();
    EXPECT_EQ(client.call(request).error_code, 0);
  }

  // Returns when the member has its partitions, so that their state exists.
  void join_share_group() {
    wire::ShareGroupHeartbeatRequest request{"s", kModernMember, 0, {}, std::vector{long_topic()}};
    EXPECT_TRUE(net_testing::eventually([&] {
      clock.advance(std::chrono::milliseconds(100));
      const auto response = client.call(request);
      request.member_epoch = response.member_epoch;
      return response.assignment && !response.assignment->topic_partitions.empty();
    }));
  }

  OrdinaryValues ordinary = with_modern_values(ordinary_values());

 private:
  void join_and_commit() {
    const std::string subscription = encode_subscription({.topics = {long_topic()}});
    const std::string id =
        client
            .call(
                wire::JoinGroupRequest{
                    "g", 600'000, 600'000, "", {}, "consumer", {{"range", {subscription}}}},
                3)
            .member_id;
    ordinary.values["member_id"] = id;
    const wire::SyncGroupRequest sync{
        "g", 1, id, {}, {}, {}, {{id, {std::string(64 * kKiB, 'a')}}}};
    EXPECT_EQ(client.call(sync).error_code, 0);
    const wire::OffsetCommitRequest commit{
        "g", 1, id, -1, {}, {{long_topic(), {{0, 1, -1, std::string(4 * kKiB, 'm')}}}}};
    EXPECT_EQ(client.call(commit).topics.at(0).partitions.at(0).error_code, 0);
  }

  void open_transaction() {
    const auto given = client.call(wire::InitProducerIdRequest{"t", 600'000});
    for (const std::string prefix : {"", "v3_and_below_"}) {
      ordinary.values[prefix + "producer_id"] = std::to_string(given.producer_id);
      ordinary.values[prefix + "producer_epoch"] = std::to_string(given.producer_epoch);
    }
    const wire::AddOffsetsToTxnRequest add{"t", given.producer_id, given.producer_epoch, "g"};
    EXPECT_EQ(client.call(add).error_code, 0);
    ordinary.values["InitProducerIdRequest.transactional_id"] = "other";
  }
};

// Returns the bytes that were allocated until the reply came, or the request began to wait.
std::size_t cost_of(const Client& client, const wire::MessageInfo& api, std::int16_t version,
                    const std::string& bytes, bool may_wait) {
  const AllocationMeter meter(512 * kMiB);
  std::future<Reply> reply = client.send_frame(api.key, version, bytes);
  if (may_wait) {
    client.send(wire::ApiVersionsRequest{}, 0).reply.wait();
  }
  if (reply.wait_for(std::chrono::minutes(may_wait ? 0 : 5)) == std::future_status::ready) {
    EXPECT_THAT(reply.get().close_reason, ::testing::AnyOf("", ::testing::HasSubstr("acks=0")));
  } else {
    EXPECT_TRUE(may_wait) << "no reply";
  }
  return meter.bytes();
}

void expect_ordinary_error(LoadedBroker& broker, const std::string& name, int code) {
  const std::string counter = fmt::format("weir_broker_errors_total{{api=\"{}\",", name);
  const std::string text = broker.metrics.prometheus_text();
  if (code == 0) {
    EXPECT_THAT(text, ::testing::Not(::testing::HasSubstr(counter)));
  } else {
    EXPECT_THAT(text, ::testing::HasSubstr(fmt::format("{}code=\"{}\"", counter, code)));
  }
}

std::string name_of(const wire::MessageInfo& api) {
  return std::string(api.name.substr(0, api.name.rfind("Request")));
}

using ApiOnDeployment = std::tuple<std::size_t, Deployment>;
struct RequestCost : ::testing::TestWithParam<ApiOnDeployment> {};

TEST_P(RequestCost, IsInProportionToItsSize) {
  const wire::MessageInfo& api = wire::implemented_apis()[std::get<0>(GetParam())];
  ASSERT_TRUE(covered_apis().contains(name_of(api))) << "add the API to covered_apis()";
  const ApiCoverage& coverage = covered_apis().at(name_of(api));
  const SchemaNode schema = read_request_schemas().at(std::string(api.name));
  SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", weir::testing::seed_of_run()));
  Rng rng(weir::testing::seed_of_run() + static_cast<std::uint64_t>(api.key));
  const std::vector<RequestShape> shapes = request_shapes(
      schema, weir::testing::rounds<std::size_t>(500, 2000), weir::testing::rounds(10, 100), rng);

  LoadedBroker broker(std::get<1>(GetParam()));
  if (api.key == wire::ProduceRequest::kInfo.key) {
    broker.ordinary.long_batch = compressible_batch();
  }
  if (api.key == wire::CreateTopicsRequest::kInfo.key) {
    broker.ordinary.values["name"] = "new";
  }
  if (api.name.starts_with("ConsumerGroup")) {
    broker.join_consumer_group();
  } else if (api.name.find("Share") != std::string_view::npos) {
    broker.join_share_group();
  }
  for (const RequestShape& shape : shapes) {
    const GeneratedRequest request = generate_request(schema, shape, broker.ordinary);
    for (const bool is_allowed : {true, false}) {
      SCOPED_TRACE(shape.describe() + (is_allowed ? "" : ", without permission"));
      const ApiCoverage extra = is_allowed ? coverage : ApiCoverage();
      const std::size_t bound = kFixedBytes + extra.fixed_bytes +
                                (kBytesPerByte + extra.bytes_per_byte) * request.bytes.size() +
                                (kBytesPerElement + extra.bytes_per_element) * request.elements;
      const Client client = broker.connect(is_allowed ? "User:admin" : "User:eve");
      EXPECT_LE(cost_of(client, api, shape.version, request.bytes, coverage.may_wait), bound);
      if (is_allowed && &shape == &shapes.front()) {
        expect_ordinary_error(broker, name_of(api), coverage.ordinary_error);
      }
    }
    broker.restore();
  }
}

std::string case_name(const ::testing::TestParamInfo<ApiOnDeployment>& info) {
  return name_of(wire::implemented_apis()[std::get<0>(info.param)]) +
         deployment_name({std::get<1>(info.param), 0});
}

INSTANTIATE_TEST_SUITE_P(
    , RequestCost,
    ::testing::Combine(::testing::Range<std::size_t>(0, wire::implemented_apis().size()),
                       ::testing::Values(Deployment::kStandalone, Deployment::kNode)),
    case_name);

TEST(AllocationMeter, CountsFreedBytesAndEnforcesItsCap) {
  if (weir::testing::is_sanitized()) {
    GTEST_SKIP() << "the sanitizer has its own operator new";
  }
  const AllocationMeter meter(40 * kMiB);
  EXPECT_GE(SharedBytes::allocate(30 * kMiB).capacity(), 30 * kMiB);
  EXPECT_GE(meter.bytes(), 30 * kMiB);
  EXPECT_THROW(SharedBytes::allocate(30 * kMiB), std::bad_alloc);
}

}  // namespace weir::log::broker_test::request_cost_test
