#include "tests/operators/support/shared_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/murmur2.h>

#include <boost/crc.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

// Queries of an application with three instances, whose input comes from foreign producers.
namespace weir::test::remote_queries_test {
namespace {

using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;

constexpr std::int32_t kPartitions = 6;
constexpr int kKeys = 60;
constexpr Topic<Text, Text> kCustomers{"customers"};
constexpr KvStore<Text, Text> kRows{"rows"};

enum class Holder : std::uint8_t { kTable, kLanes, kOtherKeys };

Topology rows_in(Holder holder) {
  StreamBuilder builder;
  if (holder == Holder::kTable) {
    builder.table_from(kCustomers, kRows);
  } else if (holder == Holder::kOtherKeys) {
    builder.from(kCustomers)
        .map([](const Text& key, const Text& row) { return std::pair(row, key); })
        .assume_partitioned()
        .to_table(kRows);
  } else {
    builder.from(kCustomers)
        .in_lanes(Lanes<Text, Text, Text>{"rows"},
                  [](const Record<Text, Text>& row, auto& lane) {
                    lane.state() = row.value;
                    return Outcome::ok();
                  })
        .to(Topic<Text, Text>{"out"});
  }
  return std::move(builder).build();
}

PartitionId by_murmur2(const Text& key) {
  return partition_for_key(key, kPartitions);
}

PartitionId by_crc32(const Text& key) {
  boost::crc_32_type crc;
  crc.process_bytes(key.data(), key.size());
  return PartitionId(static_cast<std::int32_t>(crc.checksum() % kPartitions));
}

PartitionId by_number(const Text& key) {
  return PartitionId(std::stoi(key) % kPartitions);
}

struct RemoteQueries : ::testing::TestWithParam<Holder> {
  RemoteQueries() {
    world.create("customers", kPartitions);
    world.create("out", 1);
  }

  void start(Holder holder = GetParam()) {
    for (const Text name : {"a", "b", "c"}) {
      AppOptions options = world.options();
      options.state_dir = "/" + name;
      options.application_server = name + ":80";
      apps[name + ":80"] = world.make_app(rows_in(holder), options);
      ASSERT_TRUE(succeeds(apps[name + ":80"]->start()));
    }
    run();
  }
  void run() {
    for (int step = 0; step < 60; ++step) {
      for (const auto& [server, app] : apps) {
        ASSERT_TRUE(succeeds(app->run_once(Duration::zero())));
      }
      world.executor.run_ready();
      world.clock.advance(std::chrono::milliseconds(50));
    }
  }
  void write(PartitionId (*partitioner)(const Text&)) {
    for (int i = 0; i < kKeys; ++i) {
      const Text key = std::to_string(i);
      world.append({"customers", partitioner(key)}, key, "row " + key, 1000);
    }
  }
  // The row, "absent", or the message of the error.
  Text ask(const Text& server, const Text& key) const {
    const auto row = apps.at(server)->store(kRows, Duration::zero()).get(key);
    return row.ok() ? row->value_or("absent") : Text(row.error().message());
  }
  void expect_the_row_or_its_owner(PartitionId (*partitioner)(const Text&)) {
    start();
    write(partitioner);
    run();
    for (int i = 0; i < kKeys + 10; ++i) {
      const Text key = std::to_string(i);
      for (const auto& [server, app] : apps) {
        const KeyLocation where = app->locate(kRows, key).value();
        EXPECT_TRUE(i >= kKeys || where.partition == partitioner(key)) << key;
        EXPECT_EQ(ask(where.active.server, key), i < kKeys ? "row " + key : "absent");
        EXPECT_THAT(ask(server, key), HasSubstr(where.active.is_local ? "" : where.active.server));
      }
    }
  }

  SharedLogWorld world;
  std::map<Text, std::unique_ptr<App>> apps;
};

INSTANTIATE_TEST_SUITE_P(Holders, RemoteQueries, ::testing::Values(Holder::kTable, Holder::kLanes));

TEST_P(RemoteQueries, FindTheKeysOfTheJavaClient) {
  const testing::CapturedLog log;
  expect_the_row_or_its_owner(by_murmur2);
  EXPECT_THAT(log.text(), ::testing::Not(HasSubstr("as absent")));
}

using QueriesOfOtherKeys = RemoteQueries;

TEST_F(QueriesOfOtherKeys, WarnThatAnAbsentKeyCanBeElsewhere) {
  const testing::CapturedLog log;
  start(Holder::kOtherKeys);
  write(by_murmur2);
  run();
  for (int i = 0; i < kKeys; ++i) {
    ask("a:80", "row " + std::to_string(i));
  }
  EXPECT_THAT(log.text(), HasSubstr("has reported a key of store rows as absent"));
}

TEST_P(RemoteQueries, FindTheKeysOfLibrdkafka) {
  expect_the_row_or_its_owner(by_crc32);
}

TEST_P(RemoteQueries, FindTheKeysOfACustomPartitioner) {
  expect_the_row_or_its_owner(by_number);
}

TEST_P(RemoteQueries, DenyNoKeyThatCanBeInAnyPartition) {
  write(by_number);
  write(by_crc32);
  start();
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_THAT(ask("a:80", std::to_string(i)),
                ::testing::AnyOf("row " + std::to_string(i), HasSubstr("instances: b:80, c:80")));
  }
  EXPECT_EQ(apps.at("a:80")->locate(kRows, "1").error().code(), Errc::kUnavailable);
}

TEST_P(RemoteQueries, AreRefusedByAnOwnerThatWasPausedBeyondItsLease) {
  write(by_murmur2);
  start();
  const auto owner = [this] { return apps.at("a:80")->locate(kRows, "1").value().active.server; };
  const Text paused = owner();
  EXPECT_EQ(ask(paused, "1"), "row 1");
  world.clock.advance(std::chrono::minutes(15));
  EXPECT_THAT(ask(paused, "1"), HasSubstr("has not confirmed"));
  run();
  EXPECT_EQ(ask(owner(), "1"), "row 1");
}

}  // namespace
}  // namespace weir::test::remote_queries_test
