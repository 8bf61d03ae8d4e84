#include "operators/app/input_scheduler.h"

#include "operators/task/partition_group.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace weir::internal::input_scheduler_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Activity = InputScheduler::Activity;
using State = InputScheduler::State;

constexpr std::int32_t kTasks = 2;

// What a seed chooses for a whole run.
struct Shape {
  explicit Shape(Rng& rng)
      : topics(rng.between(1, 2)),
        is_shared(rng.chance(1, 2)),
        uses_time(rng.chance(4, 5)),
        grows(rng.chance(4, 5)),
        idle_max(rng.chance(1, 4) ? 30 : 0),
        buffered_max(rng.chance(1, 3) ? rng.below(4) : 1000) {}

  std::int64_t topics;
  bool is_shared;
  bool uses_time;
  bool grows;
  milliseconds idle_max;
  std::size_t buffered_max;
};

// Topics, their producers and the time. Timestamps rise with each record that is created, so the
// order of creation is the merge by timestamp. Records are stored as late as ADR 0046 allows.
class ModelLog {
 public:
  struct Partition {
    std::vector<Timestamp> records;
    std::deque<std::pair<MonotonicTime, Timestamp>> unsent;
    MonotonicTime cuts_known_at{};

    Offset end() const { return Offset(std::ssize(records)); }
  };

  ModelLog(Rng& rng, const Shape& shape) : rng_(rng), shape_(shape) {
    for (std::int64_t i = 0; i < shape.topics; ++i) {
      Topic& topic = topics_["topic-" + std::to_string(i)];
      topic.grows_in_order = rng.chance(1, 2);
      topic.records_per_mille = 10U << rng.below(6);
    }
  }

  MonotonicTime now() const { return now_; }
  const std::vector<Timestamp>& merged(std::int32_t task) { return merged_[task]; }
  const Partition& partition(const TopicPartition& name) const {
    return topics_.at(name.topic).partitions.at(static_cast<std::size_t>(name.partition.value()));
  }
  InputScheduler::Topics names() const {
    InputScheduler::Topics all;
    for (const auto& [name, topic] : topics_) {
      all.insert(name);
    }
    return all;
  }
  InputGrowth::Topic describe(const std::string& name) const {
    const Topic& topic = topics_.at(name);
    return {.families = kTasks,
            .partitions = visible_partitions(topic),
            .grows_in_order = topic.grows_in_order,
            .expected_from = now_ < topic.resent_at ? topic.parents : INT32_MAX};
  }
  // From now on, the partitions of a family store their records out of step.
  void begin_lingering() { lingers_ = true; }
  void stop_producers() { is_stopped_ = true; }

  void wait(Duration time) {
    now_ += time;
    for (auto& [name, topic] : topics_) {
      for (Partition& one : topic.partitions) {
        for (; !one.unsent.empty() && one.unsent.front().first <= now_; one.unsent.pop_front()) {
          one.records.push_back(one.unsent.front().second);
        }
      }
    }
  }

  // What may happen between any two calls of a reader.
  void interleave() {
    for (auto& [name, topic] : topics_) {
      if (!is_stopped_ && shape_.grows && rng_.chance(1, 150)) {
        grow(topic);
      }
      while (!is_stopped_ && rng_.chance(topic.records_per_mille, 1000)) {
        produce(topic);
      }
    }
    wait(up_to(2));
  }

 private:
  struct Topic {
    std::vector<Partition> partitions = std::vector<Partition>(kTasks);
    bool grows_in_order = false;
    std::uint32_t records_per_mille = 0;
    // Of the last growth.
    std::int32_t parents = kTasks;
    MonotonicTime visible_at{};  // a shared log has cached the old count until then
    MonotonicTime resent_at{};   // records for the children wait at their producers until then
  };

  Duration up_to(std::int64_t ms) { return milliseconds(rng_.between(0, ms)); }
  std::int32_t visible_partitions(const Topic& topic) const {
    return now_ < topic.visible_at ? topic.parents
                                   : static_cast<std::int32_t>(topic.partitions.size());
  }

