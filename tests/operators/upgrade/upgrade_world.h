#pragma once

#include "tests/operators/support/app_world.h"

#include <weir/runtime/murmur2.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::test {

// Successive versions of the application "wc", which reads "in" and writes "out".
struct UpgradeWorld : World {
  static constexpr Topic<std::string, std::string> kIn{"in"};
  static constexpr Topic<std::string, std::int64_t> kOut{"out"};

  explicit UpgradeWorld(std::int32_t count = 1) {
    make_topic("in", count);
    make_topic("out", 1);
  }

  // One record for each character, which is its key; by the default partitioner unless given.
  void send(std::string_view keys, std::optional<std::int32_t> partition = {},
            const std::string& topic = "in") {
    for (const char& character : keys) {
      const ByteView key(&character, 1);
      produce(topic, partition.value_or(partition_for_key(key, partitions(topic)).value()),
              {{.key = key, .value = key, .timestamp = 1000, .headers = {}}});
    }
  }
  void grow(std::int32_t count) { ASSERT_TRUE(memory.admin().grow_topic("in", count).ok()); }

  std::unique_ptr<App> create(const Topology& topology, const std::string& accepted = "") {
    AppOptions settings = options(id);
    settings.accepted_changes = accepted;
    settings.store_mode = store_mode;
    settings.processing_guarantee = guarantee;
    settings.processing_exception_handler = on_exception;
    settings.production_exception_handler = on_exception;
    return make_app(topology, settings);
  }
  // Processes all input and returns the last output of each key.
  Counts run(const Topology& topology, const std::string& accepted = "") {
    const std::unique_ptr<App> app = create(topology, accepted);
    const Status done = [&]() -> Status {
      WEIR_TRY(app->start());
      WEIR_TRY(drain(*this, *app));
      return app->stop(std::chrono::seconds(10));
    }();
    EXPECT_TRUE(done.ok()) << done.error().to_string();
    return last_counts("out");
  }
  // The message of a refusal, which must not change the log.
  std::string refusal(const Topology& topology, const std::string& accepted = "") {
    const Counts before = positions();
    const Status started = create(topology, accepted)->start();
    EXPECT_EQ(positions(), before);
    return started.ok() ? "started" : std::string(started.error().message());
  }
  // The first setting that the refusal proposes.
  std::string remedy(const Topology& topology) {
    constexpr std::string_view kSetting = "weir.upgrade.accept=";
    std::string text = refusal(topology);
    EXPECT_THAT(text, ::testing::HasSubstr(std::string(kSetting)));
    text.erase(0, text.find(kSetting) + kSetting.size());
    return text.substr(0, text.find_first_of(" ,.;"));
  }
  Counts positions() {
    Counts all;
    Admin& admin = memory.admin();
    for (const TopicDescription& topic : admin.list_topics().value()) {
      for (std::int32_t p = 0; p < topic.partitions; ++p) {
        const TopicPartition partition{topic.name, PartitionId(p)};
        all[partition.to_string()] = admin.offsets(partition).value().log_end.value();
      }
    }
    for (const std::string& group : admin.list_groups().value()) {
      for (const auto& [partition, committed] : admin.group_offsets(group).value()) {
        all[group + partition.to_string()] = committed.offset.value();
      }
    }
    return all;
  }

  std::string id = "wc";
  std::string store_mode = "hot";
  std::string guarantee = "at_least_once";
  std::string on_exception = "fail";
};

inline Counts each_has(std::string_view keys, std::int64_t count) {
  Counts counts;
  for (const char key : keys) {
    counts[std::string(1, key)] = count;
  }
  return counts;
}

}  // namespace weir::test
