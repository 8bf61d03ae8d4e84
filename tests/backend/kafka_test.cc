#include "log/client/kafka/client_config.h"
#include "tests/backend/backend_fixture.h"
#include "tests/support/captured_log.h"

#include <weir/log/consumer.h>
#include <weir/log/producer.h>

#include <atomic>
#include <iostream>

namespace weir::backend_test {

using log::KafkaBackend;
using log::kafka::ClientConfig;
using log::kafka::Properties;

TEST(KafkaConfig, TranslatesJavaProperties) {
  const Properties java = {
      {"sasl.jaas.config",
       R"(a.PlainLoginModule required username = 'me' password="a \"b\";=c" ;)"},
      {"ssl.truststore.type", "PEM"},
      {"ssl.truststore.location", "ca.pem"},
      {"enable.auto.commit", "true"},
      {"replication.factor", "3"}};
  const ClientConfig config = must(ClientConfig::parse("a:1, [::1]:2", {.properties = java}));
  EXPECT_EQ(config.properties, (Properties{{"sasl.username", "me"},
                                           {"sasl.password", R"(a "b";=c)"},
                                           {"ssl.ca.location", "ca.pem"}}));
  EXPECT_EQ(config.replication_factor, 3);
  EXPECT_EQ(config.redact(R"(bad a "b";=c!)"), "bad [redacted]!");
}

TEST(KafkaConfig, RejectsBadInput) {
  for (const char* servers : {"", "host", ":1", "host:", "host:x", "host:70000", "a:1,"}) {
    EXPECT_TRUE(fails(ClientConfig::parse(servers, {}), Errc::kInvalidConfig, "HOST:PORT"))
        << servers;
  }
  for (const char* name : {"sasl.jaas.config", "ssl.truststore.location", "replication.factor",
                           "default.api.timeout.ms"}) {
    EXPECT_TRUE(fails(ClientConfig::parse("a:1", {.properties = {{name, "x"}}}),
                      Errc::kInvalidConfig, name));
  }
}

class KafkaOnly : public BackendFixture {};
INSTANTIATE_TEST_SUITE_P(, KafkaOnly, ::testing::ValuesIn(available({"kafka"})), parameter_name);
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(KafkaOnly);

TEST_P(KafkaOnly, NamesABadSetting) {
  EXPECT_TRUE(
      fails(KafkaBackend::open(environment("WEIR_TEST_KAFKA"), {.properties = {{"no.such", "1"}}}),
            Errc::kInvalidConfig, "no.such"));
  EXPECT_TRUE(fails(admin().create_topic({name("t"), 1, {}, 9}), Errc::kInvalidConfig,
                    "replication factor"));
}

TEST_P(KafkaOnly, TimestampZeroDoesNotBecomeNow) {
  const TopicPartition partition = create("t");
  const auto producer = must(log::Producer::open(*backend_));
  EXPECT_EQ(must(producer->send_sync({partition.topic, {}, {}, {}, 0, {}})).timestamp, 1);
  EXPECT_EQ(must(admin().offset_for_time(partition, 2)), std::nullopt);
}

TEST_P(KafkaOnly, AMemberThatStoppedPollingCannotCommit) {
  const TopicPartition partition = create("t");
  const auto sink = transactional_sink();
  GroupOptions options;
  options.assignors = {"cooperative-sticky"};
  options.session_timeout = options.max_poll_interval = std::chrono::seconds(2);
  const auto member = join(partition.topic, options);
  eventually([&] { return member->owns(1); });
  eventually([&] { return member->group->metadata().generation < 0; });
  must(sink->begin());
  EXPECT_TRUE(
      fails(sink->send_offsets(offset_at(partition, 1), member->group->metadata()), Errc::kFenced));
  EXPECT_EQ(must(sink->end(false)), TransactionOutcome::kAborted);
  EXPECT_TRUE(fails(member->group->commit(offset_at(partition, 1)), Errc::kFenced));
  eventually([&] { return member->owns(1) && member->lost > 0; });
}

TEST_P(KafkaOnly, AWriteAfterTheTransactionTimeoutIsNotCommitted) {
  const TopicPartition partition = create("t");
  SinkOptions options;
  options.transactional_id = name("tx");
  options.transaction_timeout = std::chrono::seconds(2);
  const auto sink = must(backend_->make_sink(options));
  must(sink->begin());
  must(send(*sink, partition, {"a"}));
  must(sink->flush());
  EXPECT_EQ(read(partition), Strings{});
  must(send(*sink, partition, {"b"}));
  EXPECT_TRUE(fails(sink->flush(), Errc::kFenced));
  EXPECT_EQ(must(sink->end(false)), TransactionOutcome::kFenced);
}

// These need the broker of tests/compat/backend_test.py, which also obeys control_broker().
class KafkaFaults : public BackendFixture {
 protected:
  static void control_broker(const char* command) {
    std::cout << "BROKER " << command << '\n' << std::flush;
    std::string done;
    std::getline(std::cin, done);
  }
  static Result<std::unique_ptr<KafkaBackend>> log_in(const std::string& password) {
    return KafkaBackend::open(
        environment("WEIR_TEST_KAFKA_SASL"),
        {.properties = {
             {"security.protocol", "SASL_PLAINTEXT"},
             {"sasl.mechanism", "PLAIN"},
             {"debug", "conf,security"},
             {"sasl.jaas.config",
              "PlainLoginModule required username='guest' password='" + password + "';"}}});
  }
};
INSTANTIATE_TEST_SUITE_P(, KafkaFaults,
                         ::testing::ValuesIn(environment("WEIR_TEST_KAFKA_SASL").empty()
                                                 ? Strings{}
                                                 : Strings{"kafka"}),
                         parameter_name);
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(KafkaFaults);

TEST_P(KafkaFaults, ReportsAWrongPasswordWithoutShowingIt) {
  const testing::CapturedLog captured;
  const Status status = log_in("wrong-secret").status();
  ASSERT_TRUE(fails(status, Errc::kUnauthorized, "Invalid username or password"));
  EXPECT_EQ((captured.text() + status.error().message()).find("wrong-secret"), std::string::npos);
}

TEST_P(KafkaFaults, WaitsOutAnOutageOfTheTokenService) {
  prefix_ = "visible-" + prefix_;
  const TopicPartition partition = create("t");
  std::atomic<bool> is_down{false};
  std::atomic<Timestamp> expiry{0};
  log::KafkaOptions options{
      .properties = {{"security.protocol", "SASL_PLAINTEXT"}, {"sasl.mechanism", "OAUTHBEARER"}},
      .api_timeout = std::chrono::seconds(5)};
  options.oauth_token = [&]() -> Result<log::OAuthToken> {
    if (is_down) {
      return Error(Errc::kUnavailable, "503");
    }
    expiry = system_clock().now() + 3000;
    // In Base64: {"alg":"none"} and {"sub":"guest","exp":4102444800}
    return log::OAuthToken{"eyJhbGciOiJub25lIn0.eyJzdWIiOiJndWVzdCIsImV4cCI6NDEwMjQ0NDgwMH0.",
                           "guest", expiry};
  };
  const auto guest = must(KafkaBackend::open(environment("WEIR_TEST_KAFKA_SASL"), options));
  EXPECT_EQ(must(guest->admin().describe_topic(partition.topic)).partitions, 1);

  is_down = true;
  eventually([&] { return system_clock().now() > expiry + 500; });
  SinkOptions sink;  // a new client, which has to log in
  sink.transactional_id = name("tx");
  EXPECT_TRUE(fails(guest->make_sink(sink), Errc::kUnavailable, "503"));
  is_down = false;
  eventually([&] { return guest->make_sink(sink).ok(); });
}

TEST_P(KafkaFaults, ReportsEachMissingPermission) {
  const testing::CapturedLog quiet;
  const TopicPartition hidden = create("t");
  prefix_ =
      "visible-" + prefix_;  // the guest may describe these topics and use these transactional ids
  const TopicPartition visible = create("t");
  backend_ = must(log_in("guest-secret"));
  EXPECT_TRUE(fails(admin().describe_topic(hidden.topic), Errc::kUnauthorized, hidden.topic));
  EXPECT_TRUE(fails(admin().create_topic({name("new"), 1, {}}), Errc::kUnauthorized));
  EXPECT_TRUE(fails(admin().create_topic({visible.topic, 1, {}}), Errc::kTopicExists));
  EXPECT_TRUE(fails(admin().group_offsets(name("group")), Errc::kUnauthorized, name("group")));
  EXPECT_TRUE(fails(first_error(*source_of({hidden})), Errc::kUnauthorized, hidden.topic));
  EXPECT_TRUE(fails(first_error(*source_of({visible})), Errc::kUnauthorized, visible.topic));
  for (const bool transactional : {false, true}) {
    const auto sink = transactional ? transactional_sink() : must(backend_->make_sink({}));
    must(transactional ? sink->begin() : Status());
    const Status sent = send(*sink, visible, {"a"});
    EXPECT_TRUE(fails(sent.ok() ? sink->flush().status() : sent, Errc::kUnauthorized));
  }
  SinkOptions options;
  options.transactional_id = "forbidden";
  EXPECT_TRUE(fails(backend_->make_sink(options), Errc::kUnauthorized, "forbidden"));
  const auto member = join(visible.topic);
  eventually([&] { return static_cast<bool>(fails(member->group->poll(), Errc::kUnauthorized)); });
}

TEST_P(KafkaFaults, AnOutageLosesNothing) {
  const std::string servers = environment("WEIR_TEST_KAFKA");
  const TopicPartition plain = create("plain");
  const TopicPartition atomic = create("atomic");
  const auto impatient =
      must(KafkaBackend::open(servers, {.api_timeout = std::chrono::seconds(2)}));
  const auto producer = must(log::Producer::open(*backend_));
  const auto closing = must(log::Producer::open(*backend_));
  must(producer->send_sync({plain.topic, {}, {}, ByteView("before"), 5, {}}));
  must(closing->send_sync({atomic.topic, {}, {}, ByteView("first"), 5, {}}));
  log::ProducerOptions brief;
  brief.delivery_timeout_ms = 3000;
  const auto expiring = must(log::Producer::open(*backend_, brief));
  const log::ProducerRecord spare{create("spare").topic, {}, {}, {}, 5, {}};
  eventually([&] { return expiring->send_sync(spare).ok(); });
  const auto source = source_of({plain});
  EXPECT_EQ(drain(*source), Strings{"before"});
  const auto sink = transactional_sink();
  const SinkTopic topic = must(sink->open_topic(atomic.topic)).handle;
  must(sink->begin());
  const auto member = join(plain.topic);
  eventually(
      [&] { return member->owns(1) && impatient->admin().describe_group(name("group")).ok(); });

  control_broker("kill");
  EXPECT_TRUE(fails(KafkaBackend::open(servers, {.api_timeout = std::chrono::milliseconds(300)}),
                    Errc::kUnavailable, servers));
  EXPECT_TRUE(is_retriable(impatient->admin().describe_group(name("group")).error().code()));
  EXPECT_TRUE(fails(impatient->admin().offsets(plain), Errc::kUnavailable));
  EXPECT_EQ(must(admin().describe_topic(plain.topic)).partitions, 1);
  EXPECT_TRUE(fails(expiring->send_sync(spare), Errc::kTimedOut));
  must(member->group->leave());
  must(closing->send({atomic.topic, {}, {}, ByteView("given up"), 5, {}}));
  EXPECT_FALSE(closing->close(std::chrono::milliseconds(100)).ok());
  must(producer->send({plain.topic, {}, {}, ByteView("during"), 5, {}}));
  must(sink->send(topic, atomic.partition, std::vector{record("during")}));
  EXPECT_TRUE(must(source->poll(std::chrono::milliseconds(50))).empty());

  control_broker("start");
  eventually([&] { return impatient->admin().group_offsets(name("group")).ok(); });
  must(producer->flush());
  EXPECT_EQ(must(sink->end(true)), TransactionOutcome::kCommitted);
  eventually([&] { return drain(*source) == Strings{"during"}; });
  EXPECT_EQ(read(plain), (Strings{"before", "during"}));
  EXPECT_EQ(read(atomic), (Strings{"first", "during"}));
}

}  // namespace weir::backend_test