  void grow(Topic& topic) {
    const auto count = static_cast<std::int32_t>(topic.partitions.size());
    if (count == 4 * kTasks || now_ < std::max(topic.visible_at, topic.resent_at)) {
      return;
    }
    topic.parents = count;
    if (topic.grows_in_order) {
      topic.resent_at = now_ + up_to(200);
    } else if (shape_.is_shared) {
      topic.visible_at = now_ + up_to(200);
    }
    topic.partitions.resize(2 * topic.partitions.size(), {{}, {}, now_ + up_to(200)});
  }

  void produce(Topic& topic) {
    // The higher of two, so that a child often has a record before any parent reveals the growth.
    const std::int32_t last = visible_partitions(topic) - 1;
    const std::int64_t drawn = rng_.between(0, last);
    const auto number = static_cast<std::int32_t>(std::max(drawn, rng_.between(0, last)));
    const MonotonicTime sent_at =
        std::max(now_ + up_to(lingers_ ? 49 : 0), number < topic.parents ? now_ : topic.resent_at);
    topic.partitions[static_cast<std::size_t>(number)].unsent.emplace_back(sent_at, ++timestamp_);
    merged_[number % kTasks].push_back(timestamp_);
  }

  Rng& rng_;
  const Shape& shape_;
  MonotonicTime now_ = MonotonicTime() + std::chrono::hours(1);
  std::map<std::string, Topic> topics_;
  std::map<std::int32_t, std::vector<Timestamp>> merged_;  // by task
  Timestamp timestamp_ = 0;
  bool lingers_ = false;
  bool is_stopped_ = false;
};

// A stream thread: it follows the scheduler as TaskInputs does, and checks each record that its
// tasks process.
class ModelThread {
 public:
  explicit ModelThread(std::uint64_t seed) : rng_(seed) { restart_thread(); }

  void run() {
    for (int step = 0; step < 200 && !::testing::Test::HasFailure(); ++step) {
      disturb();
      poll(milliseconds(rng_.between(0, 20)));
    }
    drain();
  }

 private:
  struct Input {
    TopicPartition name;
    std::size_t fifo = 0;
    InputScheduler::Fetched source;
    Offset prefetched_end = kNoOffset;  // the source knows of no later record

    std::int32_t task() const { return name.partition.value() % kTasks; }
  };

  void disturb() {
    const auto task = static_cast<std::int32_t>(rng_.below(kTasks));
    if (rng_.chance(1, 10)) {
      for (const Input& input : inputs_) {
        committed_[input.name] = tasks_[input.task()].position(input.fifo);
      }
    }
    if (rng_.chance(1, 100)) {
      restart_thread();
    } else if (rng_.chance(1, 100)) {
      restart_task(task);
    } else if (rng_.chance(1, 30)) {
      read_counts(log_.names());  // the periodic check, or another thread
    }
  }

  // Nothing but records and the scheduler's own limits ends a wait.
  void drain() {
    log_.stop_producers();
    log_.wait(std::chrono::seconds(1));
    read_counts(log_.names());
    has_faults_ = false;
    poll(Duration::zero());
    const MonotonicTime deadline = log_.now() + std::chrono::minutes(10);
    for (std::int32_t task = 0; task < kTasks; ++task) {
      while (processed(task) < log_.merged(task).size() && !::testing::Test::HasFailure()) {
        poll(std::chrono::hours(1));
        ASSERT_TRUE(log_.now() < deadline) << "task " << task << " stalls at " << processed(task);
      }
    }
  }

  void restart_thread() {
    scheduler_.clear();
    inputs_.clear();
    tasks_.clear();
    read_counts(log_.names());
    follow_growth();
  }

  void restart_task(std::int32_t task) {
    for (std::size_t i = inputs_.size(); i-- > 0;) {
      if (inputs_[i].task() == task) {
        inputs_.erase(inputs_.begin() + static_cast<std::ptrdiff_t>(i));
        scheduler_.remove(i);
      }
    }
    tasks_.erase(task);
    follow_growth();
  }

  void read_counts(const InputScheduler::Topics& topics) {
    for (const std::string& topic : topics) {
      known_[topic] = log_.describe(topic);
      log_.interleave();
    }
  }

