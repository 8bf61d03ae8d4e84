#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/compression.h>
#include <weir/runtime/record.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

/// @file
/// The interface between programs and a log: the embedded log, Apache Kafka or memory
/// (`<weir/runtime/testing/memory_backend.h>`).
///
/// Only the program chooses the backend. On a remote backend, any call can also fail with
/// `kUnavailable` or `kTimedOut` (both retriable) and with `kUnauthorized`.

namespace weir {

/// Topic settings as text, under Kafka's names, such as `cleanup.policy`.
using TopicConfig = std::map<std::string, std::string>;

/// A topic to create.
struct TopicSpec {
  std::string name;             ///< The topic name.
  std::int32_t partitions = 1;  ///< The number of partitions.
  TopicConfig config;           ///< Settings that override the defaults.
  /// The number of replicas; -1 selects the backend's default. A local log ignores it.
  std::int32_t replication_factor = -1;
};

/// An existing topic.
struct TopicDescription {
  std::string name;                     ///< The topic name.
  Uuid id;                              ///< The topic id; zero if the backend has no ids.
  std::int32_t partitions = 0;          ///< The number of partitions.
  bool internal = false;                ///< Whether it is one of the log's internal topics.
  TopicConfig config;                   ///< The settings that differ from the defaults.
  std::int32_t replication_factor = 1;  ///< The number of replicas.
};

/// The origin of a setting's effective value.
enum class SettingSource {
  kTopic,    ///< Set on the topic, even if it equals the default.
  kDefault,  ///< Not set on the topic.
};

/// One setting of a topic.
struct TopicSetting {
  std::string name;           ///< The setting's name.
  std::string value;          ///< The effective value.
  std::string default_value;  ///< The default; empty if the backend does not know the setting.
  SettingSource source = SettingSource::kDefault;  ///< The origin of `value`.
  std::string doc;                                 ///< A short description.
};

/// What Admin::grow_topic() does with a topic that is ordered by key (`weir.ordered=true`).
enum class OrderedGrowth {
  kRefuse,  ///< Fail.
  kForce    ///< Add the partitions anyway.
};

/// Selects one of a partition's offsets.
enum class OffsetSpec {
  kEarliest,    ///< The log start offset.
  kLatest,      ///< The high watermark.
  kLastStable,  ///< The last stable offset.
  kLogEnd,      ///< The log end offset, which includes unacknowledged records.
};

/// The offsets of a partition.
struct PartitionOffsets {
  Offset log_start;                           ///< The first readable offset.
  Offset high_watermark;                      ///< The offset below which records are visible.
  Offset last_stable;                         ///< The offset below which no transaction is open.
  Offset log_end;                             ///< The offset that the next record will receive.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< The current leader epoch, if known.
};

/// A group's committed position in one partition.
struct CommittedOffset {
  Offset offset;                              ///< The next offset to read.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< The epoch of the last record read, if known.
  std::string metadata;  ///< At most 4,096 bytes (Kafka's `offset.metadata.max.bytes`).

  /// Compares all members.
  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

/// A partition and its committed offset.
using PartitionOffset = std::pair<TopicPartition, CommittedOffset>;

/// One member of a group.
struct GroupMemberDescription {
  std::string member_id;                   ///< The id that the group gave the member.
  std::string instance_id;                 ///< Its `group.instance.id`; empty if it has none.
  std::string client_id;                   ///< Its `client.id`.
  std::string host;                        ///< The host from which it connected.
  std::vector<TopicPartition> partitions;  ///< Its assignment.
};

/// The state and members of a group.
struct GroupDescription {
  std::string group_id;  ///< The group id.
  /// Kafka's name of the state: `Empty`, `PreparingRebalance`, `CompletingRebalance` or `Stable`.
  std::string state;
  std::string protocol_type;    ///< The protocol type; empty if the group only stores offsets.
  std::string assignor;         ///< The name of the assignor in use.
  std::int32_t generation = 0;  ///< The current generation.
  std::vector<GroupMemberDescription> members;  ///< The members.
};

/// One transactional id that the log knows.
struct TransactionListing {
  std::string transactional_id;  ///< The `transactional.id`.
  bool is_open = false;  ///< Whether it has a transaction that is neither committed nor aborted.
};

/// Manages topics and groups, and queries partitions. A backend may lack topic ids, leader epochs
/// or the tombstone horizon; an unknown optional value is `nullopt`.
///
/// Threading: thread-safe. Every call may block on disk or network.
class Admin {
 public:
  virtual ~Admin() = default;

