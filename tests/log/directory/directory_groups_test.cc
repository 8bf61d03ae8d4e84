// The group shards of a standalone directory, on a disk in memory and without a background thread.
#include "log/directory/directory_groups.h"

#include "log/directory/directory_coordinators.h"
#include "log/directory/log_directory.h"
#include "log/storage/partition/replay.h"

#include <weir/runtime/internal/member_hosts.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <thread>

namespace weir::log::directory_groups_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using weir::testing::MemoryFileSystem;

const TopicPartition kInput{"t", PartitionId(0)};
const TopicPartition kOffsets{std::string(kOffsetsTopic), PartitionId(0)};

class DirectoryGroupsTest : public ::testing::Test {
 protected:
  DirectoryGroupsTest() {
    open();
    EXPECT_TRUE(directory_->create_topic({"t", 2, {}}).ok());
  }
  LogDirectoryOptions options() {
    LogDirectoryOptions options;
    options.files = &files_;
    options.clock = &clock_;
    options.seed = ++seed_;
    options.offsets_partitions = 1;
    options.transaction_partitions = 1;
    options.groups.groups.initial_delay_ms = 0;
    options.groups.groups.member_id_seed = seed_;
    options.wal.file_bytes_min = 256U << 10U;
    options.wal.file_bytes_max = 256U << 10U;
    options.wal.total_bytes_max = 1U << 20U;
    return options;
  }
  void open() { directory_ = LogDirectory::open("data", options()).value(); }
  void cut_power() {
    files_.power_cut();
    directory_.reset();
    open();
  }
  DirectoryGroups& groups() { return directory_->groups(); }

  JoinGroupAnswer join(const std::string& member = "", std::string_view host = "/elsewhere") {
    JoinGroupRequest request;
    request.group = "g";
    request.member_id = member;
    request.client_id = "c";
    request.client_host = host;
    request.rebalance_timeout_ms = 60'000;
    request.protocols = {{"p", "m"}};
    request.requires_known_id = false;
    std::optional<JoinGroupAnswer> joined;
    EXPECT_TRUE(groups().join(request, [&](const JoinGroupAnswer& one) { joined = one; }).ok());
    return joined.value();
  }
  static SyncGroupRequest sync_request(const JoinGroupAnswer& joined) {
    SyncGroupRequest request;
    request.group = "g";
    request.generation = joined.generation;
    request.member_id = joined.member_id;
    request.assignments = {{joined.member_id, "all"}};
    return request;
  }
  GroupError sync(const JoinGroupAnswer& joined) {
    std::optional<SyncGroupAnswer> synced;
    EXPECT_TRUE(groups()
                    .sync(sync_request(joined), [&](const SyncGroupAnswer& one) { synced = one; })
                    .ok());
    return synced.value().error;
  }
  // The only member of a stable group.
  GroupIdentity stable(std::string_view host = "/elsewhere") {
    const JoinGroupAnswer joined = join("", host);
    EXPECT_EQ(sync(joined), GroupError::kNone);
    return {"g", joined.generation, joined.member_id, {}};
  }
  static std::vector<PartitionOffset> offset(std::int64_t at) {
    return {{kInput, {Offset(at), {}, ""}}};
  }
  static std::int64_t committed_in(LogDirectory& directory) {
    const auto found = directory.groups().committed("g", {&kInput, 1}).value()[0];
    return found ? found->offset.value() : -1;
  }
  std::int64_t committed() { return committed_in(*directory_); }
  GroupSnapshot describe() { return groups().describe("g").value(); }
  // The type of each record in `__consumer_offsets`, which is the second byte of its key.
  std::vector<int> record_types() {
    std::vector<int> types;
    const auto note = [&types](const RecordView& record) {
      types.push_back(record.key.view().at(1));
      return Status();
    };
    EXPECT_TRUE(replay_records(*directory_->partition(kOffsets).value(), Offset(0), note).ok());
    return types;
  }
  // Fails the writes to files with `part` in their path, `count` times.
  void fail_writes(const std::string& part, Errc code, int count = INT32_MAX) {
    files_.set_fault([part, code, left = std::make_shared<int>(count)](
                         MemoryFileSystem::Operation operation, const std::string& path) {
      return operation == MemoryFileSystem::Operation::kWrite &&
                     path.find(part) != std::string::npos && (*left)-- > 0
                 ? Status(Error(code, "injected"))
                 : Status();
    });
  }
  void finish_writes() {
    files_.hold_submits(false);
    files_.run_submitted();
  }

  const GroupIdentity simple_{"g", -1, "", {}};
  MemoryFileSystem files_{};
  weir::testing::ManualClock clock_;
  std::unique_ptr<LogDirectory> directory_;
  std::uint64_t seed_ = 0;
};

