#include "log/format/record/batch_builder.h"
#include "tests/server/net/served_log.h"
#include "tests/server/node/node_testing.h"
#include "tests/support/captured_log.h"

#include <weir/log/shared_log.h>

#include <gmock/gmock.h>

// Names and precedence are those of ServerTopicConfigSynonyms in Kafka 4.3.1. The sources of
// DescribeConfigs are 1 (topic), 3 (cluster default), 4 (static) and 5 (default).

namespace weir::log::topic_defaults_test {

using net_testing::eventually;
using net_testing::RawClient;
using ::testing::HasSubstr;
using ::testing::Not;
using Settings = std::map<std::string, std::string>;

// "VALUE/SOURCE" of a topic's setting, or of a broker's if `resource` is a number.
std::string described(const std::string& address, const std::string& resource,
                      const std::string& name) {
  const std::int8_t type = resource.size() == 1 && resource <= "9" ? 4 : 2;
  const protocol::DescribeConfigsRequest request{{{type, resource, std::vector{name}}}};
  const auto configs = RawClient(address).call(request, 1).results.at(0).configs;
  return configs.empty() ? ""
                         : fmt::format("{}/{}", configs[0].value.value(), configs[0].config_source);
}

Status send(Backend& log, const std::string& topic, const std::string& value, Timestamp time) {
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink->open_topic(topic));
  const RecordRef record{.value = ByteView(value), .timestamp = time};
  WEIR_TRY(sink->send(opened.handle, PartitionId(0), {&record, 1}));
  return sink->flush().status();
}

Timestamp days_ago(int days) {
  return system_clock().now() - (days * Timestamp{86'400'000});
}

EmbeddedLogOptions log_options(Settings settings) {
  EmbeddedLogOptions options{
      .offsets_partitions = 1, .wal_file_bytes_min = 1U << 16U, .disk_reserve_bytes = 0};
  settings.insert({{"log.initial.task.delay.ms", "0"}, {"log.retention.check.interval.ms", "20"}});
  EXPECT_TRUE(options.set(settings).ok());
  return options;
}

class TopicDefaults : public net_testing::ServedLog {
 protected:
  void reopen(const Settings& settings) {
    server_.reset();
    ASSERT_TRUE(log_->close().ok());
    log_.reset();
    log_ = EmbeddedLog::open(scratch_.path("data"), log_options(settings)).value();
  }
  std::string value_of(const std::string& topic, const std::string& name) const {
    const std::vector<TopicSetting> all = log_->admin().topic_settings(topic).value();
    return std::ranges::find(all, name, &TopicSetting::name)->value;
  }
  // Waits until retention has deleted a record that is older than every limit here.
  static void await_retention(Backend& log, const std::string& witness) {
    ASSERT_TRUE(log.admin().create_topic({.name = witness, .replication_factor = 1}).ok());
    ASSERT_TRUE(send(log, witness, "old", days_ago(100)).ok());
    ASSERT_TRUE(eventually([&] { return log_start(log, witness) == Offset(1); }));
  }
  static Offset log_start(Backend& log, const std::string& topic) {
    return log.admin().offsets({topic, PartitionId(0)}).value().log_start;
  }
};

TEST_F(TopicDefaults, TheSmallestUnitTakesPrecedence) {
  reopen({{"log.retention.hours", "720"}, {"log.roll.hours", "2"}, {"log.roll.jitter.hours", "1"}});
  EXPECT_EQ(value_of("t", "retention.ms"), "2592000000");
  EXPECT_EQ(value_of("t", "segment.ms"), "7200000");
  EXPECT_EQ(value_of("t", "segment.jitter.ms"), "3600000");
  reopen({{"log.retention.hours", "720"}, {"log.retention.minutes", "2"}});
  EXPECT_EQ(value_of("t", "retention.ms"), "120000");
  reopen({{"log.retention.minutes", "2"}, {"log.retention.ms", "5"}});
  EXPECT_EQ(value_of("t", "retention.ms"), "5");
  reopen({{"log.retention.hours", "-1"}});
  EXPECT_EQ(value_of("t", "retention.ms"), "-1");
  reopen({{"log.retention.hours", "default"}});
  EXPECT_EQ(value_of("t", "retention.ms"), "604800000");
  EXPECT_EQ(value_of("t", "segment.ms"), "7200000");
}

TEST_F(TopicDefaults, MistakesAreReportedUnderTheNamesThatWereGiven) {
  const std::string message = EmbeddedLogOptions()
                                  .set({{"log.retention.hours", "0"},
                                        {"log.cleanup.policy", "keep"},
                                        {"log.cleaner.min.cleanable.ratio", "2"},
                                        {"message.max.bytes", "1MB"}})
                                  .error()
                                  .message();
  for (const char* part : {"log.retention.hours=0", "log.cleanup.policy=\"keep\"",
                           "log.cleaner.min.cleanable.ratio=2", "message.max.bytes=\"1MB\""}) {
    EXPECT_THAT(message, HasSubstr(part));
  }
  EXPECT_FALSE(
      EmbeddedLog::open(scratch_.path("other"), {.topic_defaults = {{"retention.ms", "1"}}}).ok());
}