  void add(const TopicPartition& name) {
    const std::int32_t task = name.partition.value() % kTasks;
    const std::size_t fifo = tasks_[task].add_partition(kNoTimestamp);
    const Offset start = committed_.try_emplace(name, 0).first->second;
    const Offset end = log_.partition(name).end();
    tasks_[task].set_position(fifo, start, kNoLeaderEpoch);
    inputs_.push_back({name, fifo, {start}});
    scheduler_.add({{0, PartitionId(task)}, name.topic},
                   name.partition.value() < kTasks ? State::kOpen : State::kClosed,
                   {Offset(0), end, end, end});
    for (Input& input : inputs_) {  // the source gets a new assignment
      seek(input, input.source.position);
    }
  }

  static void seek(Input& input, Offset offset) {
    input.source = {offset};
    input.prefetched_end = kNoOffset;
  }

  void follow_growth() {
    for (const auto& [name, topic] : known_) {
      for (std::int32_t number = 0; number < topic.partitions; ++number) {
        const TopicPartition partition{name, PartitionId(number)};
        if (std::ranges::count(inputs_, partition, &Input::name) == 0) {
          add(partition);
        }
      }
      if (shape_.topics == 1 && topic.partitions > kTasks) {  // every input is delayed
        log_.begin_lingering();
      }
    }
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
      scheduler_.describe(i, inputs_[i].name.partition, known_.at(inputs_[i].name.topic),
                          {.uses_time = shape_.uses_time, .reads_other_topics = shape_.topics > 1});
    }
  }

  void poll(Duration timeout) {
    bool has_news = false;
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
      Input& input = inputs_[i];
      const PartitionGroup& fifos = tasks_[input.task()];
      const bool waits = !fifos.empty() && fifos.is_waiting_for(input.fifo);
      const Activity activity = fifos.is_ready() ? Activity::kReady
                                : waits          ? Activity::kWaitsForInput
                                                 : Activity::kOther;
      timeout = std::min(timeout, scheduler_.wait_max(i, activity, log_.now()));
      input.source.is_paused =
          fifos.buffered(input.fifo) + scheduler_.held_records(i) > shape_.buffered_max;
      has_news = has_news || (!input.source.is_paused &&
                              input.source.position < log_.partition(input.name).end());
    }
    log_.wait(has_news ? Duration::zero() : std::max(timeout, Duration::zero()));
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
      log_.interleave();
      fetch(i);
      if (scheduler_.needs_cuts(i) && log_.now() >= log_.partition(inputs_[i].name).cuts_known_at) {
        scheduler_.open(i);
      }
    }
    const InputScheduler::Topics unchecked = scheduler_.release(log_.now());
    deliver();
    read_counts(unchecked);
    confirm_ends();
    follow_growth();
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
      const Input& input = inputs_[i];
      if (PartitionGroup& fifos = tasks_[input.task()]; fifos.size() > 1) {
        const bool has_records = fifos.buffered(input.fifo) != 0;
        fifos.set_awaited(input.fifo,
                          scheduler_.update_awaited(i, input.source, has_records, log_.now()));
      }
    }
    scheduler_.check_invariants();
    for (std::int32_t task = 0; task < kTasks; ++task) {
      process(task);
    }
  }

  void fetch(std::size_t index) {
    Input& input = inputs_[index];
    const ModelLog::Partition& partition = log_.partition(input.name);
    if (input.source.is_paused) {
      return;
    }
    if (has_faults_ && rng_.chance(1, 300)) {
      scheduler_.fail(index);
      deliver();
      PartitionGroup& fifos = tasks_[input.task()];
      seek(input, fifos.position(input.fifo));
      fifos.reset(input.fifo);
      fifos.set_position(input.fifo, input.source.position, kNoLeaderEpoch);
      return;
    }
    if (!has_faults_ || !shape_.is_shared || rng_.chance(1, 3)) {
      input.prefetched_end = partition.end();
    }
    RecordBlock block;
    block.assignment = static_cast<std::uint32_t>(index);
    block.high_watermark = block.last_stable_offset = input.prefetched_end;
    Offset& next = input.source.position;
    const Offset end = std::min(input.prefetched_end, next.plus(rng_.between(0, 5)));
    for (; next < end; next = next.next()) {
      RecordView& record = block.records.emplace_back();
      record.offset = next;
      record.timestamp = partition.records[static_cast<std::size_t>(next.value())];
    }
    block.next_offset = next;
    input.source.is_at_end = next == input.prefetched_end;
    if (!block.records.empty()) {
      scheduler_.receive(std::move(block));
    }
  }

  void deliver() {
    scheduler_.check_invariants();
    for (RecordBlock& block : scheduler_.take_deliveries()) {
      const Input& input = inputs_.at(block.assignment);
      PartitionGroup& fifos = tasks_[input.task()];
      const auto buffered = static_cast<std::int64_t>(fifos.buffered(input.fifo));
      ASSERT_TRUE(log_.now() >= log_.partition(input.name).cuts_known_at);
      ASSERT_EQ(block.records.front().offset, fifos.position(input.fifo).plus(buffered));
      fifos.add(input.fifo, std::move(block));
    }
  }

  void confirm_ends() {
    std::vector<InputScheduler::Fetched> fetched;
    std::ranges::transform(inputs_, std::back_inserter(fetched), &Input::source);
    const InputScheduler::Confirmation asked = scheduler_.plan_confirmation(fetched, log_.now());
    if (asked.inputs.empty()) {
      return;
    }
    if (has_faults_ && rng_.chance(1, 200)) {
      scheduler_.postpone(asked, log_.now());
      return;
    }
    read_counts(asked.topics);
    std::vector<Offset> ends;
    for (const std::size_t index : asked.inputs) {
      ends.push_back(log_.partition(inputs_[index].name).end());
      log_.interleave();
    }
    scheduler_.confirm(asked, ends, log_.now());
  }

  std::size_t processed(std::int32_t task) {
    std::int64_t count = 0;
    for (const Input& input : inputs_) {
      count += input.task() == task ? tasks_[task].position(input.fifo).value() : 0;
    }
    return static_cast<std::size_t>(count);
  }

  // A task without a use for time does not wait for the partitions of a growth.
  void process(std::int32_t task) {
    PartitionGroup& fifos = tasks_[task];
    for (std::int64_t left = rng_.between(0, 20); left > 0 && fifos.is_ready(); --left) {
      const PartitionGroup::Run run = fifos.next(1).value().value();
      if (shape_.uses_time || !shape_.grows) {
        ASSERT_EQ(run.records.front().timestamp, log_.merged(task).at(processed(task)));
      }
      fifos.take(run.partition, 1);
    }
  }

  Rng rng_;
  const Shape shape_{rng_};
  ModelLog log_{rng_, shape_};
  InputScheduler scheduler_{{.idle_max = shape_.idle_max, .is_shared = shape_.is_shared}};
  std::vector<Input> inputs_;
  std::map<std::int32_t, PartitionGroup> tasks_;
  std::map<std::string, InputGrowth::Topic> known_;
  std::map<TopicPartition, Offset> committed_;
  bool has_faults_ = true;
};

