#include "tests/operators/support/shared_log_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/rng.h>
#include <weir/state/checkpoint_store.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// Several instances of one application on the embedded log, stepped by one thread.
namespace weir::test::instances_test {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using testing::succeeds;

constexpr std::int32_t kPartitions = 4;

// Records its init() calls, and counts wall-clock ticks under the id of its task.
class Ticker final : public Processor<std::string, std::string, std::string, std::int64_t> {
 public:
  explicit Ticker(Counts& inits) : inits_(inits) {}
  void init(Context& context) override {
    ++inits_[context.task_id()];
    context.schedule(std::chrono::milliseconds(50), PunctuationType::kWallClockTime,
                     [&context](Timestamp) {
                       auto ticks = context.store(kCounts);
                       const std::int64_t next = ticks.get(context.task_id()).value_or(0) + 1;
                       ticks.put(context.task_id(), next);
                       context.forward({context.task_id(), next});
                     });
  }
  void process(const Input& /*record*/) override {}

 private:
  Counts& inits_;
};

class Instances : public ::testing::Test {
 protected:
  Instances() {
    world_.claims_to_be_shared = false;
    options_.processing_guarantee = "exactly_once_v2";
    options_.max_poll_interval_ms = 1000;
    world_.create("lines", kPartitions);
    world_.create("word-counts", 1);
  }

