#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/async_session.h>
#include <weir/operators/dead_letters.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/session_hash.h>
#include <weir/runtime/testing/memory_backend.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <numeric>
#include <set>

namespace weir::session_growth_test {
namespace {

using internal::KeyHash;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;
using Numbers = std::vector<std::int64_t>;

constexpr int kSessions = 16;
constexpr int kRoundsMax = 3'000;

std::int64_t fold(std::int64_t hash, std::int64_t number) {
  return (hash * 31 + number + 1) % 1'000'000'007;
}

std::string name_of(std::uint64_t session) {
  return "k" + std::to_string(session);
}

Numbers up_to(std::int64_t end) {
  Numbers numbers(static_cast<std::size_t>(end));
  std::iota(numbers.begin(), numbers.end(), 0);
  return numbers;
}

struct Mode {
  const char* name = "";
  bool is_exactly_once = false;
  SessionTransaction transaction = SessionTransaction::kPrefix;
  bool has_state = true;
};

// The records of a session are numbered from 0. Its state is their count and a hash of their order.
class GrowingSessions : public ::testing::TestWithParam<Mode> {
 public:
  void SetUp() override {
    options.processing_guarantee = GetParam().is_exactly_once ? ProcessingGuarantee::kExactlyOnceV2
                                                              : ProcessingGuarantee::kAtLeastOnce;
    options.transaction = GetParam().transaction;
    options.has_state = GetParam().has_state;
    options.lanes.retry.attempts_max = 0;
    options.lanes.retry.elapsed_max = Duration::zero();
    options.lanes.retry.backoff_max = std::chrono::milliseconds(40);
    ASSERT_TRUE(world.start());
    log = world.log.get();
  }
  void TearDown() override { processors.clear(); }

  void use_memory() {
    log = &memory;
    ASSERT_TRUE(admin().create_topic({"chat", 2, {}}).ok());
    ASSERT_TRUE(admin().create_topic({"answers", 2, {}}).ok());
  }
  Admin& admin() const { return log->admin(); }

  SessionTask handle(int instance, const SessionRecord& record, AsyncSessionContext& session) {
    const std::string name(record.session.view());
    const std::int64_t number = std::stoll(std::string(record.record.value.view()));
    if (failing.contains({name, number})) {
      const Error down(Errc::kIo, "down");
      co_return fails_for_good ? Outcome::dead(down) : Outcome::retry(down);
    }
    // Time stands still in a rebalance, so a previous owner's handler may not have ended.
    const std::pair turn(name, record.fence);
    EXPECT_TRUE(running.insert(turn).second || may_overlap) << name << " runs twice at once";
    EXPECT_TRUE(record.fence >= fences[name] || may_overlap) << name;
    fences[name] = record.fence;
    instances[name] = instance;
    const auto read = [&](ByteView field) {
      return options.has_state ? session.get_as<std::int64_t>(field).value().value_or(0) : 0;
    };
    const std::int64_t count = read("count");
    const std::int64_t hash = read("hash");
    const std::uint64_t dice = session_hash(fmt::format("{} {} {}", name, number, record.attempt));
    co_await session.wait_for(std::chrono::milliseconds(dice % 12));
    running.erase(turn);
    if (dice % 7 == 0) {
      co_return Outcome::retry({Errc::kTimedOut, "try again"});
    }
    if (options.has_state) {
      EXPECT_TRUE(session.put_as("count", count + 1).ok());
      EXPECT_TRUE(session.put_as("hash", fold(hash, number)).ok());
    }
    if (record.fence == fences[name] || may_overlap) {
      handled[name].push_back(number);
    }
    co_return to_outcome(session.emit_as(0, name, std::to_string(number)));
  }

