#include "log/backup/backup_run.h"
#include "tests/cluster/sim/fault_injector.h"
#include "tests/cluster/sim/scenario.h"
#include "tests/cluster/sim/swarm.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/runtime/testing/memory_object_store.h>

#include <gmock/gmock.h>

namespace weir::log::sim::backup_cut_test {
namespace {

using backup::Action;
using protocol::BackupResponse;

struct BackupCall : protocol::BackupRequest {
  using Response = BackupResponse;
};

const std::vector<TopicPartition> kLedger{{"ledger", PartitionId(0)}, {"ledger", PartitionId(1)}};

// The requests of `weir backup`. Each call runs the simulation until its replies are there.
class SimBackupSource : public backup::BackupSource {
 public:
  explicit SimBackupSource(Scenario& scenario)
      : scenario_(scenario), client_(scenario.work.clients) {
    for (const SimNode& node : scenario.cluster.nodes()) {
      nodes.push_back(node.id());
    }
  }

  // Only the replies without an error.
  std::map<NodeId, BackupResponse> ask(const NodeIds& asked, const BackupCall& request) {
    struct Replies {
      std::map<NodeId, BackupResponse> good;
      std::size_t count = 0;
    };
    const auto replies = std::make_shared<Replies>();
    for (const NodeId node : asked) {
      // The requests arrive at different times, so that commits can come between them.
      scenario_.simulation.after(scenario_.simulation.between(us(1), skew), [=, this] {
        client_.call(
            node, request,
            [replies, node](const BackupResponse* reply) {
              ++replies->count;
              if (reply != nullptr && reply->error_code == 0) {
                replies->good[node] = *reply;
              }
            },
            ms(300));
      });
    }
    scenario_.simulation.run_until([&] { return replies->count == asked.size(); }, ms(5000));
    return replies->good;
  }
  static BackupCall request_of(Action action) {
    return {{.action = static_cast<std::int8_t>(action)}};
  }

  Result<backup::Cut> take_cut() override {
    NodeIds held;
    for (const auto& [node, reply] : ask(nodes, request_of(Action::kHold))) {
      held.push_back(node);
    }
    std::map<TopicPartition, Offset> committed;
    for (const auto& [name, history] : scenario_.cluster.history().current) {
      committed[name] = history->high_watermark;
    }
    between_steps();
    std::vector<backup::NodeReport> reports;
    for (auto& [node, reply] : ask(held, request_of(Action::kConfirm))) {
      reports.push_back(std::move(reply));
    }
    WEIR_TRY_ASSIGN(backup::Cut cut, backup::assemble_cut(reports));
    std::map<TopicPartition, Offset> ends;
    for (const backup::CutLog& log : cut.logs) {
      ends[log.name] = log.end;
    }
    WEIR_SIM_CHECK(scenario_.simulation, ends == committed,
                   "a cut has exactly what was committed at one instant", "{} nodes took part",
                   reports.size());
    scenario_.simulation.count(reports.size() < nodes.size() ? "cuts without a node"
                                                             : "whole cuts");
    return cut;
  }

  Result<protocol::Records> read(const backup::CutLog& log, Offset from,
                                 std::size_t bytes_max) override {
    between_steps();
    BackupCall request = request_of(Action::kRead);
    request.topic_id = log.topic_id;
    request.partition = log.name.partition.value();
    request.offset = from.value();
    request.max_bytes = static_cast<std::int32_t>(bytes_max);
    const auto replies = ask({log.node}, request);
    if (replies.empty()) {
      scenario_.simulation.count("failed reads");
      return Error(Errc::kUnavailable, "the read failed");
    }
    return replies.begin()->second.records;
  }

  NodeIds nodes;
  Duration skew = ms(30);
  std::function<void()> between_steps = [] {};

 private:
  Scenario& scenario_;
  KafkaClient client_;
};

// The values that a read_committed consumer gets.
std::set<std::string> committed_values(Partition& log) {
  std::set<std::string> values;
  std::map<ProducerId, std::vector<std::string>> open;
  for (Offset next = log.offsets().log_start; next < log.offsets().log_end;) {
    const FetchResult read = log.read(next, 1U << 20U).value();
    for (const FetchedBatch& batch : read.batches) {
      for (const LoggedRecord& record : records_of(batch.bytes.bytes, next)) {
        if (!record.marker) {
          open[record.producer].push_back(record.value);
        } else if (auto ended = open.extract(record.producer);
                   !ended.empty() && record.marker == Outcome::kCommitted) {
          values.insert(ended.mapped().begin(), ended.mapped().end());
        }
      }
    }
  }
  EXPECT_THAT(open, ::testing::IsEmpty());
  return values;
}

struct BackupUnderFaults : Scenario {
  explicit BackupUnderFaults(std::uint64_t seed)
      : Scenario({.nodes = seed % 3 == 0 ? 4 : 3, .cleaner_backoff_ms = 300}, seed) {
    cluster.create_topic({"ledger", 2, {{"segment.bytes", "1500"}}, 3});
    cluster.create_topic({"users", 1, expiring_deletions(0), 3});
    work.add_producer({.partition = {"users", PartitionId(0)}, .deletes = true});
    work.transactors.emplace_back(work.clients, "t0", kLedger);
    work.transactors.emplace_back(work.clients, "t1", kLedger);
    simulation.run_for(ms(1000));
  }

