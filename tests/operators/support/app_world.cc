#include "tests/operators/support/app_world.h"

#include "tests/support/forwarding_source.h"

#include <weir/runtime/endian.h>

#include <gtest/gtest.h>

#include <chrono>

namespace weir::test {

namespace {

class DyingSink final : public RecordSink {
 public:
  DyingSink(DyingBackend& backend, std::unique_ptr<RecordSink> inner)
      : backend_(backend), inner_(std::move(inner)) {}
  Result<SinkTopicInfo> open_topic(const std::string& name) override {
    return inner_->open_topic(name);
  }
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override {
    WEIR_TRY(backend_.count_call());
    return inner_->send(topic, partition, records);
  }
  Result<std::vector<FlushedPartition>> flush() override {
    WEIR_TRY(backend_.count_call());
    return inner_->flush();
  }
  Status begin() override { return inner_->begin(); }
  Status send_offsets(std::span<const std::pair<TopicPartition, CommittedOffset>> offsets,
                      const GroupMetadata& group) override {
    return inner_->send_offsets(offsets, group);
  }
  Result<TransactionOutcome> end(bool commit) override {
    WEIR_TRY(backend_.count_call());
    return inner_->end(commit);
  }

 private:
  DyingBackend& backend_;
  std::unique_ptr<RecordSink> inner_;
};

class DyingSource final : public ForwardingSource {
 public:
  DyingSource(DyingBackend& backend, std::unique_ptr<RecordSource> inner)
      : ForwardingSource(std::move(inner)), backend_(backend) {}
  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    WEIR_TRY(backend_.count_call());
    return ForwardingSource::poll(timeout);
  }

 private:
  DyingBackend& backend_;
};

class DyingGroup final : public Group {
 public:
  DyingGroup(DyingBackend& backend, std::unique_ptr<Group> inner)
      : backend_(backend), inner_(std::move(inner)) {}
  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override {
    return inner_->join(std::move(topics), std::move(user_data), listener);
  }
  Status poll() override { return inner_->poll(); }
  Status leave() override { return inner_->leave(); }
  Status commit(std::span<const std::pair<TopicPartition, CommittedOffset>> offsets) override {
    WEIR_TRY(backend_.count_call());
    return inner_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY(backend_.count_call());
    return inner_->committed(partitions);
  }
  GroupMetadata metadata() const override { return inner_->metadata(); }

 private:
  DyingBackend& backend_;
  std::unique_ptr<Group> inner_;
};

}  // namespace

std::vector<std::string> split_words(const std::string& line) {
  std::vector<std::string> words;
  for (std::size_t begin = 0; begin < line.size();) {
    const std::size_t end = std::min(line.find(' ', begin), line.size());
    if (end != begin) {
      words.push_back(line.substr(begin, end - begin));
    }
    begin = end + 1;
  }
  return words;
}

Topology word_count() {
  StreamBuilder builder;
  builder.from(kLines)
      .flat_map_values(split_words)
      .group_by([](const std::string& word) { return word; })
      .count(kCounts)
      .to_stream()
      .to(kWordCounts);
  return std::move(builder).build();
}

Counts count_words(const std::vector<std::string>& lines) {
  Counts counts;
  for (const std::string& line : lines) {
    for (const std::string& word : split_words(line)) {
      ++counts[word];
    }
  }
  return counts;
}

World::World() : memory(clock), executor(clock) {}

void World::make_topic(const std::string& name, std::int32_t count) {
  ASSERT_TRUE(memory.admin().create_topic({name, count, {}}).ok());
}

std::int32_t World::partitions(const std::string& topic) const {
  const Result<TopicDescription> described =
      const_cast<testing::MemoryBackend&>(memory).admin().describe_topic(topic);
  return described.ok() ? described->partitions : 0;
}

void World::produce(const std::string& topic, std::int32_t partition,
                    const std::vector<RecordRef>& records) {
  const std::unique_ptr<RecordSink> sink =
      memory.make_sink({.client_id = "test", .transactional_id = {}}).value();
  const SinkTopicInfo info = sink->open_topic(topic).value();
  // A fault that the application did not meet hits here, having done nothing: once more then.
  const bool sent = sink->send(info.handle, PartitionId(partition), records).ok() ||
                    sink->send(info.handle, PartitionId(partition), records).ok();
  ASSERT_TRUE(sent);
  ASSERT_TRUE(sink->flush().ok() || sink->flush().ok());
}

void World::produce_lines(const std::vector<std::string>& lines, Timestamp timestamp) {
  const std::int32_t count = partitions("lines");
  for (const std::string& line : lines) {
    produce("lines", static_cast<std::int32_t>(next_line++ % static_cast<std::size_t>(count)),
            {{.key = {}, .value = ByteView(line), .timestamp = timestamp, .headers = {}}});
  }
}

Counts World::last_counts(const std::string& topic) const {
  Counts counts;
  for (std::int32_t p = 0; p < partitions(topic); ++p) {
    for (const auto& record : memory.records({topic, PartitionId(p)})) {
      if (record.value.has_value()) {
        counts[record.key.value()] = load_be<std::int64_t>(record.value->data());
      } else {
        counts.erase(record.key.value());
      }
    }
  }
  return counts;
}

AppOptions World::options(const std::string& application_id) const {
  AppOptions made;
  made.application_id = application_id;
  made.state_dir = "/state";
  made.manual_stepping = true;
  return made;
}

std::unique_ptr<App> World::make_app(Topology topology, const AppOptions& app_options) {
  return std::make_unique<App>(std::move(topology), app_options, *backend,
                               Environment{clock, files, executor});
}

Status step_until(World& world, App& app, const std::function<bool()>& done, int steps_max) {
  for (int i = 0; i < steps_max; ++i) {
    if (done()) {
      return {};
    }
    WEIR_TRY(app.run_once(Duration(0)));
    world.executor.run_ready();
    world.clock.advance(std::chrono::milliseconds(10));
  }
  return Error(Errc::kTimedOut, "the application did not get there");
}

Status drain(World& world, App& app) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app.watch_drain());
  Status failed;
  WEIR_TRY(step_until(world, app, [&] {
    const Result<bool> done = watch->done();
    if (!done.ok()) {
      failed = done.status();
      return true;
    }
    return *done;
  }));
  return failed;
}

Status DyingBackend::count_call() {
  if (calls_++ >= dies_at_) {
    return Error(Errc::kIo, "the log is gone");
  }
  return {};
}

Result<std::unique_ptr<RecordSource>> DyingBackend::make_source(const SourceOptions& options) {
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> inner, inner_.make_source(options));
  return std::unique_ptr<RecordSource>(std::make_unique<DyingSource>(*this, std::move(inner)));
}

Result<std::unique_ptr<RecordSink>> DyingBackend::make_sink(const SinkOptions& options) {
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSink> inner, inner_.make_sink(options));
  return std::unique_ptr<RecordSink>(std::make_unique<DyingSink>(*this, std::move(inner)));
}

Result<std::unique_ptr<Group>> DyingBackend::make_group(const std::string& group_id) {
  WEIR_TRY_ASSIGN(std::unique_ptr<Group> inner, inner_.make_group(group_id));
  return std::unique_ptr<Group>(std::make_unique<DyingGroup>(*this, std::move(inner)));
}

}  // namespace weir::test
