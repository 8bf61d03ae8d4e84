#include "log/client/embedded/embedded_admin.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/forwarding_source.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/rng.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

// Word counts whose instances come and go while input keeps coming, stepped by one thread.
namespace weir::test::scale_out_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using testing::succeeds;

constexpr std::int32_t kPartitions = 6;
constexpr milliseconds kStep(100);

// Returns nothing of the changelog partitions that are in `blocked`.
class SlowSource final : public ForwardingSource {
 public:
  SlowSource(std::unique_ptr<RecordSource> source, const std::set<std::int32_t>& blocked)
      : ForwardingSource(std::move(source)), blocked_(blocked) {}

  Status assign(std::vector<TopicPartition> partitions) override {
    partitions_ = partitions;
    paused_.clear();
    return ForwardingSource::assign(std::move(partitions));
  }
  void pause(std::uint32_t index) override { paused_.insert(index); }
  void resume(std::uint32_t index) override { paused_.erase(index); }
  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    for (std::uint32_t i = 0; i < partitions_.size(); ++i) {
      const bool is_blocked = partitions_[i].topic.ends_with("-changelog") &&
                              blocked_.contains(partitions_[i].partition.value());
      is_blocked || paused_.contains(i) ? ForwardingSource::pause(i) : ForwardingSource::resume(i);
    }
    return ForwardingSource::poll(timeout);
  }

 private:
  const std::set<std::int32_t>& blocked_;
  std::vector<TopicPartition> partitions_;
  std::set<std::uint32_t> paused_;
};

// An instance that may not create the assignment topic rejoins like one of version 0.5.
class RestrictedAdmin final : public log::EmbeddedAdmin {
 public:
  using EmbeddedAdmin::EmbeddedAdmin;
  Result<TopicDescription> create_topic(const TopicSpec& spec) override {
    if (spec.name.ends_with("-assignment")) {
      return Error(Errc::kUnauthorized, "no right to create " + spec.name);
    }
    return EmbeddedAdmin::create_topic(spec);
  }
};

// One instance's connection to the log.
struct Link final : Backend {
  explicit Link(Backend& shared) : inner(shared) {}

  bool is_shared() const override { return true; }
  Admin& admin() override { return makes_claims ? inner.admin() : restricted; }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    WEIR_TRY_ASSIGN(auto source, inner.make_source(options));
    return std::unique_ptr<RecordSource>(std::make_unique<SlowSource>(std::move(source), blocked));
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return inner.make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override {
    return inner.make_group(id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& id,
                                                   const GroupOptions& options) override {
    return inner.make_group_member(id, options);
  }

  Backend& inner;
  RestrictedAdmin restricted{dynamic_cast<log::EmbeddedAdmin&>(inner.admin()).directory()};
  bool makes_claims = true;
  std::set<std::int32_t> blocked;
};

class ScaleOut : public ::testing::Test {
 protected:
  ScaleOut() {
    options_.statestore_cache_max_bytes = 0;
    options_.max_poll_interval_ms = 2000;
    world_.create("lines", kPartitions);
    world_.create("word-counts", 1);
  }

  Link& link(const std::string& name) { return links_.try_emplace(name, world_).first->second; }
  void block_restores(const std::string& name) { link(name).blocked = {0, 1, 2, 3, 4, 5}; }
  void start(const std::string& name) {
    options_.state_dir = "/" + name;
    world_.backend = &link(name);
    apps_[name] = world_.make_app(word_count(), options_);
    world_.backend = &world_;
    EXPECT_TRUE(succeeds(apps_[name]->start()));
  }
  // Each step stores one word, so the counts are known. Returns the longest time without output.
  milliseconds run(milliseconds time, bool has_input = true) {
    milliseconds longest(0);
    for (milliseconds pause(0); time > milliseconds(0); time -= kStep) {
      if (has_input) {
        const std::string word = "w" + std::to_string(words_ % 37);
        world_.append({"lines", PartitionId(words_++ % kPartitions)}, {}, word, world_.clock.now());
        ++expected_[word];
      }
      for (const auto& [name, app] : apps_) {
        EXPECT_TRUE(succeeds(app->run_once(Duration::zero())));
      }
      world_.executor.run_ready();
      world_.clock.advance(kStep);
      pause = read_output() ? milliseconds(0) : pause + kStep;
      longest = std::max(longest, pause);
    }
    return longest;
  }
  // The outputs of each word must be 1, 2, 3 and so on.
  bool read_output() {
    if (output_ == nullptr) {
      output_ = world_.make_source({.read_committed = true}).value();
      EXPECT_TRUE(output_->assign({{"word-counts", PartitionId(0)}}).ok());
      EXPECT_TRUE(output_->seek(0, Offset(0)).ok());
    }
    bool has_output = false;
    for (const RecordBlock& block : output_->poll(Duration::zero()).value()) {
      for (const RecordView& record : block.records) {
        EXPECT_EQ(load_be<std::int64_t>(record.value.view().data()),
                  ++counted_[std::string(record.key.view())]);
        has_output = true;
      }
    }
    return has_output;
  }
  void expect_exact_counts() {
    run(seconds(3), false);
    EXPECT_EQ(counted_, expected_);
  }
  // The number of running tasks of each of the two stages.
  std::vector<int> stages_of(const std::string& name) {
    std::vector<int> counts(2);
    for (const TaskTime& task : apps_.at(name)->task_times()) {
      ++counts[task.task.starts_with("0_") ? 0 : 1];
    }
    return counts;
  }
  int status_of(const std::string& name, const std::string& path) {
    return app_pages(*apps_.at(name)).at(path)({}).status;
  }

