#include "runtime/lane/running_records.h"
#include "tests/runtime/lane/session_engine_fixture.h"
#include "tests/support/captured_log.h"
#include "tests/support/forwarding_source.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::session_suspects_test {
namespace {

using internal::RunningRecords;
using testing::without_threads;
using World = testing::EngineWorld;

const std::string kPath = "/state/running";

void keep_running_records(World& world, testing::MemoryFileSystem& files) {
  world.change_parts = [&files](SessionEngine::Parts& parts) {
    parts.files = &files;
    parts.running_records = kPath;
  };
  world.restart();
}

// From the file of a process that died to the payload to the handler.
TEST(SessionEngine, CommitsASuspectsCountBeforeItRuns) {
  testing::MemoryFileSystem files;
  World world(without_threads());
  auto former = std::move(RunningRecords::open(files, kPath, world.clock)).value();
  former->running().begin(RunningRecords::partition_id(world.all[1]), Offset(3), 0, {});
  files.process_crash();
  keep_running_records(world, files);
  int suspects = 0;
  world.handlers.outcome = [&](const Attempt& attempt) {
    if (attempt.number == 2) {
      ++suspects;
      EXPECT_EQ(attempt.record->offset, Offset(3));
      const auto committed = *world.group.committed({&world.all[1], 1});
      EXPECT_EQ(decode_commit_metadata(committed[0]->metadata)->crashes,
                (std::map<Offset, std::uint8_t>{{Offset(3), 1}}));
    }
    return Outcome::ok();
  };
  world.produce(4, 10);
  world.run_all();

  EXPECT_EQ(suspects, 1);
  world.expect_everything_in_order();
}

// A commit names sixteen of them.
TEST(SessionEngine, KnowsSuspectsThatNoCommitHasNamed) {
  testing::MemoryFileSystem files;
  World world(without_threads());
  auto former = std::move(RunningRecords::open(files, kPath, world.clock)).value();
  for (int i = 0; i < 20; ++i) {
    former->running().begin(RunningRecords::partition_id(world.all[0]), Offset(i), 0, {});
  }
  files.process_crash();
  keep_running_records(world, files);
  std::map<Offset, std::uint32_t> attempts;  // of the first partition
  world.handlers.outcome = [&](const Attempt& attempt) {
    if (attempt.partition == 0) {
      attempts[attempt.record->offset] = attempt.number;
    }
    Outcome later = Outcome::retry(Error(Errc::kTimedOut, "later"), std::chrono::hours(1));
    later.is_counted = false;
    return later;
  };
  world.produce(40, 1);
  for (int process = 0; process < 3; ++process) {
    attempts.clear();
    world.run_until([&] { return attempts.size() == 20; });
    for (const auto& [offset, number] : attempts) {
      EXPECT_EQ(number, 2U) << "offset " << offset.value() << ", process " << process;
    }
    world.restart();
  }
}

// The process ended while it ran the record at that offset, in a topic that is gone.
TEST(SessionEngine, NobodyIsSuspectedForARecordOfAFormerTopic) {
  testing::MemoryFileSystem files;
  World world(without_threads());
  Admin& admin = world.backend.admin();
  world.change_parts = [&](SessionEngine::Parts& parts) {
    parts.files = &files;
    parts.running_records = kPath;
    parts.topic_id = [&](const std::string& topic) -> Result<Uuid> {
      WEIR_TRY_ASSIGN(const TopicDescription found, admin.describe_topic(topic));
      return found.id;
    };
  };
  std::string during;
  std::uint32_t number = 0;
  world.handlers.outcome = [&](const Attempt& attempt) {
    during = *read_file(files, kPath);
    number = attempt.number;
    return Outcome::ok();
  };
  const auto run_one = [&] {
    world.restart();
    world.produce(1, 1);
    world.run_until([&] { return world.engine->signals().terminal == 1; });
    world.engine.reset();
    ASSERT_TRUE(replace_file(files, kPath, ByteView(during)).ok());
  };
  run_one();
  ASSERT_TRUE(admin.delete_topic("chat").ok());
  ASSERT_TRUE(admin.create_topic({"chat", 2, {}}).ok());
  run_one();
  EXPECT_EQ(number, 1U);
  world.restart();  // of the same topic, it is
  world.run_until([&] { return world.engine->signals().terminal == 1; });
  EXPECT_EQ(number, 2U);
}

// A source that never waits and says how long it should have.
class NotedSource final : public test::ForwardingSource {
 public:
  using ForwardingSource::ForwardingSource;
  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    waited = timeout;
    return ForwardingSource::poll(Duration::zero());
  }