TEST(InputScheduler, LetsTasksMergeByTimestampThroughStaleFetchesGrowthAndRestarts) {
  const std::uint64_t first = weir::testing::seed_of_run();
  const std::uint64_t count =
      weir::testing::given_seed() ? 1 : weir::testing::rounds<std::uint64_t>(100, 5000);
  for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    ModelThread(seed).run();
  }
}

constexpr MonotonicTime kStart = MonotonicTime() + std::chrono::hours(1);
constexpr InputScheduler::Fetched kAtEnd{.position = Offset(1), .is_at_end = true};

// One task that joins the topics "left" and "right".
InputScheduler join_of(InputScheduler::Options options, State right = State::kOpen) {
  InputScheduler scheduler(options);
  scheduler.add({{}, "left"}, State::kOpen, {});
  scheduler.add({{}, "right"}, right, {});
  for (const std::size_t index : {0U, 1U}) {
    scheduler.describe(index, PartitionId(0), {.families = 1, .partitions = 1},
                       {.reads_other_topics = true});
  }
  return scheduler;
}

RecordBlock first_block_of(std::uint32_t index) {
  RecordBlock block;
  block.assignment = index;
  block.records.emplace_back();
  block.next_offset = block.high_watermark = block.last_stable_offset = Offset(1);
  return block;
}

InputScheduler::Confirmation plan_at(InputScheduler& scheduler, MonotonicTime now) {
  scheduler.take_deliveries();
  return scheduler.plan_confirmation(std::vector{kAtEnd, kAtEnd}, now);
}

