#include "tests/support/log_fixture.h"
#include "tests/support/size_of_run.h"

#include <weir/log/sender.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/session_hash.h>

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <mutex>
#include <numeric>
#include <thread>

namespace weir::log::sender_test {
namespace {

using testing::LogFixture;
using testing::MemoryFileSystem;
using Values = std::vector<std::string>;

constexpr std::int32_t kPartitions = 3;

std::unique_ptr<Sender> open(LogFixture& f, SenderOptions options = {}) {
  options.retry_backoff = std::chrono::microseconds(200);
  auto sender = Sender::open(*f.log, options);
  EXPECT_TRUE(sender.ok()) << (sender.ok() ? "" : sender.error().to_string());
  return std::move(*sender);
}

ProducerRecord record(const std::string& session, const std::string& value) {
  return {.topic = "chat",
          .partition = {},
          .key = ByteView(session),
          .value = ByteView(value),
          .headers = {}};
}

// Values of "<session> <number>" by session, as they stand in the log.
std::map<std::string, Values> read_sessions(LogFixture& f) {
  std::map<std::string, Values> sessions;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    for (const std::string& value : f.read("chat", p)) {
      const std::string session = value.substr(0, value.find(' '));
      EXPECT_EQ(partition_for_key(session, kPartitions).value(), p);
      sessions[session].push_back(value);
    }
  }
  return sessions;
}

// Refuses writes to segments of the topic. (Without its checkpoints the log would wait for room.)
class FullDisk {
 public:
  FullDisk(LogFixture& f, std::uint64_t seed, std::uint64_t of_ten) {
    f.files->set_fault(
        [this, seed, of_ten](MemoryFileSystem::Operation operation, const std::string& path) {
          if (operation != MemoryFileSystem::Operation::kWrite ||
              path.find("chat-") == std::string::npos || !path.ends_with(".log")) {
            return Status();
          }
          const std::string number = std::to_string(seed) + "/" + std::to_string(calls_++);
          if (session_hash(number) % 10 >= of_ten) {
            return Status();
          }
          ++refused_;
          return Status(Error(Errc::kNoSpace, "write " + path + ": No space left on device"));
        });
  }
  int refused() const { return refused_; }

 private:
  std::atomic<std::uint64_t> calls_{0};
  std::atomic<int> refused_{0};
};

TEST(Sender, KeepsEachSessionInOrderWhileAppendsAreRefusedAtRandom) {
  for (std::uint64_t seed = 1; seed <= weir::testing::rounds<std::uint64_t>(20, 500); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    constexpr int kThreads = 3;
    constexpr int kSessions = 4;  // of each thread
    constexpr int kRecords = 60;  // of each session
    LogFixture f(seed);
    f.open();
    f.create("chat", kPartitions);
    SenderOptions options;
    options.producer.batch_size = 512;  // many batches
    options.producer.linger_ms = 0;
    const auto sender = open(f, options);
    const FullDisk disk(f, seed, 4);
    std::mutex mutex;
    std::map<std::string, Values> answered;

    std::vector<std::thread> threads;
    threads.reserve(kThreads);
    for (int t = 0; t < kThreads; ++t) {
      threads.emplace_back([&, t] {
        for (int i = 0; i < kRecords * kSessions; ++i) {
          const std::string session = std::to_string(t * kSessions + i % kSessions);
          const std::string value = session + " " + std::to_string(i / kSessions);
          const Status sent = sender->send(
              record(session, value), [&, session, value](const Result<RecordMetadata>& answer) {
                EXPECT_TRUE(answer.ok());
                const std::lock_guard<std::mutex> lock(mutex);
                answered[session].push_back(value);
              });
          EXPECT_TRUE(sent.ok());
        }
      });
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    const Status closed = sender->close();
    f.files->set_fault(nullptr);

    ASSERT_TRUE(closed.ok()) << closed.error().to_string();
    EXPECT_GT(disk.refused(), 0);
    std::map<std::string, Values> expected;
    for (int s = 0; s < kThreads * kSessions; ++s) {
      for (int i = 0; i < kRecords; ++i) {
        expected[std::to_string(s)].push_back(std::to_string(s) + " " + std::to_string(i));
      }
    }
    EXPECT_EQ(read_sessions(f), expected);
    EXPECT_EQ(answered, expected);
  }
}

TEST(Sender, TellsOfALostRecordBehindItsDeadlineOnceAndByFlush) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  SenderOptions options;
  options.producer.linger_ms = 0;
  options.producer.delivery_timeout_ms = 5;
  const auto sender = open(f, options);
  auto disk = std::make_unique<FullDisk>(f, 1, 10);
  auto lost = sender->send_future(record("s", "s 0"));

  const Result<RecordMetadata> answer = lost->get();

  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error().code(), Errc::kNoSpace);
  f.files->set_fault(nullptr);
  EXPECT_EQ(sender->flush().error().code(), Errc::kNoSpace);
  ASSERT_TRUE(sender->send(record("s", "s 1")).ok());
  EXPECT_TRUE(sender->flush().ok());
  EXPECT_EQ(read_sessions(f), (std::map<std::string, Values>{{"s", {"s 1"}}}));
}

