#include "log/cluster/raft/quorum.h"

#include "tests/runtime/observe/capture.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace weir::log::quorum_test {
namespace {

using weir::testing::MemoryFileSystem;

struct Process;

struct Machines {
  weir::testing::LogCapture quiet;
  weir::testing::ManualClock clock;
  weir::testing::ManualExecutor executor{clock};
  std::map<NodeId, MemoryFileSystem> disks;
  std::map<NodeId, std::unique_ptr<Process>> running;
  std::uint64_t starts = 0;
};

NodeConfig three_voters() {
  NodeConfig config;
  for (const NodeId id : {1, 2, 3}) {
    config.voters[id] = {"", fmt::format("node{}", id), 9093};
  }
  return config;
}

// A quorum on a real directory, with a network that loses nothing.
struct Process final : Transport {
  Process(Machines& all, std::unique_ptr<LogDirectory> opened)
      : machines(all),
        directory(std::move(opened)),
        messenger(*this, {directory->node_id(), directory->directory_id(), {}, ""}),
        context{three_voters(),
                *directory,
                all.clock,
                messenger,
                TaskQueue(all.executor),
                TaskQueue(all.executor),
                TaskQueue(all.executor),
                TaskQueue(all.executor),
                all.starts,
                [](const Error& cause) { ADD_FAILURE() << cause.to_string(); }},
        quorum(context, {[this](const MetadataDelta& delta) { reported = delta.end; }, [] {}}) {}
  ~Process() override { context.control.stop(); }

  void start(Peer /*self*/, Receiver /*receiver*/) override {}
  void stop() override {}
  void set_address(NodeId /*node*/, const std::string& /*address*/) override {}
  void set_established() override {}
  void set_formation(const Uuid& formation) override { sender.formation = formation; }
  void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) override {
    if (const auto found = machines.running.find(to); found != machines.running.end()) {
      found->second->messenger.dispatch(sender, type, join_slices(body));
    }
  }

  Machines& machines;
  std::unique_ptr<LogDirectory> directory;
  Messenger messenger;
  Peer sender = messenger.self();
  NodeContext context;
  Quorum quorum;
  Offset reported;
};

struct QuorumOnDisks : ::testing::Test, Machines {
  LogDirectoryOptions options_of(NodeId id) {
    LogDirectoryOptions options;
    options.files = &disks[id];
    options.clock = &clock;
    options.seed = ++starts;
    options.disk_reserve_bytes = 0;
    options.wal.file_bytes_min = options.wal.file_bytes_max = 256U << 10U;
    options.metadata_snapshot_bytes = 200;
    return options;
  }
  void start(NodeId id) {
    LogDirectoryOptions options = options_of(id);
    options.membership = {"shop", id};
    running[id] = std::make_unique<Process>(*this, LogDirectory::open("data", options).value());
    ASSERT_TRUE(running[id]->quorum.start().ok());
  }
  void cut_power(NodeId id) {
    disks[id].power_cut();
    running.erase(id);
  }
  void run(int millis) {
    for (int i = 0; i < millis / 10; ++i) {
      clock.advance(std::chrono::milliseconds(10));
      executor.run_ready();
    }
  }
  NodeId controller() const {
    const auto found = std::ranges::find_if(
        running, [](const auto& one) { return one.second->quorum.is_active(); });
    return found == running.end() ? kNoNode : found->first;
  }
  void create_topics(int count) {
    ASSERT_NE(controller(), kNoNode);
    for (int i = 0; i < count; ++i) {
      const Uuid id = Rng(++starts).uuid();
      ASSERT_TRUE(running[controller()]
                      ->quorum.propose({TopicMetadataRecord{fmt::format("t{}", starts), id}})
                      .ok());
      run(100);
    }
  }
  void expect_topics(std::size_t count) {
    ASSERT_NE(controller(), kNoNode);
    for (const auto& [id, process] : running) {
      EXPECT_EQ(process->directory->list_topics().size(), count) << "node " << id;
      EXPECT_EQ(process->reported, running[controller()]->quorum.next_offset()) << "node " << id;
    }
  }
};

TEST_F(QuorumOnDisks, GrowsFromOneDirectoryAndSurvivesPowerCuts) {
  ASSERT_TRUE(
      LogDirectory::open("data", options_of(1)).value()->create_topic({.name = "old"}).ok());
  start(1);
  start(2);
  run(6000);
  EXPECT_THAT(running[1]->quorum.status().waiting_for, ::testing::ElementsAre(3));
  start(3);
  run(3000);
  EXPECT_EQ(controller(), 1);
  create_topics(2);
  expect_topics(3);
  for (const NodeId id : {1, 2, 3}) {
    cut_power(id);
  }
  start(2);
  start(3);
  run(5000);
  create_topics(1);
  start(1);
  run(1000);
  expect_topics(4);
}

TEST_F(QuorumOnDisks, ReplacesADiskFromASnapshotAndHandsOver) {
  for (const NodeId id : {1, 2, 3, 4}) {
    start(id);
  }
  run(5000);
  create_topics(12);
  const NodeId first = controller();
  const NodeId wiped = first % 3 + 1;
  running.erase(wiped);
  disks.erase(wiped);
  start(wiped);
  run(3000);
  expect_topics(12);
  EXPECT_GT(running[wiped]->directory->metadata_store().log().offsets().log_start, Offset(0));
  for (const QuorumStatus::Member& member : running[first]->quorum.status().members) {
    const bool is_current = member.directory == running[member.id]->directory->directory_id();
    EXPECT_EQ(member.is_voter, is_current && member.id != 4);
  }
  EXPECT_TRUE(running[first]->quorum.retire());
  run(10);
  EXPECT_NE(controller(), first);
  cut_power(first);
  create_topics(1);
  run(2000);
  expect_topics(13);
}

}  // namespace
}  // namespace weir::log::quorum_test