TEST(InputScheduler, AwaitsAnEmptyInputForTheIdleTime) {
  InputScheduler scheduler = join_of({.idle_max = milliseconds(30)});
  EXPECT_TRUE(scheduler.update_awaited(1, kAtEnd, false, kStart));
  EXPECT_EQ(scheduler.wait_max(1, Activity::kWaitsForInput, kStart + milliseconds(10)),
            milliseconds(20));
  EXPECT_TRUE(scheduler.update_awaited(1, kAtEnd, false, kStart + milliseconds(29)));
  EXPECT_FALSE(scheduler.update_awaited(1, kAtEnd, false, kStart + milliseconds(30)));
}

TEST(InputScheduler, AwaitsNoInputIfTheIdleTimeIsNegative) {
  InputScheduler scheduler = join_of({.idle_max = milliseconds(-1)});
  EXPECT_FALSE(scheduler.update_awaited(1, {.is_at_end = false}, false, kStart));
}

TEST(InputScheduler, AsksAgainASecondAfterTheLogDidNotAnswer) {
  InputScheduler scheduler = join_of({});
  scheduler.receive(first_block_of(0));
  const InputScheduler::Confirmation asked = plan_at(scheduler, kStart);
  EXPECT_THAT(asked.topics, ElementsAre("left", "right"));
  scheduler.postpone(asked, kStart);

  EXPECT_TRUE(scheduler.update_awaited(1, kAtEnd, false, kStart));
  EXPECT_EQ(scheduler.wait_max(1, Activity::kWaitsForInput, kStart), milliseconds(1000));
  EXPECT_THAT(plan_at(scheduler, kStart + milliseconds(999)).inputs, IsEmpty());
  EXPECT_THAT(plan_at(scheduler, kStart + milliseconds(1000)).inputs, ElementsAre(0, 1));
}

TEST(InputScheduler, ConfirmsTheEndOfAnInputBeforeAMessageAdvancesTheStamps) {
  InputScheduler scheduler({});
  scheduler.add({{}, "in"}, State::kOpen, {});
  scheduler.add({.topic = "responses", .is_repartition = true, .advances_stamps = true},
                State::kOpen, {});
  scheduler.receive(first_block_of(1));
  const InputScheduler::Confirmation asked = plan_at(scheduler, kStart);
  EXPECT_THAT(asked.topics, ElementsAre("in"));
  EXPECT_TRUE(scheduler.update_awaited(0, kAtEnd, false, kStart));

  scheduler.confirm(asked, std::vector{Offset(1)}, kStart);
  EXPECT_FALSE(scheduler.update_awaited(0, kAtEnd, false, kStart));
}

TEST(InputScheduler, ConfirmsTheEndOfAChildThatIsNoLongerExpected) {
  InputScheduler scheduler({});
  InputGrowth::Topic topic{.families = 1, .partitions = 2, .expected_from = 1};
  scheduler.add({{}, "in"}, State::kOpen, {});
  scheduler.add({{}, "in"}, State::kClosed, {});
  scheduler.describe(1, PartitionId(1), topic, {.uses_time = true});
  topic.expected_from = INT32_MAX;
  scheduler.describe(1, PartitionId(1), topic, {.uses_time = true});
  EXPECT_TRUE(scheduler.update_awaited(1, kAtEnd, false, kStart));

  scheduler.confirm(plan_at(scheduler, kStart), std::vector{Offset(1), Offset(1)}, kStart);
  EXPECT_FALSE(scheduler.update_awaited(1, kAtEnd, false, kStart));
}

TEST(InputScheduler, ForgetsTheBlocksOfADeletedTopic) {
  InputScheduler scheduler = join_of({}, State::kClosed);
  scheduler.receive(first_block_of(1));
  EXPECT_TRUE(scheduler.needs_cuts(1));
  scheduler.set_gone(1);

  EXPECT_THAT(scheduler.release(kStart), IsEmpty());
  EXPECT_TRUE(scheduler.take_deliveries().empty());
  EXPECT_EQ(scheduler.held_records(1), 0U);
  EXPECT_FALSE(scheduler.is_lagging(1, {}));
  EXPECT_FALSE(scheduler.update_awaited(1, {}, false, kStart));
}

}  // namespace
}  // namespace weir::internal::input_scheduler_test
