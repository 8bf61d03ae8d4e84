#pragma once

#include <weir/log/kafka_backend.h>
#include <weir/log/server.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <set>

// One suite for every backend; "server" is the embedded log through librdkafka. Kafka takes part if
// WEIR_TEST_KAFKA has the address of a broker, which tests/compat/backend_test.py arranges. A Weir
// cluster does if WEIR_TEST_CLUSTER has its addresses (cluster_contract_test.py).

namespace weir::backend_test {

using Strings = std::vector<std::string>;

// Empty if the variable is not set.
std::string environment(const char* name);
// `names`, without "kafka" and "cluster" if they are not running.
Strings available(Strings names);
std::string parameter_name(const ::testing::TestParamInfo<std::string>& info);

// Ends the test with the error.
void must(const Status& status);
template <class T>
T must(Result<T> result) {
  must(result.status());
  return std::move(result).value();
}
::testing::AssertionResult fails(const Status& status, Errc code, std::string_view text = "");
template <class T>
::testing::AssertionResult fails(const Result<T>& result, Errc code, std::string_view text = "") {
  return fails(result.status(), code, text);
}
// Ends the test if `condition` does not become true within two minutes.
void eventually(const std::function<bool()>& condition);

RecordRef record(ByteView value, Timestamp time = 1000);
// "0", "1", ..., padded to `width`.
Strings numbers(int count, std::size_t width = 0);
std::vector<PartitionOffset> offset_at(const TopicPartition& partition, std::int64_t offset,
                                       std::string metadata = "");
Status send(RecordSink& sink, const TopicPartition& partition, const Strings& values);
// The values of one assigned partition up to its end.
Strings drain(RecordSource& source, std::uint32_t assignment = 0);
// Polls until the source or a block reports an error.
Status first_error(RecordSource& source);

struct Member : GroupListener {
  void on_assigned(std::span<const TopicPartition> partitions) override;
  void on_revoked(std::span<const TopicPartition> partitions) override;
  void on_lost(std::span<const TopicPartition> partitions) override;
  // Polls once.
  bool owns(std::size_t count);

  std::unique_ptr<Group> group;
  std::set<TopicPartition> owned;
  std::function<void(const TopicPartition&)> before_revoke;
  std::size_t lost = 0;
};

class BackendFixture : public ::testing::TestWithParam<std::string> {
 protected:
  void SetUp() override;
  Admin& admin() { return backend_->admin(); }
  // Unique to this test, because a broker is shared.
  std::string name(const std::string& suffix) const { return prefix_ + suffix; }
  // Returns partition 0.
  TopicPartition create(const std::string& suffix, int partitions = 1, TopicConfig config = {});
  std::unique_ptr<RecordSink> transactional_sink(const std::string& suffix = "tx");
  void write(const TopicPartition& partition, const Strings& values);
  // Positioned at offset 0.
  std::unique_ptr<RecordSource> source_of(const std::vector<TopicPartition>& partitions,
                                          const SourceOptions& options = {});
  // Waits for open transactions and returns the committed values.
  Strings read(const TopicPartition& partition);
  // Joins the group name("group").
  std::unique_ptr<Member> join(const std::string& topic, const GroupOptions& options = {});

  std::string prefix_;
  testing::MemoryFileSystem files_{testing::MemoryFileSystem::Options{}};
  std::unique_ptr<log::EmbeddedLog> served_;
  std::unique_ptr<log::Server> server_;
  std::unique_ptr<Backend> backend_;
};

}  // namespace weir::backend_test