  Status try_start(const std::string& name) {
    options_.state_dir = "/" + name;
    options_.application_server = name + ":80";
    apps_[name] = world_.make_app(topology_(), options_);
    return apps_[name]->start();
  }
  void start(const std::string& name) { EXPECT_TRUE(succeeds(try_start(name))); }
  void stop(const std::string& name) {
    EXPECT_TRUE(succeeds(apps_.at(name)->stop(seconds(5))));
    apps_.erase(name);
  }
  void use_tickers() {
    topology_ = [this] {
      StreamBuilder builder;
      builder.from(kLines)
          .process([this] { return std::make_unique<Ticker>(inits_); }, kCounts)
          .to(kWordCounts);
      return std::move(builder).build();
    };
  }
  // Each step is 50 ms.
  void step(std::uint64_t steps, const std::string& paused = "") {
    for (; steps > 0; --steps) {
      for (const auto& [name, app] : apps_) {
        ASSERT_TRUE(succeeds(name == paused ? Status() : app->run_once(Duration::zero())));
      }
      world_.executor.run_ready();
      world_.clock.advance(std::chrono::milliseconds(50));
    }
  }
  void produce() {
    const auto sink = world_.make_sink({}).value();
    const SinkTopic topic = sink->open_topic("lines").value().handle;
    for (std::int32_t i = 0; i < 40; ++i) {
      const std::string word = "w" + std::to_string(rng_.below(30));
      ++expected_[word];
      const RecordRef record{.key = {}, .value = ByteView(word), .headers = {}};
      EXPECT_TRUE(sink->send(topic, PartitionId(i % kPartitions), {&record, 1}).ok());
    }
    EXPECT_TRUE(sink->flush().ok());
  }
  // The last committed output of each key. With `is_dense`, outputs must count 1, 2, 3 and so on.
  Counts outputs(bool is_dense) {
    const auto source = world_.make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{"word-counts", PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    Counts last;
    while (!source->at_end(0)) {
      for (const RecordBlock& block : source->poll(Duration::zero()).value()) {
        for (const RecordView& record : block.records) {
          const auto count = load_be<std::int64_t>(record.value.view().data());
          const std::int64_t before = std::exchange(last[std::string(record.key.view())], count);
          EXPECT_TRUE(!is_dense || count == before + 1) << before << " then " << count;
        }
      }
    }
    return last;
  }
  // Asks each key of the instance that locate() names.
  void expect_exact_stores() {
    App& any = *apps_.begin()->second;
    for (const auto& [word, count] : expected_) {
      const Result<KeyLocation> where = any.locate(kCounts, word);
      ASSERT_TRUE(succeeds(where.status()));
      const App& owner = *apps_.at(where->active.server.substr(0, 1));
      EXPECT_EQ(where->active.is_local, &owner == &any);
      EXPECT_EQ(owner.store(kCounts).get(word).value(), count) << word;
    }
  }
  double metric(const std::string& app, std::string_view name) {
    return metric_total(*apps_.at(app), name);
  }
  void run_random_failures() {
    options_.statestore_cache_max_bytes = 0;
    options_.commit_interval_ms = 200;
    options_.num_standby_replicas = 1;
    options_.state_cleanup_delay_ms = 0;
    for (int round = 0; round < testing::rounds(30, 400); ++round) {
      const std::string name(1, static_cast<char>('a' + rng_.below(3)));
      produce();
      step(rng_.below(12));
      options_.num_stream_threads = rng_.between(1, 2);
      if (!apps_.contains(name)) {
        start(name);
      } else if (rng_.chance(1, 2)) {
        step(50, name);
      } else {
        apps_.erase(name);
      }
    }
    start("d");
    step(80);
    expect_exact_stores();
  }

  SharedLogWorld world_;
  Rng rng_{18};
  Counts expected_;
  Counts inits_;
  AppOptions options_ = world_.options();
  std::function<Topology()> topology_ = word_count;
  std::map<std::string, std::unique_ptr<App>> apps_;
};

TEST_F(Instances, ShareTheWorkAndNameTheOwnerOfAKey) {
  start("a");
  start("b");
  step(20);
  produce();
  const auto watch = apps_["a"]->watch_drain().value();
  step(30);

  EXPECT_TRUE(watch->done().value());
  expect_exact_stores();
  EXPECT_EQ(metric("a", "weir_task_processed_records_total") +
                metric("b", "weir_task_processed_records_total"),
            80);
  const auto remote = std::ranges::find_if(expected_, [this](const auto& word) {
    return !apps_["a"]->locate(kCounts, word.first).value().active.is_local;
  });
  ASSERT_NE(remote, expected_.end());
  EXPECT_THAT(apps_["a"]->store(kCounts).get(remote->first).error().message(), HasSubstr("b:80"));
}

TEST_F(Instances, ThreadsStartEachTaskOnceAndARebalanceRestartsOnlyThoseThatMove) {
  use_tickers();
  options_.num_stream_threads = 3;
  start("a");
  step(20);
  EXPECT_EQ(inits_, (Counts{{"0_0", 1}, {"0_1", 1}, {"0_2", 1}, {"0_3", 1}}));

  inits_.clear();
  options_.num_stream_threads = 1;
  start("b");
  step(20);

  EXPECT_EQ(inits_.size(), 1U);
  EXPECT_EQ(outputs(true).size(), 4U);
}

// The pause comes between the thread's last look at the group and its commit.
TEST_F(Instances, APausedOwnerCannotCommitEvenWithoutInput) {
  bool pauses = false;
  topology_ = [&] {
    StreamBuilder builder;
    builder.from(kLines)
        .process([this] { return std::make_unique<Ticker>(inits_); }, kCounts)
        .peek([&](std::int64_t) { step(std::exchange(pauses, false) ? 80 : 0, "a"); })
        .to(kWordCounts);
    return std::move(builder).build();
  };
  start("a");
  step(10);
  start("b");
  pauses = true;
  step(40);

  EXPECT_EQ(metric("a", "weir_app_revivals_total"), 1);
  EXPECT_EQ(apps_["a"]->state(), AppState::kRunning);
  EXPECT_GT(outputs(true)["0_0"], 50);
}

TEST_F(Instances, AStandbyTakesOverWithoutARestore) {
  options_.num_standby_replicas = 1;
  start("a");
  start("b");
  step(20);
  produce();
  step(20);
  const std::vector<RestoreProgress> standbys = apps_["b"]->restore_progress();
  ASSERT_EQ(standbys.size(), 2U);
  EXPECT_TRUE(standbys[0].is_standby);
  EXPECT_EQ(standbys[0].position,
            world_.admin().offsets({"wc-counts-changelog", standbys[0].partition}).value().log_end);
  EXPECT_EQ(apps_["b"]->locate(kCounts, "w").value().standbys.size(), 1U);

  apps_.erase("a");
  produce();
  step(30);

  expect_exact_stores();
  EXPECT_EQ(metric("b", "weir_app_restored_records_total"), 0);
}

TEST_F(Instances, StateThatMovedIsDeletedAfterTheDelay) {
  const auto local_partitions = [this] {
    return state::open_rocksdb_checkpoints(world_.files, "/a/wc/rocksdb", {.read_only = true})
        .value()
        ->list_stores()
        .value()
        .size();
  };
  options_.state_cleanup_delay_ms = 3000;
  start("a");
  produce();
  step(20);
  start("b");
  step(40);
  EXPECT_EQ(local_partitions(), 4U);
  step(60);
  EXPECT_EQ(local_partitions(), 2U);

  stop("b");
  step(20);
  expect_exact_stores();
}

TEST_F(Instances, AStaticMemberKeepsItsTasksAndADuplicateIsStopped) {
  use_tickers();
  start("a");
  options_.group_instance_id = "fixed";
  start("b");
  step(20);
  const std::int32_t generation = world_.admin().describe_group("wc").value().generation;
  inits_.clear();

  stop("b");
  step(10);
  EXPECT_TRUE(inits_.empty());
  start("b");
  step(10);
  EXPECT_EQ(inits_.size(), 2U);
  EXPECT_EQ(world_.admin().describe_group("wc").value().generation, generation);

  start("c");
  step(10, "b");
  EXPECT_THAT(apps_["b"]->run_once({}).error().message(), HasSubstr("group.instance.id=fixed"));
  EXPECT_EQ(outputs(true).size(), 4U);
}

TEST_F(Instances, StateWithExpiredOffsetsIsRefused) {
  world_.claims_to_be_shared = true;
  start("a");
  produce();
  step(30);
  stop("a");
  start("a");
  stop("a");
  ASSERT_TRUE(succeeds(world_.admin().delete_group("wc")));

  EXPECT_THAT(try_start("b").error().message(), HasSubstr("no committed offsets"));
}

// The repartition purger deletes records up to these offsets.
TEST_F(Instances, ForgetTheOffsetsOfARecreatedRepartitionTopic) {
  start("a");
  start("b");
  step(20);
  produce();
  step(30);

  ASSERT_TRUE(succeeds(world_.admin().delete_topic("wc-counts-repartition")));
  step(60);

  for (const auto& [name, app] : apps_) {
    EXPECT_EQ(app->state(), AppState::kRunning);
    for (const auto& [partition, offset] : app->committed_offsets()) {
      EXPECT_EQ(offset, Offset(partition.topic == "lines" ? 10 : 0)) << partition.to_string();
    }
  }
}

TEST_F(Instances, RandomFailuresRepeatNoOutputUnderExactlyOnce) {
  run_random_failures();
  EXPECT_EQ(outputs(true), expected_);
}

TEST_F(Instances, RandomFailuresLeaveExactStateUnderAtLeastOnce) {
  options_.processing_guarantee = "at_least_once";
  world_.claims_to_be_shared = true;
  run_random_failures();
}

}  // namespace
}  // namespace weir::test::instances_test