TEST_F(TopicDefaults, RetentionStaysWhenTheDirectoryIsOpenedWithoutTheSetting) {
  ASSERT_TRUE(send(*log_, "t", "kept", days_ago(20)).ok());
  reopen(
      {{"log.retention.hours", "720"}, {"metadata.log.max.record.bytes.between.snapshots", "1"}});
  await_retention(*log_, "u");
  reopen({});
  await_retention(*log_, "v");
  EXPECT_EQ(log_start(*log_, "t"), Offset(0));
  {
    const weir::testing::CapturedLog captured;
    const std::string address = serve();
    EXPECT_EQ(described(address, "t", "retention.ms"), "2592000000/3");
    server_.reset();
    EXPECT_THAT(captured.text(), HasSubstr("log.retention.ms=2592000000"));
  }
  reopen({{"log.retention.hours", "240"}});
  EXPECT_TRUE(eventually([&] { return log_start(*log_, "t") == Offset(1); }));
}

TEST_F(TopicDefaults, RetentionWarnsWhenItDeletesWhatWasJustWritten) {
  reopen({});
  const weir::testing::CapturedLog captured;
  await_retention(*log_, "replayed");
  EXPECT_TRUE(eventually([&] {
    return captured.text().find("write them again partition=replayed-0") != std::string::npos;
  }));
}

TEST_F(TopicDefaults, ATopicsOwnValueTakesPrecedence) {
  reopen({{"message.max.bytes", "500"}});
  const std::string large(1000, 'x');
  EXPECT_FALSE(send(*log_, "t", large, days_ago(0)).ok());
  ASSERT_TRUE(log_->admin().alter_topic("t", {{"max.message.bytes", "2000"}}, {}).ok());
  EXPECT_TRUE(send(*log_, "t", large, days_ago(0)).ok());
  ASSERT_TRUE(log_->admin().alter_topic("t", {}, {"max.message.bytes"}).ok());
  EXPECT_FALSE(send(*log_, "t", large, days_ago(0)).ok());
  EXPECT_TRUE(log_->admin().describe_topic("t").value().config.empty());
}

TEST_F(TopicDefaults, InternalTopicsAreNotHarmed) {
  reopen({{"message.max.bytes", "20"},
          {"log.retention.bytes", "1"},
          {"log.cleanup.policy", "compact"}});
  const auto sink = log_->make_sink({.transactional_id = "writer"});
  ASSERT_TRUE(sink.ok()) << sink.error().message();
  EXPECT_EQ(value_of("__transaction_state", "max.message.bytes"), "1048588");
  for (const char* topic : {"app-counts-repartition", "app-counts-changelog", "t.dlq"}) {
    ASSERT_TRUE(log_->admin().create_topic({topic}).ok());
    EXPECT_EQ(value_of(topic, "retention.bytes"), "-1") << topic;
  }
  EXPECT_EQ(value_of("t.dlq", "cleanup.policy"), "delete");
  EXPECT_EQ(value_of("t", "cleanup.policy"), "compact");
}

TEST_F(TopicDefaults, DescribeConfigsShowsValuesInEffectAndTheirSources) {
  reopen({{"log.retention.hours", "720"}, {"log.segment.bytes", "2000000"}});
  ASSERT_TRUE(log_->admin().alter_topic("t", {{"segment.bytes", "3000000"}}, {}).ok());
  server_ = Server::start(*log_, {.listen = "0", .properties = {{"num.partitions", "1"}}}).value();
  const std::string address = server_->addresses().front();
  EXPECT_EQ(described(address, "t", "retention.ms"), "2592000000/4");
  EXPECT_EQ(described(address, "t", "segment.bytes"), "3000000/1");
  EXPECT_EQ(described(address, "t", "retention.bytes"), "-1/5");
  EXPECT_EQ(described(address, "1", "log.retention.hours"), "720/4");
  EXPECT_EQ(described(address, "1", "log.retention.ms"), "2592000000/4");
  EXPECT_EQ(described(address, "1", "message.max.bytes"), "1048588/5");
  EXPECT_EQ(described(address, "1", "listeners"), fmt::format("PLAINTEXT://{}/4", address));
  EXPECT_EQ(described(address, "1", "num.partitions"), "1/4");
  EXPECT_EQ(described(address, "1", "max.connections"), "10000/5");
  EXPECT_EQ(described(address, "1", "log.retention.check.interval.ms"), "20/4");
  EXPECT_EQ(described(address, "1", "log.cleaner.backoff.ms"), "15000/5");
}