  /// Creates a topic durably.
  ///
  /// Errors: `kTopicExists`, `kInvalidTopic`, `kInvalidConfig`, `kReadOnly`, `kNoSpace`.
  virtual Result<TopicDescription> create_topic(const TopicSpec& spec) = 0;

  /// Describes all topics.
  virtual Result<std::vector<TopicDescription>> list_topics() = 0;

  /// Describes one topic.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Result<TopicDescription> describe_topic(const std::string& name) = 0;

  /// Deletes a topic, its records and every group's offsets for it.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Status delete_topic(const std::string& name) = 0;

  /// Returns the current offsets of a partition.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Result<PartitionOffsets> offsets(const TopicPartition& partition) = 0;

  /// Returns the first offset whose timestamp is at or after `time`, or `nullopt` if there is none.
  virtual Result<std::optional<Offset>> offset_for_time(const TopicPartition& partition,
                                                        Timestamp time) = 0;

  /// Returns the end offset of the largest leader epoch that is at most `epoch` (KIP-101), or
  /// `nullopt` if it is unknown.
  virtual Result<std::optional<Offset>> epoch_end_offset(const TopicPartition& partition,
                                                         LeaderEpoch epoch) = 0;

  /// Returns the offset below which compaction may have removed tombstones, or `nullopt` if it is
  /// unknown.
  virtual Result<std::optional<Offset>> tombstone_horizon(const TopicPartition& partition) = 0;

  /// Durably advances the log start offset to `before`, or to the high watermark if `before` is
  /// `kNoOffset` (Kafka's -1). The log start offset never decreases.
  ///
  /// Errors: `kUnknownTopic`, `kOffsetOutOfRange` (above the high watermark, or negative),
  /// `kInvalidConfig` (the topic's only cleanup policy is compaction).
  virtual Status delete_records(const TopicPartition& partition, Offset before) = 0;

  /// Atomically and durably increases a topic's partition count to `partitions`.
  ///
  /// Existing records do not move, so new records of a key may go to a different partition. A topic
  /// with `weir.ordered=true` therefore grows only with OrderedGrowth::kForce.
  ///
  /// Groups are notified of the new partitions. Sources can be assigned them at once, and continue
  /// to read their current ones. A sink sees them after it calls RecordSink::open_topic() again.
  ///
  /// Errors: `kUnknownTopic`, `kInvalidTopic` (an internal topic), `kInvalidArgument` (the count
  /// does not increase or is too large, or the topic is ordered and growth is not forced).
  virtual Status grow_topic(const std::string& name, std::int32_t partitions,
                            OrderedGrowth ordered) = 0;

  /// Calls grow_topic() with OrderedGrowth::kRefuse.
  Status grow_topic(const std::string& name, std::int32_t partitions) {
    return grow_topic(name, partitions, OrderedGrowth::kRefuse);
  }

  /// Durably applies the settings in `set` and resets those in `remove` to their defaults, like
  /// Kafka's `incrementalAlterConfigs` with `SET` and `DELETE`.
  ///
  /// The change applies from the next append, including in open partitions; stored batches are not
  /// rewritten. If `weir.durability` changes, earlier appends are synced first. Removing a setting
  /// that is not set has no effect.
  ///
  /// Errors: `kUnknownTopic`; `kInvalidConfig`, listing every unknown key, invalid value and key
  /// that is in both lists. Nothing is changed in that case.
  virtual Status alter_topic(const std::string& name, const TopicConfig& set,
                             const std::vector<std::string>& remove) = 0;

  /// Returns every setting that the backend knows, by name, with its effective value for this
  /// topic.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Result<std::vector<TopicSetting>> topic_settings(const std::string& name) = 0;

  /// Returns the ids of the groups that have members or committed offsets, in byte order. Offsets
  /// of deleted or recreated topics do not count.
  virtual Result<std::vector<std::string>> list_groups() = 0;

  /// Returns all committed offsets of a group, sorted by topic and partition; empty if it has none.
  /// To change them, call Group::commit(), which also works without Group::join().
  virtual Result<std::vector<PartitionOffset>> group_offsets(const std::string& group) = 0;