  SharedLogWorld world_;
  AppOptions options_ = world_.options();
  std::map<std::string, Link> links_;
  std::map<std::string, std::unique_ptr<App>> apps_;
  std::unique_ptr<RecordSource> output_;
  std::int32_t words_ = 0;
  Counts expected_;
  Counts counted_;
};

TEST_F(ScaleOut, OutputContinuesWhileANewInstanceRestoresForAMinute) {
  start("a");
  start("b");
  run(seconds(5));
  block_restores("c");
  start("c");

  EXPECT_LE(run(seconds(60)), seconds(2));
  EXPECT_THAT(stages_of("c"), ElementsAre(2, 0));
  EXPECT_EQ(status_of("c", "/live"), 200);
  EXPECT_EQ(status_of("c", "/ready"), 503);
  EXPECT_EQ(status_of("a", "/ready"), 200);

  link("c").blocked.clear();
  EXPECT_LE(run(seconds(5)), seconds(2));
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_THAT(stages_of(name), ElementsAre(2, 2)) << name;
    EXPECT_EQ(status_of(name, "/ready"), 200) << name;
  }
  expect_exact_counts();
}

TEST_F(ScaleOut, OneStandbyIsEnoughAmongFourInstances) {
  options_.num_standby_replicas = 1;
  for (const char* name : {"a", "b", "c", "d"}) {
    start(name);
  }
  run(seconds(10));
  run(seconds(2), false);
  for (const char* name : {"b", "c", "d"}) {
    block_restores(name);
  }

  apps_.erase("a");
  run(seconds(3), false);

  EXPECT_EQ(stages_of("b")[1] + stages_of("c")[1] + stages_of("d")[1], kPartitions);
  run(seconds(2));
  expect_exact_counts();
}

TEST_F(ScaleOut, ARestoredTaskDoesNotWaitForTheOthers) {
  start("a");
  run(seconds(10));
  apps_.erase("a");
  link("b").blocked = {3};
  start("b");

  run(seconds(3));
  EXPECT_THAT(stages_of("b"), ElementsAre(6, 5));

  link("b").blocked.clear();
  expect_exact_counts();
}

TEST_F(ScaleOut, AnInstancePurgesOnlyThePartitionsThatItReads) {
  options_.repartition_purge_interval_ms = 7'200'000;
  start("a");
  run(seconds(1), false);
  options_.repartition_purge_interval_ms = 1000;
  start("b");
  run(seconds(10));
  apps_["b"]->committed_offsets();  // so that it knows those of the other instance
  run(seconds(3), false);

  int purged = 0;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    const auto offsets = world_.admin().offsets({"wc-counts-repartition", PartitionId(p)});
    purged += offsets.value().log_start > Offset(0) ? 1 : 0;
  }
  EXPECT_EQ(purged, 3);
}

TEST_F(ScaleOut, TasksKeepMovingAfterTheAssignmentTopicIsDeleted) {
  start("a");
  start("b");
  run(seconds(5));

  ASSERT_TRUE(succeeds(world_.admin().delete_topic("wc-weir-assignment")));
  start("c");

  EXPECT_LE(run(seconds(20)), seconds(2));
  EXPECT_THAT(stages_of("c"), ElementsAre(2, 2));
  expect_exact_counts();
}

TEST_F(ScaleOut, InstancesWithoutClaimsAreReplacedOneAtATimeAndCanReturn) {
  const auto deploy = [this](bool makes_claims) {
    for (const char* name : {"a", "b", "c"}) {
      if (apps_.contains(name)) {
        EXPECT_TRUE(succeeds(apps_[name]->stop(seconds(5))));
        apps_.erase(name);
        EXPECT_LE(run(seconds(3)), seconds(2));
      }
      link(name).makes_claims = makes_claims;
      start(name);
      EXPECT_LE(run(seconds(3)), seconds(2));
    }
  };
  deploy(false);
  deploy(true);
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_THAT(stages_of(name), ElementsAre(2, 2)) << name;
  }
  deploy(false);
  expect_exact_counts();
}

TEST_F(ScaleOut, RandomChangesOfAMixedGroupRepeatNoOutput) {
  Rng rng(5);
  for (int round = 0; round < testing::rounds(40, 1000); ++round) {
    const std::string name(1, static_cast<char>('a' + rng.below(4)));
    if (apps_.erase(name) == 0) {
      options_.num_stream_threads = rng.between(1, 2);
      link(name).makes_claims = rng.chance(3, 4);
      start(name);
    }
    run(rng.between(0, 15) * kStep);
  }
  start("e");
  run(seconds(5));
  expect_exact_counts();
}

}  // namespace
}  // namespace weir::test::scale_out_test