  Status try_open(int instance) {
    WEIR_TRY_ASSIGN(auto opened,
                    open_async_sessions(*log, world.clock, options,
                                        std::bind_front(&GrowingSessions::handle, this, instance)));
    processors[instance] = std::move(opened);
    return {};
  }
  void open(int instance = 0) {
    const Status opened = try_open(instance);
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
  }
  void close(int instance = 0) {
    run_to_end();
    ASSERT_TRUE(
        processors.at(instance)->close(SessionEngine::Close::kDrainRunning, Duration::max()).ok());
    processors.erase(instance);
  }
  void crash(int instance = 0) { processors.erase(instance); }
  Status try_run(int rounds) {
    for (int i = 0; i < rounds; ++i) {
      for (const auto& [instance, processor] : processors) {
        WEIR_TRY(processor->run_once(Duration::zero()));
      }
      world.clock.advance(std::chrono::milliseconds(5));
    }
    return {};
  }
  void run(int rounds) {
    const Status ran = try_run(rounds);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  std::int64_t lag(std::int32_t partition) const {
    const TopicPartition chat{"chat", PartitionId(partition)};
    const auto offsets = admin().group_offsets(options.group).value();
    const auto found = std::ranges::find(offsets, chat, &PartitionOffset::first);
    return admin().offsets(chat).value().high_watermark.value() -
           (found == offsets.end() ? 0 : found->second.offset.value());
  }
  void run_to_end() {
    for (int i = 0; i < kRoundsMax && !HasFatalFailure(); i += 4) {
      run(4);
      if (!has_unfinished_redrive(*log, options.group, "chat").value() &&
          std::ranges::all_of(up_to(partitions), [&](std::int64_t partition) {
            return lag(static_cast<std::int32_t>(partition)) == 0;
          })) {
        return;
      }
    }
    FAIL() << "not everything is committed";
  }

  PartitionId home(const std::string& session, std::int32_t count) const {
    return internal::place_key(hash_of_keys, session, count);
  }
  void send(const std::string& session, std::int32_t count) {
    testing::send_to(*log, {"chat", home(session, count)}, session,
                     std::to_string(sent[session]++));
  }
  void send_all(std::int32_t count = 0) {
    for (std::uint64_t session = 0; session < kSessions; ++session) {
      send(name_of(session), count > 0 ? count : partitions);
    }
  }
  void send_some(Rng& rng) {
    for (std::uint64_t i = rng.below(8); i > 0; --i) {
      send(name_of(rng.below(kSessions)), partitions);
    }
  }
  void grow_plainly(std::int32_t count) {
    ASSERT_TRUE(admin().grow_topic("chat", count).ok());
    partitions = count;
  }
  void grow(std::int32_t count) {
    const std::string hash(internal::name_of(hash_of_keys));
    ASSERT_TRUE(admin().alter_topic("chat", {{"weir.key.hash", hash}}, {}).ok());
    grow_plainly(count);
  }
  // The first session of partition `parent` of two that moves with this count.
  std::string moving(std::int32_t parent, std::int32_t count) const {
    for (std::uint64_t session = 0;; ++session) {
      const std::string name = name_of(session);
      if (home(name, 2).value() == parent && home(name, count).value() != parent) {
        return name;
      }
    }
  }

  std::int64_t stored(const std::string& session, ByteView field) {
    const auto value =
        processors.at(instances.at(session))->query_value_as<std::int64_t>(session, field);
    return value.ok() ? value->value_or(0) : -1;
  }
  // Records may be handled again after a crash, but none is skipped and none is applied twice.
  void expect_serial() {
    send_all();
    run_to_end();
    const testing::ExactlyOnceWorld::Lines answers =
        log == &memory ? testing::ExactlyOnceWorld::Lines() : world.read("answers");
    for (const auto& [session, count] : sent) {
      std::int64_t next = 0;
      for (const std::int64_t number : handled[session]) {
        ASSERT_LE(number, next) << session;
        next = number + 1;
      }
      EXPECT_EQ(next, count) << session;
      const Numbers all = up_to(count);
      if (options.has_state) {
        EXPECT_EQ(stored(session, "count"), count) << session;
        EXPECT_EQ(stored(session, "hash"), std::accumulate(all.begin(), all.end(), 0L, fold));
      }
      if (GetParam().is_exactly_once && !answers.empty()) {
        Numbers written;
        for (const std::string& answer : answers.at(session)) {
          written.push_back(std::stoll(answer));
        }
        EXPECT_EQ(written, all) << session;
      }
    }
  }
  SessionStatus status() { return processors.at(0)->status({.wait = Duration::zero()}); }
  double stale_records() {
    for (const MetricSample& sample : processors.at(0)->metrics().read()) {
      if (sample.name == "weir_stale_records_total") {
        return sample.value;
      }
    }
    return -1;
  }
  void rewind(const std::string& metadata) {
    std::vector<PartitionOffset> starts = admin().group_offsets("bots").value();
    for (PartitionOffset& start : starts) {
      start.second = {Offset(0), kNoLeaderEpoch, metadata};
    }
    ASSERT_TRUE(log->make_group("bots").value()->commit(starts).ok());
    fences.clear();
  }
  void redrive(RedriveTarget target = RedriveTarget::kGroup) const {
    const auto result = redrive_dead_letters(
        *log,
        {.topic = "chat.dlq", .filter = {}, .redrives_max = 3, .executes = true, .target = target},
        [](const auto&, std::string_view) {});
    ASSERT_TRUE(result.ok()) << result.error().to_string();
  }
  // The partition of each record of the session.
  Numbers partitions_with(const std::string& session) const {
    Numbers found;
    for (std::int32_t p = 0; p < partitions; ++p) {
      for (const auto& record : memory.records({"chat", PartitionId(p)})) {
        if (record.key == session) {
          found.push_back(p);
        }
      }
    }
    return found;
  }

  testing::LogCapture lines;
  testing::ExactlyOnceWorld world;
  testing::MemoryBackend memory{world.clock};
  Backend* log = nullptr;
  SessionProcessorOptions& options = world.options;
  std::map<int, std::unique_ptr<SessionProcessor>> processors;
  std::int32_t partitions = 2;
  KeyHash hash_of_keys = KeyHash::kMurmur2;
  std::set<std::pair<std::string, std::int64_t>> failing;
  bool fails_for_good = false;
  bool may_overlap = false;  // a session has records in two partitions with their own owners
  std::map<std::string, std::int64_t> sent;
  std::map<std::string, Numbers> handled;
  std::set<std::pair<std::string, FencingToken>> running;
  std::map<std::string, FencingToken> fences;
  std::map<std::string, int> instances;  // that ran each session last
};

constexpr Mode kAtLeastOnce{"AtLeastOnce"};
constexpr Mode kPrefix{"Prefix", true};
constexpr Mode kBulk{"Bulk", true, SessionTransaction::kBulk};
constexpr Mode kStateless{"Stateless", false, SessionTransaction::kPrefix, false};
std::string mode_name(const ::testing::TestParamInfo<Mode>& info) {
  return info.param.name;
}
INSTANTIATE_TEST_SUITE_P(, GrowingSessions,
                         ::testing::Values(kAtLeastOnce, kPrefix, kBulk, kStateless), mode_name);

class GrowingState : public GrowingSessions {};
INSTANTIATE_TEST_SUITE_P(, GrowingState, ::testing::Values(kAtLeastOnce, kPrefix), mode_name);

class GrowingGroup : public GrowingSessions {};
INSTANTIATE_TEST_SUITE_P(, GrowingGroup, ::testing::Values(kAtLeastOnce, kStateless), mode_name);

class GrowingWithoutState : public GrowingSessions {};
INSTANTIATE_TEST_SUITE_P(, GrowingWithoutState, ::testing::Values(kStateless), mode_name);

TEST_P(GrowingSessions, TwoInstancesKeepTheirFamiliesThroughTwoGrowths) {
  Rng rng(testing::seed_of_run());
  open(0);
  open(1);
  run(20);
  send_all();
  run_to_end();
  const std::map<std::string, int> before = instances;
  const auto restored = [&] {
    return processors.at(0)->counts().restored + processors.at(1)->counts().restored;
  };
  const std::uint64_t restored_before = restored();
  for (int round = 0; round < 24; ++round) {
    send_some(rng);
    if (round == 6 || round == 10) {
      grow(round == 6 ? 4 : 12);
    }
    run(1);
  }
  expect_serial();
  EXPECT_TRUE(!options.has_state || instances == before);
  EXPECT_EQ(restored(), restored_before);
  EXPECT_EQ(processors.at(0)->positions().size(), 6U);
  EXPECT_EQ(stale_records(), 0);
  for (const auto& [session, count] : sent) {
    EXPECT_EQ(handled[session], up_to(count));
  }
}

TEST_P(GrowingSessions, SurviveCrashesAndChangesOfTheGroup) {
  Rng rng(testing::seed_of_run());
  hash_of_keys = rng.below(2) == 0 ? KeyHash::kMurmur2 : KeyHash::kCrc32;
  const bool is_ordered = rng.below(2) == 0;
  open(0);
  const int rounds = testing::rounds<int>(30, 400);
  for (int round = 0; round < rounds; ++round) {
    send_some(rng);
    if (round == rounds / 4 || round == rounds / 2) {
      is_ordered ? grow(2 * partitions) : grow_plainly(2 * partitions);
    }
    if (const int instance = static_cast<int>(rng.below(8)); instance < 3) {
      processors.contains(instance) ? crash(instance) : open(instance);
    }
    run(static_cast<int>(rng.below(4)));
  }
  if (processors.empty()) {
    open(0);
  }
  run(40);
  expect_serial();
}

TEST_P(GrowingGroup, FamiliesStayBalancedWhenInstancesComeAndGo) {
  grow_plainly(4);
  open(0);
  send_all();
  run_to_end();
  grow(12);
  send_all();
  const auto expect_shares = [&](std::size_t share) {
    run(250);
    send_all();
    run_to_end();
    for (const auto& [instance, processor] : processors) {
      EXPECT_EQ(processor->positions().size(), share) << instance;
    }
  };
  expect_shares(12);
  open(1);
  expect_shares(6);
  open(2);
  open(3);
  expect_shares(3);
  close(0);
  close(2);
  expect_shares(6);
  const auto stand_in = admin().describe_topic("bots-chat-session-families");
  EXPECT_EQ(stand_in.ok() ? stand_in->partitions : 0, options.has_state ? 4 : 0);
  expect_serial();
}

TEST_P(GrowingSessions, ContinueFromABacklogAfterACrashInEachPhase) {
  use_memory();
  open();
  send_all();
  run(3);
  grow_plainly(6);
  const auto stage = [&](const std::string& phase) {
    ASSERT_TRUE(admin().alter_topic("chat", {{"weir.growth", "2>6:" + phase}}, {}).ok());
    run(2);
    crash();
    open();
    run(2);
  };
  stage("announced");
  send_all(2);
  stage("sealed");
  const auto end = [&](std::int32_t partition) {
    return admin().offsets({"chat", PartitionId(partition)}).value().log_end.value();
  };
  const std::string cuts = fmt::format("{}/{}", end(0), end(1));
  send_all();
  stage(cuts);
  expect_serial();
}

TEST_P(GrowingGroup, ANewGroupReplaysTheHistoryInOrder) {
  for (const std::int32_t count : {4, 8}) {
    send_all();
    send_all();
    grow(count);
  }
  send_all();
  open(0);
  expect_serial();
  EXPECT_EQ(stale_records(), 0);
}

TEST_P(GrowingGroup, AChildIsReadFromItsStartWhateverTheOffsetReset) {
  options.auto_offset_reset = "latest";
  open();
  run(4);
  send_all();
  close();
  grow(6);
  send_all();
  open();
  expect_serial();
}

TEST_P(GrowingSessions, OnlyItsFamilysChildrenWaitForAStuckSession) {
  const std::string stuck = moving(0, 6);
  failing = {{stuck, 0}};
  open();
  send_all();
  grow(6);
  send_all();
  run(60);
  world.clock.advance(std::chrono::seconds(5));
  run(20);
  for (const auto& [session, count] : sent) {
    const std::int32_t partition = home(session, 6).value();
    const bool waits = partition == 2 || partition == 4;
    EXPECT_EQ(handled[session], up_to(session == stuck ? 0 : waits ? 1 : 2)) << session;
  }
  const std::vector<WaitingPartition> waiting = status().report.waiting;
  ASSERT_EQ(waiting.size(), 2U);
  EXPECT_THAT(waiting[0].cause, HasSubstr("chat-2 waits until chat-0 is finished up to offset"));
  EXPECT_THAT(lines.lines(),
              Contains(Pair(LogLevel::kWarn, HasSubstr("chat-4 waits until chat-0"))));
  failing.clear();
  expect_serial();
  EXPECT_THAT(status().report.waiting, IsEmpty());
}

TEST_P(GrowingGroup, AChildDoesNotWaitForTheCommitInterval) {
  options.lanes.commit_interval = std::chrono::hours(1);
  open();
  run(4);
  send_all();
  grow(6);
  send_all();
  run(100);
  for (const auto& [session, count] : sent) {
    EXPECT_EQ(handled[session], up_to(2)) << session;
  }
}

TEST_P(GrowingSessions, AStaleRecordReachesTheOneStateOfItsSession) {
  open();
  send_all();
  run_to_end();
  grow_plainly(6);
  send_all();
  run_to_end();
  EXPECT_THAT(lines.lines(), Contains(Pair(LogLevel::kWarn, HasSubstr("without cuts"))));
  run(110);  // without state, until the children's commits have been read
  may_overlap = !options.has_state;
  int stale = 0;
  for (int round = 0; round < 4; ++round) {
    send_all(2);
    send_all();
    run(round);
  }
  for (const auto& [session, count] : sent) {
    stale += home(session, 6) == home(session, 2) ? 0 : 4;
  }
  run_to_end();
  EXPECT_EQ(stale_records(), stale);
  EXPECT_THAT(lines.lines(), Contains(Pair(LogLevel::kWarn, HasSubstr("earlier partition count"))));
  for (int round = 0; round < 6; ++round) {
    send_all(round % 2 == 0 ? 2 : 6);
    run(round + 2);
    crash();
    open();
  }
  run_to_end();
  for (const auto& [session, count] : sent) {
    EXPECT_EQ(std::set(handled[session].begin(), handled[session].end()).size(), 16U) << session;
    EXPECT_TRUE(!options.has_state || stored(session, "count") == count) << session;
  }
}

TEST_P(GrowingSessions, ARecordAboveItsCutIsCountedAndReachesItsState) {
  open();
  send_all();
  grow(6);
  send_all();
  run_to_end();
  run(110);
  may_overlap = !options.has_state;
  send(moving(0, 6), 2);
  run_to_end();
  EXPECT_EQ(stale_records(), 1);
  EXPECT_THAT(lines.lines(), Contains(Pair(LogLevel::kWarn, HasSubstr("earlier partition count"))));
  EXPECT_THAT(lines.lines(),
              ::testing::Not(Contains(Pair(LogLevel::kWarn, HasSubstr("without cuts")))));
  expect_serial();
}

TEST_P(GrowingState, ARewindWithSkipsAppliedAppliesNothingTwice) {
  options.skips_applied = true;
  open();
  for (int i = 0; i < 3; ++i) {
    send_all();
  }
  grow(6);
  send_all();
  close();
  rewind("");
  open();
  expect_serial();
  EXPECT_EQ(processors.at(0)->counts().skipped_applied, 4U * kSessions);
}

TEST_P(GrowingState, AQuarantineFromBeforeTheGrowthHoldsAndIsReleased) {
  options.lanes.retry.on_exhausted = OnExhausted::kQuarantine;
  fails_for_good = true;
  const std::string session = moving(1, 6);
  failing = {{session, 1}};
  open();
  for (int i = 0; i < 3; ++i) {
    send_all();
  }
  run_to_end();
  grow(6);
  failing.clear();
  send_all();
  run_to_end();
  EXPECT_EQ(handled[session], Numbers{0});
  EXPECT_EQ(status().report.sessions_quarantined, 1U);
  redrive();
  expect_serial();
  EXPECT_EQ(status().report.sessions_quarantined, 0U);
}

TEST_P(GrowingGroup, ARedriveFollowsTheKeyAfterEveryKindOfGrowth) {
  use_memory();
  fails_for_good = true;
  std::int64_t number = 0;
  // By a multiple, by another number, and in order.
  for (const std::int32_t count : {4, 5, 10}) {
    for (std::uint64_t session = 0; session < kSessions; ++session) {
      failing.emplace(name_of(session), number + 1);
    }
    open();
    send_all();
    send_all();
    close();
    failing.clear();
    count == 10 ? grow(count) : grow_plainly(count);
    open();
    std::map<std::string, std::ptrdiff_t> before;
    for (const auto& [session, ignored] : sent) {
      before[session] = std::ranges::count(partitions_with(session), home(session, count).value());
    }
    redrive(RedriveTarget::kSource);
    run_to_end();
    number += 2;
    for (const auto& [session, ignored] : sent) {
      EXPECT_EQ(std::ranges::count(partitions_with(session), home(session, count).value()),
                before[session] + 1);
      EXPECT_EQ(handled[session], up_to(number)) << session << " with " << count;
      EXPECT_TRUE(!options.has_state || stored(session, "count") == number);
    }
    close();
  }
}

TEST_P(GrowingGroup, ARedriveReachesItsSessionAfterEveryKindOfGrowth) {
  use_memory();
  fails_for_good = true;
  std::int64_t number = 0;
  // By a multiple, by another number, and in order.
  for (const std::int32_t count : {4, 5, 10}) {
    for (std::uint64_t session = 0; session < kSessions; ++session) {
      failing.emplace(name_of(session), number + 1);
    }
    open();
    send_all();
    send_all();
    close();
    failing.clear();
    count == 10 ? grow(count) : grow_plainly(count);
    open();
    redrive();
    run_to_end();
    number += 2;
    for (const auto& [session, ignored] : sent) {
      EXPECT_EQ(handled[session], up_to(number)) << session << " with " << count;
      EXPECT_TRUE(!options.has_state || stored(session, "count") == number);
    }
    close();
  }
}

TEST_P(GrowingGroup, ARedriveBeforeAGrowthPrecedesTheAddedPartitions) {
  const std::string session = moving(0, 4);
  fails_for_good = true;
  failing = {{session, 0}};
  open();
  send_all();
  run_to_end();
  fails_for_good = false;
  redrive();
  run(10);
  grow(4);
  send_all();
  run(200);
  EXPECT_EQ(handled[session], Numbers());
  failing.clear();
  expect_serial();
}

TEST_P(GrowingWithoutState, ARedriveDoesNotTakeCrc32ForMurmur2) {
  use_memory();
  hash_of_keys = KeyHash::kCrc32;
  fails_for_good = true;
  for (std::uint64_t session = 0; session < kSessions; ++session) {
    failing.emplace(name_of(session), 0);
  }
  open();
  send_all();
  close();
  grow_plainly(6);
  redrive(RedriveTarget::kSource);
  for (const auto& [session, count] : sent) {
    EXPECT_THAT(partitions_with(session), ::testing::UnorderedElementsAre(
                                              home(session, 2).value(), home(session, 6).value()));
  }
}

TEST_P(GrowingWithoutState, AddedPartitionsServeMoreInstancesAfterTheirCuts) {
  const std::string stuck = moving(0, 4);
  failing = {{stuck, 0}};
  open(0);
  send_all();
  run(20);
  grow(4);
  send_all();
  for (int instance = 1; instance < 4; ++instance) {
    open(instance);
    run(40);
  }
  EXPECT_THAT(handled[stuck], IsEmpty());
  failing.clear();
  expect_serial();
  for (const auto& [instance, processor] : processors) {
    EXPECT_EQ(processor->positions().size(), 1U) << instance;
  }
}

TEST_P(GrowingWithoutState, GrowthByAnotherNumberOnlyWarns) {
  use_memory();
  may_overlap = true;
  open();
  send_all();
  run_to_end();
  grow_plainly(3);
  expect_serial();
  EXPECT_THAT(lines.lines(), Contains(Pair(LogLevel::kWarn, HasSubstr("from=2 to=3"))));
  close();
  send_all();
  grow_plainly(5);
  open();
  run_to_end();
  expect_serial();
  EXPECT_THAT(lines.lines(), Contains(Pair(LogLevel::kWarn, HasSubstr("from=3 to=5"))));
}

TEST_P(GrowingWithoutState, ANewGroupSkipsTheChildrensRecordsTooWithLatest) {
  options.auto_offset_reset = "latest";
  send_all();
  grow(4);
  send_all();
  sent.clear();
  open();
  run(4);
  expect_serial();
  for (const auto& [session, count] : sent) {
    EXPECT_EQ(handled[session], Numbers{0}) << session;
  }
}

TEST_P(GrowingState, GrowthByAnotherNumberStopsUntilARestart) {
  use_memory();
  open();
  send_all();
  run_to_end();
  grow_plainly(3);
  const Status ran = try_run(4);
  ASSERT_FALSE(ran.ok());
  EXPECT_THAT(ran.error().message(), HasSubstr("then start again"));
  crash();
  send_all();
  open();
  expect_serial();
}

TEST_P(GrowingState, ASplitGivesEachPartitionItsOwnFamilyOnceTheCutsArePassed) {
  open();
  send_all();
  close();
  send_all();
  grow(6);
  options.accepted_changes = "split:chat";
  EXPECT_THAT(try_open(0).error().message(), HasSubstr("without \"split:chat\""));
  options.accepted_changes = "";
  open();
  send_all();
  run_to_end();
  options.accepted_changes = "split:chat";
  EXPECT_THAT(try_open(1).error().message(), HasSubstr("stop every processor"));
  close();
  for (int instance = 0; instance < 3; ++instance) {
    open(instance);
    run(20);
    options.accepted_changes = "";
  }
  expect_serial();
  for (const auto& [instance, processor] : processors) {
    EXPECT_EQ(processor->positions().size(), 2U);
  }
}

}  // namespace
}  // namespace weir::session_growth_test