TEST_F(DirectoryGroupsTest, AnswersWhatIsDurableAndLoadsItAgain) {
  const GroupIdentity member = stable();
  EXPECT_TRUE(groups().commit(member, offset(7)).ok());
  cut_power();
  const GroupSnapshot loaded = describe();
  EXPECT_EQ(loaded.state, GroupState::kStable);
  EXPECT_EQ(loaded.generation, 1);
  ASSERT_EQ(loaded.members.size(), 1U);
  EXPECT_EQ(loaded.members[0].member_id, member.member_id);
  EXPECT_EQ(loaded.members[0].assignment, "all");
  EXPECT_EQ(committed(), 7);
  EXPECT_TRUE(groups().commit(member, offset(8)).ok());
  clock_.advance(seconds(46));  // the session ends
  EXPECT_GT(directory_->coordinators().tick(), Duration::zero());
  cut_power();
  EXPECT_EQ(describe().state, GroupState::kEmpty);
  EXPECT_EQ(describe().generation, 2);
  EXPECT_EQ(committed(), 8);
}

TEST_F(DirectoryGroupsTest, MembersOfThePreviousProcessAreGone) {
  stable(weir::internal::kInProcessHost);
  cut_power();
  EXPECT_EQ(describe().state, GroupState::kEmpty);
  EXPECT_EQ(describe().generation, 2);
}

TEST_F(DirectoryGroupsTest, AssignmentsWaitForTheCommitsOfThePreviousGeneration) {
  const GroupIdentity member = stable();
  LocalExecutor& executor = directory_->coordinators().executor();
  GroupApi& api = directory_->coordinators().groups();
  std::vector<std::string> events;
  files_.hold_submits(true);
  api.commit(member, offset(5), [&](ErrorCode code) { events.push_back(std::to_string(code)); });
  executor.run_due();
  const JoinGroupAnswer joined = join(member.member_id);
  ASSERT_EQ(joined.generation, 2);
  api.sync(sync_request(joined), [&](ErrorCode /*code*/, const SyncGroupAnswer& one) {
    events.push_back(one.assignment);
  });
  executor.run_due();
  EXPECT_THAT(events, ElementsAre());
  EXPECT_EQ(committed(), -1) << "a reader does not wait for the disk";
  finish_writes();
  executor.run_due();
  EXPECT_THAT(events, ElementsAre("0", "all"));
  EXPECT_EQ(groups().commit(member, offset(9)).error().code(), Errc::kFenced);
  EXPECT_EQ(committed(), 5);
}

TEST_F(DirectoryGroupsTest, OnlyKeptPartitionsAreCommittedBetweenAssignments) {
  const GroupIdentity member = stable();
  const JoinGroupAnswer joined = join(member.member_id);
  const GroupIdentity next{"g", joined.generation, member.member_id, {}};
  EXPECT_EQ(groups().commit(next, offset(1)).error().code(), Errc::kTimedOut);
  EXPECT_EQ(groups().commit(member, offset(1)).error().code(), Errc::kFenced);
  EXPECT_TRUE(groups().commit(next, offset(2), CommitKind::kKept).ok());
  EXPECT_TRUE(groups().commit(member, offset(3), CommitKind::kKept).ok());
  EXPECT_EQ(sync(joined), GroupError::kNone);
  EXPECT_EQ(groups().commit(member, offset(4), CommitKind::kKept).error().code(), Errc::kFenced);
  EXPECT_EQ(committed(), 3);
}

// Type 2 is a group and type 1 an offset.
TEST_F(DirectoryGroupsTest, TheFirstCommitWritesTheGroupAndReadsWriteNothing) {
  EXPECT_EQ(committed(), -1);
  EXPECT_EQ(describe().state, GroupState::kDead);
  EXPECT_EQ(groups().delete_group("g").error().code(), Errc::kNotFound);
  EXPECT_TRUE(groups().list().value().empty());
  EXPECT_FALSE(directory_->describe_topic(kOffsets.topic).ok());

  EXPECT_TRUE(groups().commit(simple_, offset(1)).ok());
  EXPECT_TRUE(groups().commit(simple_, offset(2)).ok());
  std::optional<ErrorCode> fetched;
  directory_->coordinators().groups().fetch(
      {"g", std::nullopt, true}, [&](ErrorCode code, const FetchedOffsets&) { fetched = code; });
  directory_->coordinators().executor().run_due();
  EXPECT_EQ(fetched, 0);
  EXPECT_THAT(record_types(), ElementsAre(2, 1, 1));

  stable();
  EXPECT_EQ(groups().commit(simple_, offset(3)).error().code(), Errc::kFenced);
  cut_power();
  EXPECT_EQ(describe().state, GroupState::kStable);
  EXPECT_EQ(committed(), 2);
}

