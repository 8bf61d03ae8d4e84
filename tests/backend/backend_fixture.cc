#include "tests/backend/backend_fixture.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/testing/memory_backend.h>
#include <weir/runtime/thread_annotations.h>

#include <algorithm>
#include <cstdlib>
#include <stdexcept>

namespace weir::backend_test {

std::string environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  return value == nullptr ? "" : value;
}

Strings available(Strings names) {
  if (environment("WEIR_TEST_KAFKA").empty()) {
    std::erase(names, "kafka");
  }
  if (environment("WEIR_TEST_CLUSTER").empty()) {
    std::erase(names, "cluster");
  }
  return names;
}

std::string parameter_name(const ::testing::TestParamInfo<std::string>& info) {
  return info.param;
}

void must(const Status& status) {
  if (!status.ok()) {
    throw std::runtime_error(status.error().to_string());
  }
}

::testing::AssertionResult fails(const Status& status, Errc code, std::string_view text) {
  if (status.ok()) {
    return ::testing::AssertionFailure() << "it succeeded";
  }
  const bool matches =
      status.error().code() == code && status.error().message().find(text) != std::string::npos;
  return ::testing::AssertionResult(matches) << status.error().to_string();
}

void eventually(const std::function<bool()>& condition) {
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::minutes(2);
  while (!condition()) {
    if (system_clock().monotonic() > deadline) {
      throw std::runtime_error("the awaited condition did not become true");
    }
    Mutex mutex;
    const MutexLock lock(mutex);
    CondVar().wait_for(mutex, std::chrono::milliseconds(2));
  }
}

RecordRef record(ByteView value, Timestamp time) {
  return {ByteView("key"), value, time, {}};
}

Strings numbers(int count, std::size_t width) {
  Strings values(static_cast<std::size_t>(count));
  for (std::size_t i = 0; i < values.size(); ++i) {
    values[i] = std::to_string(i);
    values[i].resize(std::max(width, values[i].size()), '.');
  }
  return values;
}

std::vector<PartitionOffset> offset_at(const TopicPartition& partition, std::int64_t offset,
                                       std::string metadata) {
  return {{partition, {Offset(offset), kNoLeaderEpoch, std::move(metadata)}}};
}

Status send(RecordSink& sink, const TopicPartition& partition, const Strings& values) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic(partition.topic));
  std::vector<RecordRef> records(values.size());
  std::ranges::transform(values, records.begin(), [](ByteView value) { return record(value); });
  return sink.send(topic.handle, partition.partition, records);
}

Strings drain(RecordSource& source, std::uint32_t assignment) {
  Strings values;
  eventually([&] {
    for (const RecordBlock& block : must(source.poll(std::chrono::milliseconds(10)))) {
      must(block.status);
      EXPECT_EQ(block.assignment, assignment);
      for (const RecordView& view : block.records) {
        values.emplace_back(view.value.view());
      }
    }
    return source.at_end(assignment);
  });
  return values;
}

Status first_error(RecordSource& source) {
  Status status;
  eventually([&] {
    const auto blocks = source.poll(std::chrono::milliseconds(10));
    status = !blocks.ok() || blocks->empty() ? blocks.status() : blocks->back().status;
    return !status.ok();
  });
  return status;
}

void Member::on_assigned(std::span<const TopicPartition> partitions) {
  owned.insert(partitions.begin(), partitions.end());
}

void Member::on_revoked(std::span<const TopicPartition> partitions) {
  for (const TopicPartition& partition : partitions) {
    if (before_revoke) {
      before_revoke(partition);
    }
    owned.erase(partition);
  }
}

void Member::on_lost(std::span<const TopicPartition> partitions) {
  for (const TopicPartition& partition : partitions) {
    lost += owned.erase(partition);
  }
}

// NOLINTNEXTLINE(readability-make-member-function-const): the callbacks change it
bool Member::owns(std::size_t count) {
  must(group->poll());
  return owned.size() == count;
}

void BackendFixture::SetUp() {
  prefix_ = "test-" + std::to_string(entropy_seed()) + "-";
  if (GetParam() == "memory") {
    backend_ = std::make_unique<testing::MemoryBackend>(system_clock());
  } else if (GetParam() == "embedded" || GetParam() == "server") {
    log::EmbeddedLogOptions options;
    options.files = &files_;
    options.offsets_partitions = options.transaction_partitions = 1;
    options.wal_file_bytes_min = options.disk_reserve_bytes = 64U << 10U;
    served_ = must(log::EmbeddedLog::open("data", options));
    if (GetParam() == "server") {
      server_ = must(log::Server::start(*served_, {.listen = "127.0.0.1:0"}));
      backend_ = must(log::KafkaBackend::open(server_->addresses().front()));
    } else {
      backend_ = std::move(served_);
    }
  } else {
    backend_ = must(log::KafkaBackend::open(
        environment(GetParam() == "cluster" ? "WEIR_TEST_CLUSTER" : "WEIR_TEST_KAFKA"),
        {.api_timeout = std::chrono::minutes(1)}));
  }
}

TopicPartition BackendFixture::create(const std::string& suffix, int partitions,
                                      TopicConfig config) {
  return {must(admin().create_topic({name(suffix), partitions, std::move(config)})).name,
          PartitionId(0)};
}

std::unique_ptr<RecordSink> BackendFixture::transactional_sink(const std::string& suffix) {
  SinkOptions options;
  options.transactional_id = name(suffix);
  return must(backend_->make_sink(options));
}

void BackendFixture::write(const TopicPartition& partition, const Strings& values) {
  const auto sink = must(backend_->make_sink({}));
  must(send(*sink, partition, values));
  must(sink->flush());
}

std::unique_ptr<RecordSource> BackendFixture::source_of(
    const std::vector<TopicPartition>& partitions, const SourceOptions& options) {
  auto source = must(backend_->make_source(options));
  must(source->assign(partitions));
  for (std::uint32_t i = 0; i < partitions.size(); ++i) {
    must(source->seek(i, Offset(0)));
  }
  return source;
}

Strings BackendFixture::read(const TopicPartition& partition) {
  eventually([&] {
    const PartitionOffsets offsets = must(admin().offsets(partition));
    return offsets.last_stable == offsets.log_end;
  });
  return drain(*source_of({partition}, {.read_committed = true}));
}

std::unique_ptr<Member> BackendFixture::join(const std::string& topic,
                                             const GroupOptions& options) {
  auto member = std::make_unique<Member>();
  member->group = must(backend_->make_group_member(name("group"), options));
  must(member->group->join({topic}, "", *member));
  return member;
}

}  // namespace weir::backend_test