TEST(Sender, FlushAndCloseEndTheLinger) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  SenderOptions options;
  options.producer.linger_ms = 3'600'000;
  const auto sender = open(f, options);
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(sender->send(record("s", "s " + std::to_string(i))).ok());
  }

  ASSERT_TRUE(sender->flush().ok());
  EXPECT_EQ(read_sessions(f).at("s").size(), 5U);

  ASSERT_TRUE(sender->send(record("s", "s 5")).ok());
  ASSERT_TRUE(sender->close().ok());
  EXPECT_EQ(read_sessions(f).at("s").size(), 6U);
  EXPECT_EQ(sender->send(record("s", "s 6")).error().code(), Errc::kClosed);
}

TEST(Sender, GivesUpAtTheDeadlineOfClose) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  const auto sender = open(f);
  const FullDisk disk(f, 1, 10);
  auto first = sender->send_future(record("s", "s 0"));
  auto second = sender->send_future(record("s", "s 1"));

  EXPECT_FALSE(sender->close(std::chrono::milliseconds(20)).ok());

  EXPECT_FALSE(first->get().ok());
  EXPECT_FALSE(second->get().ok());
  f.files->set_fault(nullptr);
  EXPECT_TRUE(read_sessions(f).empty());
}

TEST(Sender, GivesUpALongQueueAtOnceAndInOrder) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  const auto sender = open(f);
  f.files->hold_submits(true);  // nothing is acknowledged
  constexpr int kRecords = 20'000;
  std::vector<int> lost;
  for (int i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(sender
                    ->send(record("s", "s " + std::to_string(i)),
                           [&lost, i](const Result<RecordMetadata>& answer) {
                             EXPECT_FALSE(answer.ok());
                             lost.push_back(i);
                           })
                    .ok());
  }
  EXPECT_FALSE(sender->close(std::chrono::milliseconds(1)).ok());

  std::vector<int> all(kRecords);
  std::iota(all.begin(), all.end(), 0);
  EXPECT_EQ(lost, all);
  f.files->hold_submits(false);
  f.files->run_submitted();
}

TEST(Sender, BlocksAtItsBoundAndThenRefuses) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  SenderOptions options;
  options.producer.buffer_memory = 1000;
  options.producer.max_block_ms = 5;
  const auto sender = open(f, options);
  f.files->hold_submits(true);  // nothing is acknowledged
  const std::string value = "s " + std::string(900, 'x');
  ASSERT_TRUE(sender->send(record("s", value)).ok());

  const Status refused = sender->send(record("t", value));

  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Errc::kTimedOut);
  EXPECT_NE(refused.error().message().find("buffer.memory"), std::string::npos);
  // Until something is acknowledged somebody completes the held writes.
  std::atomic<bool> done{false};
  std::thread disk([&] {
    while (!done) {
      f.files->run_submitted();
      std::this_thread::yield();
    }
  });
  EXPECT_TRUE(sender->flush().ok());
  EXPECT_TRUE(sender->send(record("t", value)).ok());
  EXPECT_TRUE(sender->close().ok());
  done = true;
  disk.join();
  f.files->hold_submits(false);
}

