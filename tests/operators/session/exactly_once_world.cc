#include "tests/operators/session/exactly_once_world.h"

#include <weir/operators/dead_letters.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <utility>

namespace weir::testing {

namespace {

constexpr std::uint64_t kNever = UINT64_MAX / 4;
constexpr int kRoundsMax = 4'000;

Outcome answer(const SessionRecord& record, SessionContext& session) {
  const std::string message(record.record.value.view());
  const Result<std::optional<std::int64_t>> before = session.get_as<std::int64_t>("count");
  if (!before.ok()) {
    return Outcome::retry(before.error());
  }
  const std::int64_t count = before->value_or(0) + 1;
  const std::string text = fmt::format("{}:{}", message, count);
  if (!session.put_as("count", count).ok() ||
      !session.emit(0, {.key = record.session, .value = ByteView(text), .headers = {}}).ok()) {
    return Outcome::stop(Error(Errc::kInternal, "no effects"));
  }
  const char fate = message.back();
  if (fate == 'x') {
    return Outcome::dead(Error(Errc::kInvalidRecord, "hopeless"));
  }
  const std::uint32_t failures = fate == 'r' ? 1U : fate == 's' ? 6U : 0U;
  return record.attempt <= failures ? Outcome::retry(Error(Errc::kTimedOut, "transient"))
                                    : Outcome::ok();
}

}  // namespace

ExactlyOnceWorld::ExactlyOnceWorld(std::uint64_t seed)
    : files(MemoryFileSystem::Options{.seed = seed}) {
  options.group = "bots";
  options.topics = {"chat"};
  options.outputs = {"answers"};
  options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
  options.lanes.has_threads = false;
  options.lanes.commit_interval = std::chrono::milliseconds(20);
  options.lanes.retry.backoff_base = std::chrono::milliseconds(10);
  options.lanes.seed = seed;
}

ExactlyOnceWorld::~ExactlyOnceWorld() {
  processor.reset();
  stepped.reset();
  log.reset();
}

bool ExactlyOnceWorld::start() {
  log::EmbeddedLogOptions opening;
  opening.files = &files;
  opening.clock = &clock;
  opening.background = has_background;
  opening.executor = &executor;
  opening.seed = 7;
  opening.offsets_partitions = 1;
  opening.transaction_partitions = 1;
  opening.disk_reserve_bytes = 0;
  auto opened = log::EmbeddedLog::open("data", opening);
  EXPECT_TRUE(opened.ok() || files.power_is_off()) << opened.error().to_string();
  if (!opened.ok()) {
    return false;
  }
  log = std::move(opened).value();
  for (const char* topic : {"chat", "answers"}) {
    const auto made = log->admin().create_topic({topic, kPartitions, {}});
    EXPECT_TRUE(made.ok() || made.error().code() == Errc::kTopicExists || files.power_is_off());
  }
  stepped = std::make_unique<SteppedLog>(*log);
  if (!files.power_is_off()) {
    sent_ = read("chat");
  }
  return !files.power_is_off();
}

Status ExactlyOnceWorld::open_processor() {
  WEIR_TRY_ASSIGN(processor, SessionProcessor::open(*stepped, clock, options, answer));
  return {};
}

int ExactlyOnceWorld::partition_of(const std::string& session) {
  return session.back() % kPartitions;
}

void ExactlyOnceWorld::send(const std::vector<Message>& messages) {
  const std::unique_ptr<RecordSink> sink = std::move(log->make_sink({})).value();
  const SinkTopicInfo topic = sink->open_topic("chat").value();
  bool is_sent = true;
  for (const Message& message : messages) {
    std::vector<std::string>& sent = sent_[message.session];
    sent.push_back(fmt::format("{}{}", sent.size() + 1, message.fate));
    const RecordRef record{
        .key = ByteView(message.session), .value = ByteView(sent.back()), .headers = {}};
    const PartitionId partition(partition_of(message.session));
    is_sent = is_sent && sink->send(topic.handle, partition, {&record, 1}).ok();
  }
  is_sent = is_sent && sink->flush().ok();
  ASSERT_TRUE(is_sent || files.power_is_off());
}

Status ExactlyOnceWorld::run(int rounds) {
  for (int i = 0; i < rounds && !files.power_is_off(); ++i) {
    WEIR_TRY(processor->run_once(Duration::zero()));
    // A former member is missed only when its session is over.
    clock.advance(processor->positions().empty() ? std::chrono::milliseconds(1'000)
                                                 : std::chrono::milliseconds(5));
  }
  return {};
}

void ExactlyOnceWorld::run_to_end() {
  for (int i = 0; i < kRoundsMax; ++i) {
    const Status ran = run(1);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
    bool is_done = !has_unfinished_redrive(*log, options.group, "chat").value();
    for (int partition = 0; partition < kPartitions; ++partition) {
      const TopicPartition chat{"chat", PartitionId(partition)};
      is_done = is_done &&
                committed(partition) == log->admin().offsets(chat).value().high_watermark.value();
    }
    if (is_done) {
      return;
    }
  }
  FAIL() << "not everything is committed";
}

void ExactlyOnceWorld::crash(Crash how) {
  files.cut_power_at(0);
  processor.reset();
  stepped.reset();
  log.reset();
  how == Crash::kKill ? files.process_crash() : files.power_cut();
  files.cut_power_at(kNever);
}

void ExactlyOnceWorld::close() {
  const Status closed =
      processor->close(SessionEngine::Close::kDrainRunning, std::chrono::seconds(30));
  EXPECT_TRUE(closed.ok()) << closed.error().to_string();
  processor.reset();
}

ExactlyOnceWorld::Lines ExactlyOnceWorld::read(const std::string& topic) {
  Lines lines;
  const std::unique_ptr<RecordSource> source =
      std::move(log->make_source({.read_committed = true})).value();
  for (int i = 0; i < kPartitions; ++i) {
    const TopicPartition partition{topic, PartitionId(i)};
    const Offset end = log->admin().offsets(partition).value().last_stable;
    EXPECT_TRUE(source->assign({partition}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    while (source->position(0) < end) {
      const auto blocks = source->poll(Duration::zero());
      EXPECT_TRUE(blocks.ok());
      for (const RecordBlock& block : *blocks) {
        EXPECT_TRUE(block.status.ok());
        for (const RecordView& record : block.records) {
          lines[std::string(record.key.view_or_empty())].push_back(
              record.value.to_owned().value_or("(null)"));
        }
      }
    }
  }
  return lines;
}

void ExactlyOnceWorld::expect_serial() {
  // The state answers, too: one more message of each session, behind a restart.
  const Lines before = sent_;
  for (const auto& [session, messages] : before) {
    send(session);
  }
  run_to_end();
  Lines answers;
  Lines letters;
  for (const auto& [session, messages] : sent_) {
    int count = 0;
    for (const std::string& message : messages) {
      if (message.back() == 'x') {
        letters[session].push_back(message);
      } else {
        answers[session].push_back(fmt::format("{}:{}", message, ++count));
      }
    }
  }
  EXPECT_EQ(read("answers"), answers);
  EXPECT_EQ(read("chat.dlq"), letters);
}

std::int64_t ExactlyOnceWorld::committed(int partition) {
  const auto offsets = log->admin().group_offsets(options.group);
  EXPECT_TRUE(offsets.ok());
  for (const auto& [at, offset] : *offsets) {
    if (at == TopicPartition{"chat", PartitionId(partition)}) {
      return offset.offset.value();
    }
  }
  return 0;
}

}  // namespace weir::testing
