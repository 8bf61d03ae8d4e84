#pragma once

#include "log/directory/log_directory.h"
#include "log/format/protocol/requests.h"
#include "log/format/record/batch_builder.h"
#include "log/server/broker/broker.h"
#include "tests/server/broker/single_node.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

// Drives a Broker without sockets. Tests write error codes as Kafka's numbers.

namespace weir::log::broker_test {

namespace wire = protocol;

inline constexpr Timestamp kNow = 1'700'000'000'000;

inline SharedSlice slice_of(std::string_view bytes) {
  const SharedBytes owner = SharedBytes::copy_of(bytes);
  return {owner, owner.view()};
}

inline std::string bytes_of(const std::vector<SharedSlice>& slices) {
  std::string bytes;
  for (const SharedSlice& slice : slices) {
    bytes += slice.bytes;
  }
  return bytes;
}

// One record per value, without keys, at kNow, kNow + 10, and so on.
inline std::string batch_of(const std::vector<std::string>& values,
                            const BatchBuilder::Producer& producer = {}) {
  BatchBuilder builder(1U << 20U);
  Timestamp time = kNow;
  for (const std::string& value : values) {
    builder.append(RecordRef{{}, ByteView(value), std::exchange(time, time + 10), {}});
  }
  return std::string(builder.seal(producer).view());
}

inline wire::ProduceRequest produce_request(const std::string& topic, const std::string& batch) {
  return {.acks = -1, .timeout_ms = 60'000, .topic_data = {{topic, {{0, {{slice_of(batch)}}}}}}};
}

inline wire::FetchRequest fetch_request(const std::string& topic, std::int64_t offset) {
  return {.min_bytes = 1,
          .max_bytes = 1 << 20,
          .topics = {{topic, {}, {{.fetch_offset = offset, .partition_max_bytes = 1 << 20}}}}};
}

// The highest version that names its topics and does not mean transaction version 2.
template <class Request>
constexpr std::int16_t usual_version() {
  if (std::is_same_v<Request, wire::ProduceRequest>) {
    return 9;
  }
  if (std::is_same_v<Request, wire::FetchRequest>) {
    return 12;
  }
  const bool is_transactional = std::is_same_v<Request, wire::EndTxnRequest> ||
                                std::is_same_v<Request, wire::TxnOffsetCommitRequest>;
  return is_transactional ? std::int16_t{3} : Request::kInfo.version_max;
}

// A reply that may not have arrived yet.
template <class Response>
struct Pending {
  std::future<Reply> reply;
  std::int16_t version = 0;

  bool is_ready() const { return reply.wait_for(Duration(0)) == std::future_status::ready; }
  Response get() {
    const bool has_tags = Response::kInfo.is_flexible(version) && Response::kInfo.key != 18;
    return wire::decode<Response>(slice_of(bytes_of(reply.get().frame).substr(has_tags ? 9 : 8)),
                                  version)
        .value();
  }
};

struct Client {
  std::shared_ptr<BrokerConnection> connection;

  std::future<Reply> send_frame(std::int16_t key, std::int16_t version,
                                const std::string& rest) const {
    wire::WireWriter header(0, false);
    header.write(key);
    header.write(version);
    header.write(std::int32_t{7});
    header.write(std::string("test"));
    const auto promise = std::make_shared<std::promise<Reply>>();
    std::future<Reply> reply = promise->get_future();
    connection->submit(wire::parse_request(slice_of(header.to_string() + rest)).value(),
                       [promise](Reply done) { promise->set_value(std::move(done)); });
    return reply;
  }
  template <class Request>
  Pending<typename Request::Response> send(const Request& request,
                                           std::int16_t version = usual_version<Request>()) const {
    const std::string tags(Request::kInfo.is_flexible(version) ? 1 : 0, '\0');
    return {send_frame(Request::kInfo.key, version, tags + wire::encode(request, version)),
            version};
  }
  template <class Request>
  typename Request::Response call(const Request& request,
                                  std::int16_t version = usual_version<Request>()) const {
    return send(request, version).get();
  }
  // Returns when the earlier requests have started.
  void sync() const { call(wire::ApiVersionsRequest{}, 0); }

  wire::ProduceResponse::PartitionResponse produce(
      const std::string& topic, const std::string& batch,
      const std::optional<std::string>& transactional_id = {}) const {
    wire::ProduceRequest request = produce_request(topic, batch);
    request.transactional_id = transactional_id;
    return call(request).responses.at(0).partition_responses.at(0);
  }
  wire::FetchResponse::Partition fetch(const wire::FetchRequest& request) const {
    return call(request).responses.at(0).partitions.at(0);
  }
};

enum class Deployment { kStandalone, kNode };

// A broker on a directory in memory, with the topic "lines". The clock of a standalone directory
// stands still; a node has the system's.
struct BrokerHost {
  explicit BrokerHost(Deployment deployment, const Clock* other_clock = nullptr) {
    LogDirectoryOptions options;
    options.files = &disk;
    options.clock = other_clock != nullptr ? other_clock : &clock;
    if (deployment == Deployment::kNode) {
      options.clock = &system_clock();
      options.membership = Membership{"AAAAAAAAAAAAAAAAAAAAAg", 1};
    }
    options.disk_reserve_bytes = 0;
    options.offsets_partitions = 1;
    options.transaction_partitions = 1;
    options.groups.groups.initial_delay_ms = 0;
    options.wal.file_bytes_min = 256U << 10U;
    directory = LogDirectory::open("data", options).value();
    if (deployment == Deployment::kNode) {
      cluster = std::make_unique<SingleNode>(*directory);
    }
    create_topic("lines");
    restart({});
  }

  void create_topic(const std::string& name, const TopicConfig& config = {},
                    std::int32_t partitions = 1) const {
    if (cluster != nullptr) {
      cluster->create_topic({name, partitions, config});
    } else {
      ASSERT_TRUE(directory->create_topic({name, partitions, config}).ok());
    }
  }
  // A node creates and loads the coordinators' topics when a client looks for a coordinator.
  void await_coordinators() const {
    ASSERT_TRUE(net_testing::eventually([this] {
      const auto finds = [this](std::int8_t type) {
        return client.call(wire::FindCoordinatorRequest{"x", type}, 3).error_code == 0;
      };
      const bool has_groups = finds(0);
      return finds(1) && has_groups &&
             client.call(wire::OffsetFetchRequest{"x"}, 7).error_code == 0 &&
             client.call(wire::EndTxnRequest{"x"}).error_code == 49;
    }));
  }
  void restart(BrokerOptions options) {
    server.reset();
    options.cluster = cluster != nullptr ? &cluster->node() : nullptr;
    server = Broker::create(*directory, {*storage, *coordination}, std::move(options));
    client = connect();
  }
  Client connect(const std::string& principal = "User:admin", bool is_attached = false) const {
    return {server->connect({principal, "10.0.0.7", "weir.example", 9092, is_attached})};
  }

  weir::testing::MemoryFileSystem disk;
  weir::testing::ManualClock clock{kNow};
  MetricsRegistry metrics;
  std::unique_ptr<LogDirectory> directory;
  std::unique_ptr<SingleNode> cluster;  // null if standalone
  std::unique_ptr<Executor> storage = make_asio_executor(1);
  std::unique_ptr<Executor> coordination = make_asio_executor(1);
  std::unique_ptr<Broker> server;
  Client client;
};

struct BrokerFixture : ::testing::Test, BrokerHost {
  BrokerFixture() : BrokerHost(Deployment::kStandalone) {}
};

// For behavior that a standalone directory and a cluster node share.
struct EachDeployment : ::testing::TestWithParam<Deployment>, BrokerHost {
  EachDeployment() : BrokerHost(GetParam()) {}
};

inline std::string deployment_name(const ::testing::TestParamInfo<Deployment>& info) {
  return info.param == Deployment::kNode ? "Node" : "Standalone";
}

#define WEIR_TEST_EACH_DEPLOYMENT(suite)                                                           \
  INSTANTIATE_TEST_SUITE_P(, suite, ::testing::Values(Deployment::kStandalone, Deployment::kNode), \
                           deployment_name)

}  // namespace weir::log::broker_test