TEST(Sender, TellsWhatItTakesForASession) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  SenderOptions unordered;
  unordered.producer.partitioner = Partitioner::kRoundRobin;
  EXPECT_EQ(Sender::open(*f.log, unordered).error().code(), Errc::kInvalidConfig);
  SenderOptions careless;
  careless.producer.acks = Acks::kOne;
  EXPECT_EQ(Sender::open(*f.log, careless).error().code(), Errc::kInvalidConfig);
  const auto sender = open(f);
  const std::string session = "s";
  const std::string value = "s 0";
  ProducerRecord keyless = record(session, value);
  keyless.key = {};
  EXPECT_EQ(sender->send(keyless).error().code(), Errc::kInvalidArgument);
  ProducerRecord placed = record(session, value);
  placed.partition = PartitionId(1);
  EXPECT_EQ(sender->send(placed).error().code(), Errc::kInvalidArgument);

  // What is wrong with one record does not hold up its session.
  ProducerRecord lost = record(session, value);
  lost.topic = "nowhere";
  auto unknown = sender->send_future(lost);
  auto known = sender->send_future(record("s", "s 1"));
  EXPECT_EQ(unknown->get().error().code(), Errc::kUnknownTopic);
  const Result<RecordMetadata> where = known->get();
  ASSERT_TRUE(where.ok());
  EXPECT_EQ(where->partition.partition, partition_for_key("s", kPartitions));
}

// The log judges a batch as a whole.
TEST(Sender, ARecordOfABadTimeTakesNoOtherSessionsWithIt) {
  const std::string session = "t";
  const std::string value = "t 0";
  for (const bool is_late : {false, true}) {
    LogFixture f;
    f.open();
    f.create("chat", 1, {{"message.timestamp.before.max.ms", "3600000"}});
    SenderOptions options;
    options.producer.linger_ms = 1000;  // one batch
    const auto sender = open(f, options);
    auto good = sender->send_future(record("s", "s 0"));
    ProducerRecord odd = record(session, value);
    odd.timestamp = f.clock.now() + (is_late ? 1 : -1) * 2 * 3'600'000;
    auto bad = sender->send_future(odd);
    auto last = sender->send_future(record("s", "s 1"));
    EXPECT_FALSE(sender->flush().ok());

    EXPECT_EQ(bad->get().error().code(), Errc::kInvalidTimestamp);
    EXPECT_TRUE(good->get().ok());
    EXPECT_TRUE(last->get().ok());
    EXPECT_EQ(f.read("chat"), (Values{"s 0", "s 1"}));
  }
}

TEST(Sender, ALogThatStampsItsRecordsTakesAnyTime) {
  const std::string session = "t";
  const std::string value = "t 0";
  LogFixture f;
  f.open();
  f.create("chat", 1, {{"message.timestamp.type", "LogAppendTime"}});
  const auto sender = open(f);
  ProducerRecord odd = record(session, value);
  odd.timestamp = f.clock.now() + 2 * 3'600'000;

  EXPECT_TRUE(sender->send_future(odd)->get().ok());
}

TEST(Sender, CallbacksMaySendButNotWait) {
  LogFixture f;
  f.open();
  f.create("chat", kPartitions);
  const auto sender = open(f);
  std::promise<Errc> refused;
  ASSERT_TRUE(sender
                  ->send(record("s", "s 0"),
                         [&](const Result<RecordMetadata>&) {
                           EXPECT_TRUE(sender->send(record("s", "s 1")).ok());
                           refused.set_value(sender->flush().error().code());
                         })
                  .ok());

  EXPECT_EQ(refused.get_future().get(), Errc::kInvalidArgument);

  EXPECT_TRUE(sender->close().ok());
  EXPECT_EQ(read_sessions(f).at("s"), (Values{"s 0", "s 1"}));
}

}  // namespace
}  // namespace weir::log::sender_test
