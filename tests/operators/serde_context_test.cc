#include "tests/operators/support/app_world.h"

#include <weir/log/consumer.h>
#include <weir/log/producer.h>
#include <weir/operators/status_pages.h>
#include <weir/operators/testing/topology_test_driver.h>

#include <gtest/gtest.h>

#include <set>

namespace weir::serde_context_test {

// In a user's topic: a digit, which is the schema id, then the text. With the setting
// weir.schema.header the id is in a header.
struct Tag {
  std::string text;
  friend bool operator==(const Tag&, const Tag&) = default;
};
// Its serde has no context.
struct Old {
  std::string text;
};

struct FakeRegistry {
  Errc error = Errc::kUnavailable;
  std::set<char> failing_ids;  // 'w': writes, 'p': prepare_output, 'o': Old
  std::set<std::string> prepared;
  int failures = 0;

  Status call(char id) {
    failures += static_cast<int>(failing_ids.count(id));
    return failing_ids.contains(id) ? Status(Error(error, "the registry is down")) : Status();
  }
};
FakeRegistry& registry() {
  static FakeRegistry the_registry;
  return the_registry;
}

}  // namespace weir::serde_context_test

template <>
struct weir::Serde<weir::serde_context_test::Tag> {
  using Tag = serde_context_test::Tag;
  static constexpr std::string_view kName = "tag";
  static void write(const Tag& tag, std::string& out) { out.append("#").append(tag.text); }
  static Result<Tag> read(ByteView bytes) {
    return bytes.starts_with('#') ? Result<Tag>(Tag{std::string(bytes.substr(1))})
                                  : Error(Errc::kCorrupt, "a schema id in an internal topic");
  }

  static std::string_view header(const SerdeContext& context) {
    return context.is_key ? "__key_schema_id" : "__value_schema_id";
  }
  static Status write(const Tag& tag, std::string& out, SerdeContext& context) {
    WEIR_TRY(serde_context_test::registry().call('w'));
    if (context.environment->settings.contains("weir.schema.header")) {
      context.added_headers->add(header(context), ByteView("7"));
    } else {
      out += '7';
    }
    out += tag.text;
    return {};
  }
  static Result<Tag> read(ByteView bytes, SerdeContext& context) {
    if (context.headers.last(header(context)).has_value()) {
      return Tag{std::string(bytes)};
    }
    if (bytes.empty() || bytes[0] < '0' || bytes[0] > '9') {
      return Error(Errc::kCorrupt, "no schema id");
    }
    WEIR_TRY(serde_context_test::registry().call(bytes[0]));
    return Tag{std::string(bytes.substr(1))};
  }
  static Status prepare_output(SerdeContext& context) {
    WEIR_TRY(serde_context_test::registry().call('p'));
    serde_context_test::registry().prepared.insert(
        std::string(context.topic).append(context.is_key ? "-key" : "-value"));
    return {};
  }
};

template <>
struct weir::Serde<weir::serde_context_test::Old> {
  using Old = serde_context_test::Old;
  static constexpr std::string_view kName = "old";
  static void write(const Old& old, std::string& out) { out += old.text; }
  static Result<Old> read(ByteView bytes) {
    WEIR_TRY(serde_context_test::registry().call(bytes[0]));
    return Old{std::string(bytes)};
  }
};

namespace weir::serde_context_test {

using Rows = std::multiset<std::string>;

constexpr Topic<Tag, Tag> kIn{"in"};
constexpr Topic<Tag, Tag> kTable{"table"};
constexpr Topic<Tag, Tag> kOut{"out"};
constexpr KvStore<Tag, std::int64_t> kTagCounts{"counts"};

class SerdeContextApp : public ::testing::Test {
 protected:
  SerdeContextApp() {
    registry() = {};
    for (const char* topic : {"in", "table", "out", "dead"}) {
      world_.make_topic(topic, 4);
    }
    options_.deserialization_exception_handler = "continue";
    options_.production_exception_handler = "continue";
    options_.dead_letter_topic = "dead";
    options_.task_timeout_ms = 2000;
  }

  void send(const std::string& topic, int partition, ByteView key, ByteView value) {
    world_.produce(topic, partition, {{key, value, ++time_, {}}});
  }
  Status start(StreamBuilder& builder) {
    app_ = world_.make_app(std::move(builder).build(), options_);
    return app_->start();
  }
  Status step_for(std::chrono::seconds time) {
    for (auto left = time * 10; left.count() > 0; --left) {
      world_.clock.advance(std::chrono::milliseconds(100));
      WEIR_TRY(app_->run_once(Duration::zero()));
    }
    return {};
  }
  void drain() {
    const Status drained = test::drain(world_, *app_);
    ASSERT_TRUE(drained.ok()) << drained.error().to_string();
  }
  Rows rows(const std::string& topic) const {
    Rows found;
    for (int partition = 0; partition < 4; ++partition) {
      for (const auto& record : world_.memory.records({topic, PartitionId(partition)})) {
        found.insert(record.key.value_or("null") + "=" + record.value.value_or("null"));
      }
    }
    return found;
  }
  HttpAnswer health() { return app_pages(*app_).at("/health")({}); }