TEST_F(TopicDefaults, OneNodesSettingsApplyToTheWholeCluster) {
  std::map<int, std::unique_ptr<SharedLog>> nodes;
  const auto start = [&](int id, const Settings& settings) {
    SharedLogOptions options;
    options.log = log_options(settings);
    options.cluster = {
        .cluster_id = "ours",
        .node_id = id,
        .voters = fmt::format("1@{0}:19171,2@{0}:19172,3@{0}:19173", net_testing::private_host()),
        .rack = "north",
        .client_properties = {{"default.api.timeout.ms", "120000"}}};
    nodes[id] = SharedLog::open(scratch_.path(std::to_string(id)), options).value();
  };
  const auto shows = [&](int id, const char* resource, const char* name, const char* expected) {
    return eventually(
        [&] { return described(nodes[id]->addresses().front(), resource, name) == expected; });
  };
  for (const int id : {1, 2, 3}) {
    start(id, {});
  }
  ASSERT_TRUE(nodes[1]->admin().create_topic({"t"}).ok());
  ASSERT_TRUE(send(*nodes[1], "t", "first", days_ago(0)).ok());
  EXPECT_TRUE(shows(1, "t", "min.insync.replicas", "2/5"));
  EXPECT_TRUE(shows(1, "1", "broker.rack", "north/4"));

  ASSERT_TRUE(nodes[3]->close().ok());
  start(3, {{"min.insync.replicas", "3"}, {"message.max.bytes", "500"}});
  EXPECT_TRUE(shows(3, "t", "min.insync.replicas", "3/4"));
  EXPECT_TRUE(shows(1, "t", "min.insync.replicas", "3/3"));
  EXPECT_TRUE(shows(2, "t", "min.insync.replicas", "3/3"));
  ASSERT_TRUE(nodes[3]->close().ok());

  // Two of three replicas are a majority, but no longer enough.
  const auto leader_answers = [&](const std::string& value, std::int16_t code) {
    BatchBuilder builder(1U << 20U);
    builder.append(RecordRef{.value = ByteView(value), .timestamp = days_ago(0)});
    const SharedBytes batch = builder.seal({});
    const protocol::ProduceRequest request{
        .acks = value.size() > 500 ? std::int16_t{1} : std::int16_t{-1},
        .timeout_ms = 1000,
        .topic_data = {{"t", {{0, {{SharedSlice{batch, batch.view()}}}}}}}};
    const auto answers = [&](int id) {
      const auto response = RawClient(nodes[id]->addresses().front()).call(request, 7);
      return response.responses.at(0).partition_responses.at(0).error_code == code;
    };
    return eventually([&] { return answers(1) || answers(2); });
  };
  EXPECT_TRUE(leader_answers("second", 19));                // NOT_ENOUGH_REPLICAS
  EXPECT_TRUE(leader_answers(std::string(1000, 'x'), 10));  // MESSAGE_TOO_LARGE
}

TEST_F(TopicDefaults, ANodeDoesNotCleanBeforeItsDefaultsAreStored) {
  const auto start = [&](const Settings& settings) {
    SharedLogOptions options;
    options.log = log_options(settings);
    options.cluster = {.cluster_id = "ours",
                       .node_id = 1,
                       .voters = fmt::format("1@{}:19174", net_testing::private_host()),
                       .client_properties = {{"default.api.timeout.ms", "120000"}}};
    return SharedLog::open(scratch_.path("node"), options).value();
  };
  auto node = start({{"log.initial.task.delay.ms", "3600000"}});
  ASSERT_TRUE(node->admin().create_topic({"t"}).ok());
  ASSERT_TRUE(send(*node, "t", "kept", days_ago(20)).ok());
  ASSERT_TRUE(node->close().ok());
  node = start({{"log.retention.hours", "720"}});
  await_retention(*node, "u");
  EXPECT_EQ(log_start(*node, "t"), Offset(0));
}

TEST(KafkaSettings, NameTheirCounterparts) {
  const std::pair<const char*, const char*> cases[] = {
      {"log.dirs", "--data"},
      {"node.id", "--node-id"},
      {"controller.quorum.voters", "--voters"},
      {"offsets.topic.replication.factor", "default.replication.factor"},
      {"listener.name.sasl_ssl.plain.sasl.jaas.config", "weir.sasl.users.file"},
      {"retention.ms", "log.retention.ms"},
      {"log.retention.hour", "did you mean \"log.retention.hours\""},
      {"log.retention.hours", "EmbeddedLogOptions::set"},
      {"create.topic.policy.class.name", "weir config list"}};
  for (const auto& [name, advice] : cases) {
    const std::string message =
        ServerOptions{.properties = {{name, "1"}}}.validate().error().message();
    EXPECT_THAT(message, HasSubstr(advice));
    EXPECT_THAT(message, Not(HasSubstr("remove it")));
  }
}

}  // namespace weir::log::topic_defaults_test
