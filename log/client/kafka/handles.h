#pragma once

#include "log/client/kafka/broker_liveness.h"

#include <weir/runtime/backend.h>

#include <librdkafka/rdkafka.h>

#include <memory>
#include <span>

// Owning pointers and conversions for librdkafka's types. An object that came from a client must be
// destroyed before that client.

namespace weir::log::kafka {

template <auto Destroy>
struct Deleter {
  template <class T>
  void operator()(T* object) const {
    Destroy(object);
  }
};
template <class T, auto Destroy>
using Owned = std::unique_ptr<T, Deleter<Destroy>>;

using ConfPtr = Owned<rd_kafka_conf_t, rd_kafka_conf_destroy>;
using ErrorPtr = Owned<rd_kafka_error_t, rd_kafka_error_destroy>;
using EventPtr = Owned<rd_kafka_event_t, rd_kafka_event_destroy>;
using GroupMetadataPtr =
    Owned<rd_kafka_consumer_group_metadata_t, rd_kafka_consumer_group_metadata_destroy>;
using ListPtr = Owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;
using MetadataPtr = Owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy>;
using QueuePtr = Owned<rd_kafka_queue_t, rd_kafka_queue_destroy>;
using TopicPtr = Owned<rd_kafka_topic_t, rd_kafka_topic_destroy>;

using Code = rd_kafka_resp_err_t;
inline constexpr Code kNoError = RD_KAFKA_RESP_ERR_NO_ERROR;

Errc errc_of(Code code);

// Whether the loaded library, which can be newer than the header, has at least this version.
bool library_is_at_least(int major, int minor, int patch = 0);
// Whether it corrupts its metadata cache when a response has another id for a topic that it knows,
// as 2.4 to 2.9 do (confluentinc/librdkafka, issue 4778).
inline bool library_mishandles_topic_ids() {
  return library_is_at_least(2, 4) && !library_is_at_least(2, 10);
}

inline std::string text_of(const char* text) {
  return text == nullptr ? "" : text;
}

// Rounded up and limited to the range of librdkafka's timeouts.
int to_ms(Duration duration);

// The array returned by one of the `T** get(object, size_t* count)` functions.
template <class Get, class Object>
auto array_of(Get get, const Object* object) {
  std::size_t count = 0;
  auto* first = get(object, &count);
  return std::span(first, count);
}

// Empty for a null list.
std::span<const rd_kafka_topic_partition_t> entries_of(const rd_kafka_topic_partition_list_t* list);
std::vector<TopicPartition> partitions_of(const rd_kafka_topic_partition_list_t* list);
// "host:port" without the brackets of an IPv6 host.
std::string broker_address(std::string server);
BrokerAddresses brokers_of(const rd_kafka_metadata_t& metadata);
// The value for bootstrap.servers.
std::string server_list(const BrokerAddresses& brokers);
// Sorted, without duplicates.
ListPtr partition_list(std::span<const TopicPartition> partitions,
                       std::int64_t offset = RD_KAFKA_OFFSET_INVALID);
ListPtr offset_list(std::span<const PartitionOffset> offsets);

}  // namespace weir::log::kafka
