#include "tests/operators/timers/crashing_world.h"

#include <weir/runtime/murmur2.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace weir::test {
namespace {

template <class F>
void for_each_committed(World& world, const std::string& topic, const F& visit) {
  for (std::int32_t number = 0; number < world.partitions(topic); ++number) {
    const TopicPartition partition{topic, PartitionId(number)};
    const auto source = world.memory.make_source({.read_committed = true}).value();
    ASSERT_TRUE(source->assign({partition}).ok());
    ASSERT_TRUE(source->seek(0, Offset(0)).ok());
    for (auto blocks = source->poll({}).value(); !blocks.empty();
         blocks = source->poll({}).value()) {
      for (const RecordBlock& block : blocks) {
        std::ranges::for_each(block.records, visit);
      }
    }
  }
}

}  // namespace

void PrintTo(const TimedText& record, std::ostream* out) {
  *out << record.key << "=" << record.value << "@" << record.timestamp;
}

CrashingWorld::CrashingWorld(std::uint64_t seed, const std::string& guarantee)
    : rng(seed), app_options(options("t")) {
  app_options.processing_guarantee = guarantee;
  app_options.commit_interval_ms = 20;
  app_options.checkpoint_interval_ms = 50;
}

void CrashingWorld::send(const std::string& topic, const TimedText& record) {
  produce(topic, partition_for_key(record.key, partitions(topic)).value(),
          {{.key = ByteView(record.key),
            .value = ByteView(record.value),
            .timestamp = record.timestamp,
            .headers = {}}});
}

std::vector<TimedText> CrashingWorld::read(const std::string& topic) {
  std::vector<TimedText> records;
  for_each_committed(*this, topic, [&](const RecordView& record) {
    records.push_back(
        {record.timestamp, std::string(record.key.view()), std::string(record.value.view())});
  });
  return records;
}

std::size_t CrashingWorld::rows(const std::string& store) {
  std::set<std::string> keys;
  for_each_committed(*this, "t-" + store + "-changelog", [&](const RecordView& record) {
    if (record.value.is_null()) {
      keys.erase(std::string(record.key.view()));
    } else {
      keys.emplace(record.key.view());
    }
  });
  return keys.size();
}

void CrashingWorld::run_and_crash(const Topology& topology, std::uint64_t steps) {
  DyingBackend dying(memory);
  backend = &dying;
  // In another directory it finds an old checkpoint or none, as after a move of its tasks.
  app_options.state_dir = "/state" + std::to_string(rng.below(2));
  std::unique_ptr<App> app = make_app(topology, app_options);
  const Status started = app->start();
  EXPECT_TRUE(started.ok()) << started.error().to_string();
  dying.die_at(dying.calls() + rng.below(6 * steps));
  step_until(
      *this, *app, [&] { return dying.is_dead(); }, static_cast<int>(steps))
      .ignore("it ends with a crash in any case");
  dying.die_at(0);
  app.reset();
  files.process_crash();
  backend = &memory;
}

std::unique_ptr<App> CrashingWorld::run_to_end(const Topology& topology) {
  std::unique_ptr<App> app = make_app(topology, app_options);
  Status status = app->start();
  if (status.ok()) {
    status = drain(*this, *app);
  }
  EXPECT_TRUE(status.ok()) << status.error().to_string();
  return app;
}

void CrashingWorld::finish_input(App& app) {
  const auto watch = app.finish_input().value();
  const Status status = step_until(*this, app, [&] { return watch->done().value(); });
  EXPECT_TRUE(status.ok()) << status.error().to_string();
}

void CrashingWorld::expect_output(const std::string& topic, std::vector<TimedText> expected) {
  std::vector<TimedText> actual = read(topic);
  std::ranges::sort(actual);
  std::ranges::sort(expected);
  if (app_options.processing_guarantee == "at_least_once") {
    actual.erase(std::unique(actual.begin(), actual.end()), actual.end());
  }
  EXPECT_THAT(actual, ::testing::ContainerEq(expected));
}

}  // namespace weir::test
