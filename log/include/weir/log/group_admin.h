#pragma once

#include <weir/log/embedded_log.h>
#include <weir/log/kafka_backend.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

// Inspects consumer groups (KIP-848) and share groups (KIP-932), which Admin does not tell from
// classic groups, and cannot describe with every version of librdkafka. Link weir::server.

namespace weir::log {

struct TypedGroup {
  enum class Type { kConsumer, kShare };
  Type type = Type::kConsumer;
  GroupDescription description = {};  // `generation` is the group epoch
};

// The progress of a share group in one partition.
struct ShareGroupOffset {
  TopicPartition partition = {};
  std::optional<Offset> start = {};      // absent until the group has fetched the partition
  std::optional<std::int64_t> lag = {};  // records from `start` on that are not finished
};

// Admin::delete_group() deletes groups of every type.
//
// Threading: confined to one thread at a time. Every call may block on disk or network.
// Errors: kUnavailable, kTimedOut, kUnauthorized, and those of the disk.
class GroupAdmin {
 public:
  // `log` outlives the result, and may be read-only.
  static std::unique_ptr<GroupAdmin> open(EmbeddedLog& log);
  // For a server or a cluster, of Weir or Kafka. It does not connect. Errors: kInvalidConfig, also
  // for the security settings that ClusterAdmin does not support.
  static Result<std::unique_ptr<GroupAdmin>> open(const std::string& bootstrap_servers,
                                                  const KafkaOptions& options = {});
  // For the process that holds the data directory `path` as a SharedLog or a server.
  static Result<std::unique_ptr<GroupAdmin>> attach(const std::string& path);
  virtual ~GroupAdmin() = default;

  // The ids of the share groups, sorted. Admin::list_groups() has the other types.
  virtual Result<std::vector<std::string>> list_share_groups() = 0;
  // nullopt if the group is classic or does not exist.
  virtual Result<std::optional<TypedGroup>> describe(const std::string& group) = 0;
  // Sorted by partition.
  virtual Result<std::vector<ShareGroupOffset>> share_offsets(const std::string& group) = 0;
  // Sets start offsets and forgets the delivery state. Creates the share group if it is missing.
  // Errors: kLocked (it has members), kInvalidArgument (it is of another type), kUnknownTopic,
  // kUnsupported, kReadOnly.
  virtual Status reset_share_offsets(const std::string& group,
                                     std::span<const std::pair<TopicPartition, Offset>> starts) = 0;
};

}  // namespace weir::log