  // Records with the schema id 2 wait in partition 0; partition 1 goes on.
  void expect_outage_is_waited_out(StreamBuilder& builder, const Rows& during) {
    registry().failing_ids = {'2'};
    send("in", 0, "1k", "1a");
    send("in", 0, "1k", "2b");
    send("in", 0, "1k", "1c");
    send("in", 1, "1m", "1d");
    ASSERT_TRUE(start(builder).ok());
    ASSERT_TRUE(step_for(std::chrono::seconds(20)).ok());
    EXPECT_EQ(rows("out"), during);
    EXPECT_EQ(health().status, 503);
    EXPECT_NE(health().body.find("the registry is down"), std::string::npos) << health().body;
    EXPECT_LT(registry().failures, 30);
    registry().failing_ids = {};
    ASSERT_TRUE(step_for(std::chrono::seconds(12)).ok());
    EXPECT_EQ(rows("out"), (Rows{"7k=7a", "7k=7b", "7k=7c", "7m=7d"}));
    EXPECT_EQ(rows("dead"), Rows());
    EXPECT_EQ(health().status, 200);
  }

  test::World world_;
  AppOptions options_ = world_.options("app");
  std::unique_ptr<App> app_;
  StreamBuilder builder_;
  Timestamp time_ = 1000;
};

TEST_F(SerdeContextApp, CountsEqualKeysWithDifferentIdsTogether) {
  builder_.from(kIn).group_by_key().count(kTagCounts);
  for (int partition = 0; partition < 4; ++partition) {
    send("in", partition, std::to_string(partition) + "k", "1v");
  }
  ASSERT_TRUE(start(builder_).ok());
  drain();
  EXPECT_EQ(app_->store(kTagCounts).get(Tag{"k"}).value(), 4);
  for (const std::string& row : rows("app-counts-changelog")) {
    EXPECT_TRUE(row.starts_with("#k=")) << row;
  }
}

TEST_F(SerdeContextApp, JoinsATableAndAGlobalTableWhateverTheIds) {
  world_.make_topic("global", 2);
  const auto both = [](const Tag& left, const Tag& right) { return Tag{left.text + right.text}; };
  const auto table = builder_.table_from(kTable, KvStore<Tag, Tag>{"rows"});
  const auto global = builder_.global_table_from(Topic<Tag, Tag>{"global"}, {"all"});
  builder_.from(kIn)
      .join(table, both, {.name = "join"})
      .join(
          global, [](const Tag& key, const Tag& /*value*/) { return key; }, both)
      .to(kOut);
  send("global", 1, "1k", "1old");
  send("global", 0, "2k", "2G");
  send("table", 3, "1k", "1old");
  send("table", 2, "2k", "2T");
  send("in", 0, "3k", "3a");
  send("in", 1, "4k", "4b");
  ASSERT_TRUE(start(builder_).ok());
  EXPECT_EQ(registry().prepared, (std::set<std::string>{"out-key", "out-value"}));
  drain();
  EXPECT_EQ(rows("out"), (Rows{"7k=7aTG", "7k=7bTG"}));
  EXPECT_EQ(rows("app-rows-changelog").count("#k=#T"), 1U);

  registry().failing_ids = {'5'};
  send("global", 0, "2k", "5H");
  ASSERT_TRUE(step_for(std::chrono::seconds(10)).ok());
  EXPECT_EQ(health().status, 503);
  registry().failing_ids = {};
  ASSERT_TRUE(step_for(std::chrono::seconds(6)).ok());
  EXPECT_EQ(app_->store(KvStore<Tag, Tag>{"all"}).get(Tag{"k"}).value(), Tag{"H"});
}

TEST_F(SerdeContextApp, AnOlderRecordDoesNotRestoreADeletedGlobalKeyAfterARestart) {
  world_.make_topic("global", 2);
  const auto run = [&] {
    StreamBuilder builder;
    builder.global_table_from(Topic<Tag, Tag>{"global"}, {"all"});
    builder.from(kIn).to(kOut);
    EXPECT_TRUE(start(builder).ok());
    drain();
    const auto row = app_->store(KvStore<Tag, Tag>{"all"}).get(Tag{"k"}).value();
    EXPECT_TRUE(app_->stop(std::chrono::seconds(10)).ok());
    app_.reset();
    return row;
  };
  world_.produce("global", 0, {{ByteView("1k"), NullableBytes(), 20, {}}});
  EXPECT_EQ(run(), std::nullopt);
  world_.produce("global", 1, {{ByteView("2k"), ByteView("2old"), 10, {}}});
  EXPECT_EQ(run(), std::nullopt);
  world_.produce("global", 1, {{ByteView("2k"), ByteView("2new"), 30, {}}});
  EXPECT_EQ(run(), Tag{"new"});
}

TEST_F(SerdeContextApp, AnOutagePausesOnlyItsPartition) {
  registry().error = Errc::kUnauthorized;
  builder_.from(kIn).to(kOut);
  expect_outage_is_waited_out(builder_, {"7k=7a", "7m=7d"});
}

TEST_F(SerdeContextApp, AnOutageDoesNotChangeTheTimestampOfARecord) {
  builder_.from(kIn, [](const Tag& tag) { return tag.text[0] * 1000; }).to(kOut);
  expect_outage_is_waited_out(builder_, {"7k=7a", "7m=7d"});
  for (int partition = 0; partition < 4; ++partition) {
    for (const auto& record : world_.memory.records({"out", PartitionId(partition)})) {
      EXPECT_EQ(record.timestamp, record.value->back() * 1000);
    }
  }
}

TEST_F(SerdeContextApp, LanesWaitOutAnOutage) {
  SessionProcessorOptions lanes;
  lanes.lanes.retry.attempts_max = 2;
  builder_.from(Topic<std::string, Tag>{"in"})
      .in_lanes(Lanes<Tag, Tag>{"lanes"}, lanes,
                [](const Record<std::string, Tag>& record, auto& lane) {
                  lane.forward({.key = Tag{record.key.substr(1)}, .value = record.value});
                  return Outcome::ok();
                })
      .to(kOut);
  expect_outage_is_waited_out(builder_, {"7k=7a", "7m=7d"});
}

TEST_F(SerdeContextApp, ASerdeWithoutContextCanHaveAnOutageToo) {
  constexpr KvStore<std::string, std::int64_t> kByText{"counts"};
  builder_.from(Topic<std::string, Old>{"in"}).group_by_key().count(kByText);
  registry().failing_ids = {'o'};
  for (const char* value : {"a", "o", "b"}) {
    send("in", 0, "k", value);
  }
  ASSERT_TRUE(start(builder_).ok());
  ASSERT_TRUE(step_for(std::chrono::seconds(5)).ok());
  EXPECT_EQ(app_->store(kByText).get("k").value(), 1);
  registry().failing_ids = {};
  drain();
  EXPECT_EQ(app_->store(kByText).get("k").value(), 3);
  EXPECT_EQ(rows("dead"), Rows());
}

TEST_F(SerdeContextApp, AnOutageOfTheOutputSkipsNothing) {
  builder_.from(kIn).to(kOut);
  send("in", 0, "1k", "1a");
  registry().failing_ids = {'p', 'w'};
  ASSERT_TRUE(start(builder_).ok());
  ASSERT_TRUE(step_for(std::chrono::seconds(5)).ok());
  registry().failing_ids = {'w'};
  const int before = registry().failures;
  ASSERT_TRUE(
      test::step_until(world_, *app_, [&] { return registry().failures > before + 2; }).ok());
  registry().failing_ids = {};
  drain();
  EXPECT_EQ(rows("out"), Rows{"7k=7a"});
  EXPECT_EQ(rows("dead"), Rows());
}

TEST_F(SerdeContextApp, BadBytesFollowThePolicyButABadConfigurationStops) {
  builder_.from(kIn).to(kOut);
  send("in", 0, "1k", "bad");
  ASSERT_TRUE(start(builder_).ok());
  drain();
  EXPECT_EQ(rows("dead"), Rows{"1k=bad"});
  registry().error = Errc::kInvalidConfig;
  registry().failing_ids = {'2'};
  send("in", 0, "1k", "2a");
  EXPECT_FALSE(step_for(std::chrono::seconds(1)).ok());
  EXPECT_EQ(rows("dead").size(), 1U);
}

TEST_F(SerdeContextApp, ARefusedOutputSchemaFailsTheStart) {
  builder_.from(kIn).to(kOut);
  registry().error = Errc::kInvalidConfig;
  registry().failing_ids = {'p'};
  const Status started = start(builder_);
  ASSERT_FALSE(started.ok());
  EXPECT_NE(started.error().message().find("output topic 'out'"), std::string::npos);
}

using HeaderList = decltype(testing::RawTestRecord::headers);

TEST(SerdeContextDriver, ForwardsASchemaIdOnlyWithTheBytesThatItDescribes) {
  registry() = {};
  using Text = Topic<std::string, std::string>;
  StreamBuilder builder;
  const auto input = builder.from(Text{"in"});
  input.to(Text{"same"});
  input.map_values([](const std::string& value) { return value + "!"; }).to(Text{"changed"});
  input.map_values([](const std::string& value) { return Tag{value}; }).to([](const Tag& /*tag*/) {
    return "chosen";
  });
  testing::TopologyTestDriver::Options options;
  options.serde_settings = {{"weir.schema.header", "true"}};
  testing::TopologyTestDriver driver(std::move(builder).build(), options);
  Headers headers;
  headers.add("__key_schema_id", ByteView("1"));
  headers.add("__value_schema_id", ByteView("2"));
  ASSERT_TRUE(driver.pipe(Text{"in"}, "k", "v", 5, headers.view()).ok());
  EXPECT_EQ(driver.read_bytes("same")->headers,
            (HeaderList{{"__key_schema_id", "1"}, {"__value_schema_id", "2"}}));
  EXPECT_EQ(driver.read_bytes("changed")->headers, (HeaderList{{"__key_schema_id", "1"}}));
  const auto chosen = driver.read(Topic<std::string, Tag>{"chosen"});
  EXPECT_EQ(chosen->value, Tag{"v"});
  EXPECT_EQ(chosen->headers, (HeaderList{{"__key_schema_id", "1"}, {"__value_schema_id", "7"}}));
}

class Forward final : public Processor<Tag, Tag, Tag, Tag> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Record<Tag, Tag>& record) override { context_->forward(record); }

 private:
  Context* context_ = nullptr;
};