  /// Atomically and durably deletes committed offsets, so that the group starts in those partitions
  /// as if it had never committed. Partitions without an offset are ignored.
  ///
  /// Errors: `kLocked` (a member subscribes to one of the topics; nothing is deleted), `kReadOnly`,
  /// `kNoSpace`, `kIo`.
  virtual Status delete_group_offsets(const std::string& group,
                                      std::span<const TopicPartition> partitions) = 0;

  /// Returns the state and members of a group.
  ///
  /// Errors: `kNotFound`, `kUnsupported` (the backend cannot describe groups).
  virtual Result<GroupDescription> describe_group(const std::string& group) {
    return Error(Errc::kUnsupported, "this log cannot describe group " + group);
  }

  /// Durably deletes a group and all its offsets.
  ///
  /// Errors: `kNotFound`, `kLocked` (it has members), `kReadOnly`, `kUnsupported`.
  virtual Status delete_group(const std::string& group) {
    return Error(Errc::kUnsupported, "this log cannot delete group " + group);
  }

  /// Returns the transactional ids that the log knows; empty if the backend cannot list them.
  virtual Result<std::vector<TransactionListing>> list_transactions() {
    return std::vector<TransactionListing>();
  }

  /// Returns offsets() for several partitions, in the order given. A remote backend batches the
  /// requests.
  virtual Result<std::vector<PartitionOffsets>> list_partition_offsets(
      std::span<const TopicPartition> partitions);

  /// Returns only the high watermarks of list_partition_offsets(), with a third of its requests.
  virtual Result<std::vector<Offset>> list_high_watermarks(
      std::span<const TopicPartition> partitions);

  /// Calls delete_records() for several partitions, each with its `before`. A remote backend sends
  /// one request to each leader. After an error, some of the partitions may have been changed.
  virtual Status delete_partition_records(
      std::span<const std::pair<TopicPartition, Offset>> partitions);
};

/// Identifies a group member in a transaction. Pass it on unchanged.
struct GroupMetadata {
  std::string group_id;          ///< The group id.
  std::int32_t generation = -1;  ///< The generation that the member belongs to.
  std::string member_id;         ///< The id that the group gave the member.
  std::string instance_id = {};  ///< Its `group.instance.id`; empty if it has none.
};

/// Receives changes of a member's assignment.
///
/// Threading: called from Group::poll() on the caller's thread.
class GroupListener {
 public:
  virtual ~GroupListener() = default;

  /// Called when partitions have been assigned to this member.
  virtual void on_assigned(std::span<const TopicPartition> partitions) = 0;

  /// Called before this member gives up partitions. It can still commit their offsets.
  virtual void on_revoked(std::span<const TopicPartition> partitions) = 0;

  /// Called when another member already owns the partitions. Do not commit their offsets.
  virtual void on_lost(std::span<const TopicPartition> partitions) = 0;
};

/// A custom partition assignor, run by the group's leader. Members that have no assignor with the
/// same name cannot join.
///
/// Threading: called from Group::poll().
class GroupAssignor {
 public:
  /// The subscription of one member.
  struct Member {
    std::string member_id;              ///< The id that the group gave the member.
    std::string instance_id;            ///< Its `group.instance.id`; empty if it has none.
    std::vector<std::string> topics;    ///< The topics that it subscribes to.
    std::string user_data;              ///< The bytes that it passed to Group::join().
    std::vector<TopicPartition> owned;  ///< The partitions that it currently owns.
  };

  /// The assignment of one member.
  struct Assigned {
    std::vector<TopicPartition> partitions;  ///< Its partitions.
    std::string user_data;  ///< Bytes that it receives from Group::assigned_user_data().
  };
  virtual ~GroupAssignor() = default;

  /// Returns the assignor's protocol name.
  virtual std::string name() const = 0;

  /// Returns whether members keep their partitions during a rebalance. If so, assign() must not
  /// assign a partition that another member still owns; the rebalance after its revocation assigns
  /// it.
  virtual bool is_cooperative() const = 0;