  Duration waited{};
};

// A poll without records lasted until the next commit, and all other handlers stood still with it.
TEST(SessionEngine, ASuspectThatHangsHoldsTheOthersForASecond) {
  constexpr Duration kMinute = std::chrono::minutes(1);
  testing::MemoryFileSystem files;
  SessionOptions options;
  options.workers = 2;
  options.commit_interval = kMinute;
  std::optional<NotedSource> source;
  std::promise<void> end;
  std::atomic<bool> hangs{false};
  World world(options);
  auto former = std::move(RunningRecords::open(files, kPath, world.clock)).value();
  former->running().begin(RunningRecords::partition_id(world.all[0]), Offset(0), 1, {});
  files.process_crash();
  world.change_parts = [&](SessionEngine::Parts& parts) {
    source.emplace(*parts.source);
    parts.source = &*source;
    parts.clock = &world.clock;
    parts.files = &files;
    parts.running_records = kPath;
  };
  world.handlers.outcome = [&](const Attempt& attempt) {
    if (attempt.number == 3) {
      hangs = true;
      end.get_future().wait();
    }
    return Outcome::ok();
  };
  world.restart();
  world.produce(2, 1);
  world.clock.advance(kMinute);  // for the commit that names the suspect
  const auto run_until = [&](auto is_done) {
    while (!is_done()) {
      ASSERT_TRUE(world.engine->run_once(kMinute).ok());
    }
  };
  run_until([&] { return hangs.load(); });
  world.produce(2, 1);
  source->waited = {};
  run_until([&] { return source->waited > Duration::zero(); });
  EXPECT_EQ(source->waited, std::chrono::seconds(1));

  world.clock.advance(std::chrono::seconds(1));
  run_until([&] { return world.engine->signals().terminal == 2; });  // those of the other session
  end.set_value();
  run_until([&] { return world.engine->signals().terminal == 4; });
  world.expect_everything_in_order();
}

// What it runs is in the file while it runs, and only then.
TEST(SessionEngine, WritesDownWhatRuns) {
  testing::MemoryFileSystem files;
  World world(without_threads());
  keep_running_records(world, files);
  std::string during;
  world.handlers.outcome = [&](const Attempt&) {
    during = *read_file(files, kPath);
    return Outcome::ok();
  };
  world.produce(1, 1);
  world.run_all();
  const std::string after = *read_file(files, kPath);

  EXPECT_EQ(during.size(), after.size());
  EXPECT_EQ(during[64 + 16], 1);  // offset 0, plus 1
  EXPECT_EQ(after[64 + 16], 0);
}

TEST(SessionEngine, GoesWithoutAFileThatCannotBeWritten) {
  testing::MemoryFileSystem files;
  files.set_fault([](testing::MemoryFileSystem::Operation operation, const std::string&) {
    return operation == testing::MemoryFileSystem::Operation::kWrite
               ? Status(Error(Errc::kNoSpace, "the disk is full"))
               : Status();
  });
  World world(without_threads());
  const testing::CapturedLog log;
  keep_running_records(world, files);
  EXPECT_THAT(log.text(), ::testing::HasSubstr("the disk is full"));
  world.produce(4, 10);
  world.run_all();
  world.expect_everything_in_order();
}

}  // namespace
}  // namespace weir::session_suspects_test