TEST(SerdeContextDriver, RepartitionsBeforeTheStoreOfAProcessorAndRetriesAfterAnOutage) {
  registry() = {};
  StreamBuilder builder;
  builder.from(kIn).process([] { return std::make_unique<Forward>(); }, kTagCounts).to(kOut);
  testing::TopologyTestDriver driver(std::move(builder).build());
  registry().failing_ids = {'7'};
  EXPECT_EQ(driver.pipe(kIn, Tag{"k"}, Tag{"a"}, 5).error().code(), Errc::kUnavailable);
  registry().failing_ids = {};
  ASSERT_TRUE(driver.pipe(kIn, Tag{"k"}, Tag{"b"}, 6).ok());
  EXPECT_EQ(driver.read_bytes("app-counts-repartition")->key, "#k");
  EXPECT_EQ(driver.read_bytes("out")->value, "7a");
  EXPECT_EQ(driver.read(kOut)->value, Tag{"b"});
}

TEST(SerdeContextClients, UseTheEnvironmentAndRetryAfterAnOutage) {
  registry() = {};
  testing::MemoryFileSystem files;
  log::EmbeddedLogOptions log_options;
  log_options.files = &files;
  log_options.wal_file_bytes_min = log_options.wal_file_bytes_max = 256U << 10U;
  log_options.disk_reserve_bytes = 64U << 10U;
  const auto log = log::EmbeddedLog::open("data", log_options).value();
  ASSERT_TRUE(log->admin().create_topic({"in", 1, {}}).ok());
  log::ProducerOptions in_headers;
  in_headers.serde_environment =
      std::make_shared<SerdeEnvironment>(SerdeEnvironment{{}, {{"weir.schema.header", ""}}});
  ASSERT_TRUE(log::Producer::open(*log).value()->send_sync(kIn, {"k"}, {"a"}).ok());
  ASSERT_TRUE(log::Producer::open(*log, in_headers).value()->send_sync(kIn, {"k"}, {"b"}).ok());

  log::ConsumerOptions from_start;
  from_start.auto_offset_reset = "earliest";
  const auto consumer = log::Consumer::open(*log, from_start).value();
  ASSERT_TRUE(consumer->assign(kIn).ok());
  registry().failing_ids = {'7'};
  EXPECT_EQ(consumer->poll(kIn, std::chrono::seconds(60)).error().code(), Errc::kUnavailable);
  registry().failing_ids = {};
  std::string seen;
  for (int polls = 0; polls < 2 && seen.size() < 4; ++polls) {
    const auto records = consumer->poll(kIn, std::chrono::seconds(60)).value();
    for (const auto& record : records) {
      seen += record.value.text + std::to_string(record.headers.view().count());
    }
  }
  EXPECT_EQ(seen, "a0b2");
}

TEST(SerdeContextSettings, AreSeparatedFromThoseOfTheApplication) {
  const std::map<std::string, std::string> given{{"auto.register.schemas", "false"},
                                                 {"weir.schema.anything", "1"}};
  EXPECT_EQ(AppOptions::parse(given)->serde_settings, given);
  EXPECT_FALSE(AppOptions::parse({{"use.latest.version", "maybe"}}).ok());
}

}  // namespace weir::serde_context_test