  /// Returns the assignments by member id. `topics` has the partition count of every existing
  /// topic. Group::poll() fails with `kInvalidArgument` if a partition does not exist, is assigned
  /// twice or is assigned to an unknown member.
  virtual std::map<std::string, Assigned> assign(const std::map<std::string, std::int32_t>& topics,
                                                 const std::vector<Member>& members) = 0;
};

/// The settings of a group member, with Kafka's consumer setting names.
struct GroupOptions {
  std::string client_id;  ///< `client.id`: names the client.
  /// `group.instance.id`: makes the member static, so that it keeps its partitions across a
  /// restart. Empty for a dynamic member.
  std::string instance_id;
  /// `partition.assignment.strategy`, in order of preference; empty selects the backend's default.
  /// The member cannot join a group whose members use only other assignors.
  std::vector<std::string> assignors;
  /// A custom assignor that replaces `assignors`. It must outlive the group.
  GroupAssignor* assignor = nullptr;
  /// `session.timeout.ms`: how long the member may be unreachable before it is removed.
  Duration session_timeout = std::chrono::seconds(45);
  /// `max.poll.interval.ms`: the longest time between polls before the member is removed.
  Duration max_poll_interval = std::chrono::minutes(5);
  /// If `assignors` is empty, selects `cooperative-sticky`, or `range` while the other members
  /// support only that.
  bool prefers_cooperative = false;
};

/// The membership and committed offsets of one consumer group.
///
/// Threading: confined to one thread at a time.
class Group {
 public:
  virtual ~Group() = default;

  /// Joins the group and subscribes to `topics`. `user_data` is sent with the subscription and is
  /// opaque to the backend.
  virtual Status join(std::vector<std::string> topics, std::string user_data,
                      GroupListener& listener) = 0;

  /// Runs pending listener callbacks. Returns at once if there are none.
  ///
  /// Errors: `kFenced` (another member now has this `group.instance.id`), `kInvalidConfig` (the
  /// group rejects a setting), and those of the log.
  virtual Status poll() = 0;

  /// Leaves the group.
  virtual Status leave() = 0;

  /// Commits offsets atomically and durably.
  ///
  /// Errors: `kFenced`, `kNoSpace`, `kIo`, `kUnknownTopic`; `kTimedOut` during a rebalance (call
  /// poll() and retry).
  virtual Status commit(std::span<const std::pair<TopicPartition, CommittedOffset>> offsets) = 0;

  /// Returns the committed offsets in the order given, with `nullopt` where there is none.
  virtual Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) = 0;

  /// Like committed(), but fails while an open transaction may commit one of the offsets. This
  /// keeps `read_committed` readers from reprocessing that transaction's input (KIP-447).
  ///
  /// Errors: `kUnstableOffset` (retriable).
  virtual Result<std::vector<std::optional<CommittedOffset>>> committed_stable(
      std::span<const TopicPartition> partitions) {
    return committed(partitions);
  }

  /// Returns this member's identity, for RecordSink::send_offsets().
  virtual GroupMetadata metadata() const = 0;

  /// Returns the user data that the leader's assignor sent with this member's assignment.
  virtual std::string assigned_user_data() const { return {}; }

  /// Sets a function, possibly empty, that is called on any thread when poll() has work. Call this
  /// once, before join().
  // NOLINTNEXTLINE(performance-unnecessary-value-param): an override keeps it
  virtual void set_waker(std::function<void()> /*waker*/) {}

  /// Returns for how long from now no other member can receive this member's partitions. Zero means
  /// that ownership is uncertain: call poll() and ask again. It neither blocks nor calls the
  /// listener, and the listener may call it. The default suits a log that never removes members.
  virtual Duration assured_time() { return Duration::max(); }
};

/// Reads the partitions that the caller assigns to it.
///
/// Threading: confined to one thread at a time, except for wakeup().
class RecordSource {
 public:
  virtual ~RecordSource() = default;

  /// Replaces the assignment. Other methods identify a partition by its index in `partitions`. A
  /// topic that does not exist yet is not an error, and returns nothing until it is created.
  /// Positions are unset until seek() is called.
  virtual Status assign(std::vector<TopicPartition> partitions) = 0;

  /// Sets the next offset to fetch from a partition.
  virtual Status seek(std::uint32_t assignment, Offset offset) = 0;

  /// Returns the next offset to fetch from a partition.
  virtual Offset position(std::uint32_t assignment) const = 0;

