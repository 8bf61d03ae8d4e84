#pragma once

#include <weir/log/cluster_admin.h>
#include <weir/log/group_admin.h>
#include <weir/log/isolation_level.h>
#include <weir/log/log_monitor.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

// For the weir tool and the console; not a stable API. Link weir::server.

namespace weir::log {

enum class SurveyedOffset { kLogStart, kLocalLogStart, kHighWatermark };

struct SurveyedGroup {
  struct Position {
    TopicPartition partition = {};
    std::optional<Offset> offset = {};     // committed, or the start offset of a share group
    std::optional<std::int64_t> lag = {};  // only the coordinator of a share group knows it
    std::string metadata = {};             // of a committed offset
  };
  GroupDescription description = {};  // `generation` is negative if it is unknown
  std::string type = {};              // "classic", "consumer", "share", "streams"; empty if unknown
  std::int32_t coordinator = -1;
  // The rest is set by describe_groups().
  bool knows_members = false;
  std::vector<Position> positions = {};
  Status failure = {};
};

struct GroupListing {
  std::vector<SurveyedGroup> groups = {};  // by id
  std::vector<std::string> problems = {};  // why further groups may exist
};

struct ReadPosition {
  const PartitionState* partition = nullptr;
  Offset offset = {};
};

// What a consumer reads next.
struct NextRecord {
  Offset offset = {};                       // of the record, or where nothing more is readable
  std::optional<Timestamp> timestamp = {};  // absent if there is no record
};

// Reads the state of a whole log in few requests. Unlike Admin, it does not retry, and a partition,
// group or node that cannot be read does not fail the others. Results are in the order of the
// arguments.
// Threading: thread-safe. Every call may block on disk or network.
class LogSurvey {
 public:
  using Partitions = std::span<const PartitionState* const>;
  template <class T>
  using ByNode = std::map<std::int32_t, Result<T>>;

  // `log` outlives the result, and may be read-only.
  static std::unique_ptr<LogSurvey> of_directory(EmbeddedLog& log);
  // For a server or a cluster, of Weir or Kafka. It does not connect yet. A node that does not answer
  // within two seconds is skipped until it answers again. Errors: as GroupAdmin::open().
  static Result<std::unique_ptr<LogSurvey>> of_servers(const std::string& bootstrap_servers,
                                                       const KafkaOptions& options);
  // For any other log. It knows no nodes, replicas, sizes or share groups, and waits as long as
  // Admin does. `backend` outlives the result.
  static std::unique_ptr<LogSurvey> of_backend(Backend& backend);
  virtual ~LogSurvey() = default;

  // Errors: kUnavailable, kTimedOut, kUnauthorized, kUnsupported.
  virtual Result<ClusterState> cluster() = 0;
  // Sorted; of all topics if `topic` is empty. `replicas` is empty if the placement is unknown.
  virtual Result<std::vector<PartitionState>> partitions(const std::string& topic) = 0;
  virtual Result<std::vector<TopicSetting>> topic_settings(const std::string& topic) = 0;
  // Requires: no partition is named twice.
  virtual std::vector<Result<Offset>> offsets(Partitions partitions, SurveyedOffset which) = 0;
  // Of the live nodes.
  virtual ByNode<ServerUsage> usage() = 0;

  virtual Result<GroupListing> list_groups() = 0;
  // Completes groups of list_groups().
  virtual void describe_groups(std::span<SurveyedGroup> groups) = 0;
  // nullopt where the read failed, or had not begun by `deadline`.
  virtual std::vector<std::optional<NextRecord>> next_records(
      std::span<const ReadPosition> positions, IsolationLevel isolation,
      MonotonicTime deadline) = 0;
};

// Whether the log itself uses the topic, as it does __consumer_offsets.
bool is_log_topic(const std::string& topic);

}  // namespace weir::log