  BackupTransferOptions transfer() {
    return {.timeout = ms(3000), .parallelism = 1, .clock = &clock, .pause = [this](Duration time) {
              clock.advance(time);
              simulation.run_for(time);
            }};
  }

  void check_restored(std::uint64_t id) {
    weir::testing::MemoryFileSystem files;
    const auto restored = restore_backup(*bucket.connect(), "new", {id, &files, id, transfer()});
    ASSERT_TRUE(restored.ok()) << restored.error().to_string();
    LogDirectoryOptions options;
    options.files = &files;
    options.clock = &clock;
    options.disk_reserve_bytes = 0;
    options.wal.file_bytes_min = 64U << 10U;
    const auto directory = LogDirectory::open("new", options).value();
    const std::set<std::string> first = committed_values(*directory->partition(kLedger[0]).value());
    EXPECT_EQ(committed_values(*directory->partition(kLedger[1]).value()), first);
    // Each transaction commits its own number as an offset.
    for (const std::string group : {"t0", "t1"}) {
      std::int64_t last = -1;
      for (const std::string& value : first) {
        last = value.starts_with(group) ? std::max<std::int64_t>(last, std::stoll(value.substr(3)))
                                        : last;
      }
      const auto committed =
          directory->groups().committed(group, {kLedger.data(), 1}, true).value();
      EXPECT_EQ(committed.at(0) ? committed[0]->offset.value() : -1, last) << group;
    }
    // A transaction that the restore has committed was also committed by the cluster.
    const PartitionHistory& history = *cluster.history().find(kLedger[0]);
    std::set<std::string> expected;
    for (const LoggedRecord& record : history.records()) {
      if (history.outcome_at(record.offset) == Outcome::kCommitted) {
        expected.insert(record.value);
      }
    }
    EXPECT_TRUE(std::ranges::includes(expected, first));
    simulation.count(first.empty() ? "empty restores" : "restores");
    simulation.count(restored->aborted_transactions > 0 ? "restores that abort" : "quiet restores");
  }

  weir::testing::ManualClock clock;
  weir::testing::MemoryBucket bucket{clock};
};

TEST(SimulatedBackup, TearsNoTransactionUnderFaults) {
  Counts total;
  const auto seeds = weir::testing::rounds<std::uint64_t>(3, 500);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    BackupUnderFaults run(seed);
    FaultInjector faults(run.cluster);
    SimBackupSource source(run);
    source.between_steps = [&] {
      if (run.simulation.percent(3)) {
        faults.inject();
      }
    };
    std::vector<std::uint64_t> ids;
    for (int round = 0; round < 5 && !run.simulation.has_failed(); ++round) {
      faults.inject();
      run.simulation.run_for(run.simulation.between(ms(1), ms(1500)));
      const auto done =
          backup::run_backup(source, *run.bucket.connect(), {.transfer = run.transfer()});
      if (done.ok()) {
        ids.push_back(done->backup.id);
      } else {
        EXPECT_EQ(done.error().code(), Errc::kUnavailable) << done.error().to_string();
      }
    }
    ASSERT_EQ(run.finish(), "");
    for (const std::uint64_t id : ids) {
      run.check_restored(id);
    }
    for (const auto& [what, count] : run.simulation.counts()) {
      total[what] += count;
    }
  }
  if (seeds >= 3 && !weir::testing::given_seed()) {
    for (const char* what : {"whole cuts", "restores", "restores that abort"}) {
      EXPECT_GT(total[what], 0) << what;
    }
  }
}

TEST(SimulatedBackup, AHoldThatIsNotConfirmedEndsByItself) {
  Scenario scenario;
  scenario.create_orders({1, 2, 3});
  const SimProducer& producer = scenario.work.add_producer({kOrders});
  scenario.await_writes(producer);
  SimBackupSource source(scenario);
  ASSERT_EQ(source.ask(source.nodes, SimBackupSource::request_of(Action::kHold)).size(), 3U);
  const Offset held = scenario.orders().high_watermark;
  scenario.simulation.run_for(ms(800));
  EXPECT_EQ(scenario.orders().high_watermark, held);
  scenario.simulation.run_for(ms(400));
  EXPECT_GT(scenario.orders().high_watermark, held);
  EXPECT_THAT(source.ask(source.nodes, SimBackupSource::request_of(Action::kConfirm)),
              ::testing::IsEmpty());
  EXPECT_EQ(scenario.finish(), "");
}

// The deposed leader still believes that it leads, and its high watermark is outdated.
TEST(SimulatedBackup, ACutNeedsTheCurrentLeaders) {
  Scenario scenario;
  scenario.create_orders({1, 2, 3});
  const SimProducer& producer = scenario.work.add_producer({kOrders});
  scenario.await_writes(producer);
  scenario.isolate(1);
  scenario.await("another node leads", [&] { return scenario.orders().state.leader > 1; });
  scenario.await_writes(producer);
  const NodeId leader = scenario.orders().state.leader;
  SimBackupSource source(scenario);
  for (const NodeIds& reached : {NodeIds{1}, NodeIds{1, 5 - leader}}) {
    source.nodes = reached;
    EXPECT_FALSE(source.take_cut().ok());
  }
  source.nodes = {2, 3};
  EXPECT_TRUE(source.take_cut().ok());
  EXPECT_EQ(scenario.finish(), "");
}

}  // namespace
}  // namespace weir::log::sim::backup_cut_test