  /// Stops returning blocks of a partition. Records that were already fetched are not lost.
  virtual void pause(std::uint32_t assignment) = 0;

  /// Resumes a paused partition.
  virtual void resume(std::uint32_t assignment) = 0;

  /// Returns whole batches below the high watermark, or below the last stable offset with
  /// `read_committed`. It visits partitions in round-robin order and returns at most about
  /// SourceOptions::poll_bytes_max bytes. It waits up to `timeout` for the first batch, and returns
  /// an empty vector if none arrives. Blocks stay valid for as long as the caller keeps them.
  virtual Result<std::vector<RecordBlock>> poll(Duration timeout) = 0;

  /// Returns whether the last poll() read the partition to its end; false if that poll did not
  /// visit it. The result does not change while the partition is paused.
  virtual bool at_end(std::uint32_t assignment) const = 0;

  /// Makes the current or next poll() return at once. Thread-safe.
  virtual void wakeup() = 0;
};

/// The handle of a topic that a sink has opened.
using SinkTopic = std::uint32_t;

/// The result of RecordSink::open_topic().
struct SinkTopicInfo {
  SinkTopic handle = 0;         ///< The handle to pass to RecordSink::send().
  std::int32_t partitions = 0;  ///< The partition count when the topic was opened.
  Uuid id;                      ///< The topic id.
};

/// A partition that was written since the previous RecordSink::flush().
struct FlushedPartition {
  SinkTopic topic = 0;                        ///< The topic's handle.
  PartitionId partition;                      ///< The partition.
  Offset end_offset;                          ///< The offset after the last record sent.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< The leader epoch, if known.
};

/// How a transaction ended.
enum class TransactionOutcome {
  kCommitted,  ///< It was committed.
  kAborted,    ///< It was aborted.
  kFenced,     ///< The sink was fenced and must be replaced.
  kUnknown     ///< The outcome is not known yet; see RecordSink::end().
};

/// Writes records. The records of a partition keep the order in which they were sent.
///
/// Threading: confined to one thread at a time.
class RecordSink {
 public:
  virtual ~RecordSink() = default;

  /// Opens a topic for writing. A handle keeps the partition count that it was opened with, so call
  /// this again after the topic grows.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Result<SinkTopicInfo> open_topic(const std::string& name) = 0;

  /// Checks whether send() would reject the record itself, without sending it. This lets a caller
  /// accept several records or none. It succeeds if the backend cannot tell, and leaves other
  /// errors to send().
  ///
  /// Errors: `kRecordTooLarge`, `kInvalidRecord`, `kInvalidTimestamp`.
  virtual Status check(SinkTopic /*topic*/, PartitionId /*partition*/,
                       const RecordRef& /*record*/) {
    return {};
  }

  /// Encodes the records into the partition's open batch. Their bytes may be reused when it
  /// returns. It blocks for at most `max.block.ms` while the buffer (`buffer.memory`) is full.
  ///
  /// Errors: `kRecordTooLarge`, `kInvalidRecord` or `kInvalidTimestamp` (that record and the later
  /// ones were not accepted), `kTimedOut` (the buffer stayed full), `kIo`, `kNoSpace`,
  /// `kUnknownTopic` (the topic was deleted). A failed append is reported by the next call, or at
  /// the latest by flush().
  virtual Status send(SinkTopic topic, PartitionId partition,
                      std::span<const RecordRef> records) = 0;

  /// Sends the open batches and waits until all records are acknowledged, which with `acks=all`
  /// means that they are below the high watermark. Returns the partitions written since the last
  /// flush().
  virtual Result<std::vector<FlushedPartition>> flush() = 0;

  /// Begins a transaction. A sink has at most one open transaction. `read_committed` readers see
  /// all records sent until end() once it commits, and none of them otherwise.
  ///
  /// Errors: `kUnsupported` (the backend has no transactions), `kInvalidArgument` (there is no
  /// transactional id, or a transaction is open), `kFenced` (a newer sink has the transactional id;
  /// close this one).
  virtual Status begin() = 0;

  /// Adds a group's offsets to the transaction. They take effect when it commits.
  ///
  /// Errors: `kFenced`, also if `group` no longer identifies a current member. After `kFenced`,
  /// call `end(false)`: `kAborted` means that the sink is still usable, and `kFenced` that it must
  /// be replaced.
  virtual Status send_offsets(std::span<const std::pair<TopicPartition, CommittedOffset>> offsets,
                              const GroupMetadata& group) = 0;