TEST_F(DirectoryGroupsTest, TransactionalOffsetsAreAcknowledgedAtTheAppend) {
  Transactions& transactions = directory_->transactions();
  const ProducerIdAndEpoch producer = transactions.init("tx", 60'000).value();
  ASSERT_TRUE(
      transactions.add_partitions("tx", producer, {groups().partition_of("g").value()}).ok());
  EXPECT_EQ(committed(), -1);
  files_.hold_submits(true);
  ASSERT_TRUE(groups().commit_in_transaction({"tx", producer, simple_, offset(7)}).ok());
  EXPECT_EQ(groups().committed("g", {&kInput, 1}, true).error().code(), Errc::kUnstableOffset);
  finish_writes();
  EXPECT_EQ(groups().committed("g", {&kInput, 1}, true).error().code(), Errc::kUnstableOffset);
  ASSERT_TRUE(transactions.end("tx", producer, true).ok());
  EXPECT_EQ(groups().committed("g", {&kInput, 1}, true).value()[0]->offset, Offset(7));
}

TEST_F(DirectoryGroupsTest, AMemberInTheProcessLivesAsLongAsItPolls) {
  int wakes = 0;
  const auto local = groups().add_member("g", seconds(300), [&wakes] { ++wakes; });
  groups().set_identity(local, stable(weir::internal::kInProcessHost));
  clock_.advance(seconds(299));  // far beyond its session timeout
  directory_->coordinators().tick();
  EXPECT_EQ(groups().poll_member(local).value(), GroupError::kNone);
  wakes = 0;
  clock_.advance(seconds(301));
  directory_->coordinators().tick();
  EXPECT_GT(wakes, 0);
  EXPECT_EQ(groups().poll_member(local).value(), GroupError::kUnknownMemberId);
  groups().remove_member(local);
}

TEST_F(DirectoryGroupsTest, AReadOnlyProcessFollowsTheWriter) {
  LogDirectoryOptions reading = options();
  reading.read_only = true;
  const auto reader = LogDirectory::open("data", reading).value();
  EXPECT_EQ(committed_in(*reader), -1);
  const GroupIdentity member = stable(weir::internal::kInProcessHost);
  for (const std::int64_t at : {4, 5}) {
    ASSERT_TRUE(groups().commit(member, offset(at)).ok());
    ASSERT_TRUE(reader->refresh().ok());
    EXPECT_EQ(committed_in(*reader), at);
  }
  EXPECT_EQ(reader->groups().describe("g")->members.size(), 1U);
}

TEST_F(DirectoryGroupsTest, ARecordThatCannotBeWrittenIsReported) {
  const JoinGroupAnswer joined = join();
  fail_writes(kOffsets.topic, Errc::kNoSpace);
  EXPECT_EQ(sync(joined), GroupError::kCoordinatorNotAvailable);
  EXPECT_EQ(groups().last_write_error("g").error().code(), Errc::kNoSpace);
  files_.set_fault({});
  EXPECT_EQ(sync(join(joined.member_id)), GroupError::kNone);
}

TEST_F(DirectoryGroupsTest, ARecordIsWrittenFromTheReserve) {
  const JoinGroupAnswer joined = join();
  fail_writes(kOffsets.topic, Errc::kNoSpace, 1);
  EXPECT_EQ(sync(joined), GroupError::kNone);
  cut_power();
  EXPECT_EQ(describe().state, GroupState::kStable);
}

TEST_F(DirectoryGroupsTest, AFailedDiskFailsCommitsAtOnceAndKeepsTheOffsets) {
  ASSERT_TRUE(groups().commit(simple_, offset(1)).ok());
  fail_writes(".wal", Errc::kIo);
  EXPECT_EQ(groups().commit(simple_, offset(2)).error().code(), Errc::kIo);
  EXPECT_EQ(groups().commit(simple_, offset(3)).error().code(), Errc::kIo);
  EXPECT_EQ(committed(), 1);
}

TEST_F(DirectoryGroupsTest, TheTimerOwnerIsWokenForAnEarlierDeadline) {
  int wakes = 0;
  directory_->coordinators().executor().set_timer_owner([&wakes] { ++wakes; });
  EXPECT_EQ(directory_->coordinators().tick(), std::chrono::hours(1));
  stable();
  EXPECT_GT(wakes, 0);
  EXPECT_EQ(directory_->coordinators().tick(), kLocalTickInterval);
  directory_->coordinators().executor().set_timer_owner({});
}

// The disk completes writes on a thread of its own, and the callers run each other's tasks.
TEST_F(DirectoryGroupsTest, ThreadsReadTheirOwnCommits) {
  ASSERT_TRUE(groups().commit(simple_, offset(0)).ok());
  files_.hold_submits(true);
  std::atomic<int> running = 4;
  std::vector<std::jthread> threads;
  threads.reserve(4);
  for (int index = 0; index < 4; ++index) {
    threads.emplace_back([&, group = "g" + std::to_string(index)] {
      for (std::int64_t at = 0; at < 25; ++at) {
        EXPECT_TRUE(groups().commit({group, -1, "", {}}, offset(at)).ok());
        EXPECT_EQ(groups().all_committed(group).value(), offset(at));
      }
      --running;
    });
  }
  while (running > 0) {
    files_.run_submitted();
    std::this_thread::yield();
  }
  finish_writes();
}

}  // namespace
}  // namespace weir::log::directory_groups_test