  /// Commits or aborts the transaction. A commit is durable together with all its records and needs
  /// no flush(). After `kUnknown`, call end() with the same argument, or begin(), to resolve the
  /// outcome.
  ///
  /// Errors: an error changes nothing. Call end() again, with false if a record could not be sent.
  virtual Result<TransactionOutcome> end(bool commit) = 0;
};

/// Options for Backend::make_source().
struct SourceOptions {
  std::size_t poll_bytes_max = 1U << 20U;  ///< The approximate size limit of one poll.
  /// `max.partition.fetch.bytes`: the size limit of one fetch from one partition.
  std::size_t partition_bytes_max = 1U << 20U;
  bool read_committed = false;  ///< Whether to hide the records of aborted and open transactions.
  bool check_crcs = true;  ///< `check.crcs`: whether to verify the CRCs of batches read from disk.
  /// Topics that are read with `read_committed` even if `read_committed` is false.
  std::vector<std::string> read_committed_topics = {};
};

/// The outcome of one record that a sink accepted.
struct DeliveryReport {
  std::uint64_t sequence = 0;  ///< The number of records that the sink accepted before this one.
  Offset offset = kNoOffset;   ///< The record's offset, if known.
  Timestamp timestamp = kNoTimestamp;  ///< The record's timestamp, if known.
  Status status;                       ///< Whether the record was delivered.
};

/// Options for Backend::make_sink().
struct SinkOptions {
  std::string client_id;                 ///< `client.id`: names the client.
  std::size_t batch_bytes = 64U << 10U;  ///< `batch.size`: the target size of a batch.
  /// `buffer.memory`: the limit on unacknowledged bytes.
  std::size_t buffer_bytes_max = 32U << 20U;
  /// `max.block.ms`: the longest wait for buffer space.
  Duration block_max = std::chrono::seconds(60);
  /// True selects `acks=all`. False selects `acks=1`, which acknowledges a record when it is
  /// appended.
  bool acks_all = true;
  Compression compression;  ///< `compression.type` and its level.
  /// Whether RecordSink::send() validates timestamps. Set it to false if the caller validated each
  /// record on accepting it, with RecordSink::check() or TimestampBounds. A record that had to wait
  /// is then not rejected as too old.
  bool checks_timestamps = true;
  std::string transactional_id;  ///< `transactional.id`; empty disables transactions.
  /// `transaction.timeout.ms`: after this time, an open transaction is aborted and its sink is
  /// fenced.
  Duration transaction_timeout = std::chrono::minutes(1);

  /// `delivery.timeout.ms` of a remote backend. Zero retries until the sink is destroyed or its
  /// transaction times out.
  Duration delivery_timeout = Duration::zero();
  /// Called from the sink's methods by a backend where the records between two flushes can get
  /// nonconsecutive offsets or fail individually. flush() does not repeat the errors reported here.
  std::function<void(const DeliveryReport&)> on_delivery = {};
};

/// A log of any kind, and the factory of its clients.
///
/// Ownership: it must outlive the objects that it creates.
///
/// Threading: thread-safe.
class Backend {
 public:
  virtual ~Backend() = default;

  /// Returns the interface that manages topics and groups.
  virtual Admin& admin() = 0;

  /// Creates a source with no assigned partitions.
  virtual Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) = 0;

  /// Creates a sink.
  virtual Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) = 0;

  /// Creates a handle for a group, without joining it.
  virtual Result<std::unique_ptr<Group>> make_group(const std::string& group_id) = 0;

  /// Like make_group(), with member settings. By default it ignores the settings, but rejects a
  /// `group.instance.id` or a custom assignor.
  ///
  /// Errors: `kUnsupported`, `kInvalidConfig`, and those of make_group().
  virtual Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                           const GroupOptions& options) {
    if (!options.instance_id.empty() || options.assignor != nullptr) {
      return Error(Errc::kUnsupported,
                   "this log's groups have no group.instance.id and no assignor of one's own");
    }
    return make_group(group_id);
  }

  /// Returns whether other processes can use this log at the same time.
  virtual bool is_shared() const { return false; }
};

}  // namespace weir
