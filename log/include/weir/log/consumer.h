#pragma once

#include <weir/log/isolation_level.h>
#include <weir/log/typed_record.h>
#include <weir/runtime/backend.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

/// @file
/// A consumer with the semantics of Kafka's, for any Backend.

namespace weir::log {

class CommitQueue;
class ConsumerGrowth;
class Fetches;
struct OffsetReset;

/// The settings of a Consumer. parse() reads them under Kafka's names.
struct ConsumerOptions {
  /// `group.id`. If it is empty, there is no group and nothing is committed.
  std::string group_id;
  /// `auto.offset.reset`: `earliest`, `latest`, `none` or `by_duration:PnDTnHnMn.nS`.
  std::string auto_offset_reset = "latest";
  bool auto_commit = true;  ///< `enable.auto.commit`; ignored without a group.
  /// `auto.commit.interval.ms`: the time between automatic commits.
  Duration auto_commit_interval = std::chrono::seconds(5);
  /// `max.poll.records`: the most records that one poll returns.
  std::size_t poll_records_max = 500;
  /// `isolation.level`: which transactional records are visible.
  IsolationLevel isolation_level = IsolationLevel::kReadUncommitted;
  /// `fetch.max.bytes`: the size limit of one fetch. The first batch is always returned whole. The
  /// default is about what one poll returns, so that fetched records are still in the CPU cache.
  std::size_t poll_bytes_max = 64U << 10U;
  /// `max.partition.fetch.bytes`: the size limit of one fetch from one partition.
  std::size_t partition_bytes_max = 1U << 20U;
  bool check_crcs = true;  ///< `check.crcs`: whether to verify the CRCs of batches.
  /// `partition.assignment.strategy`, in order of preference: `range`, `roundrobin` or
  /// `cooperative-sticky`. The members of a group must have one in common. Kafka's default is
  /// `range` and `cooperative-sticky`.
  std::vector<std::string> assignors = {"cooperative-sticky"};
  /// `group.instance.id`: makes the consumer a static member, which keeps its partitions across a
  /// restart. Empty for a dynamic member.
  std::string instance_id;
  std::string client_id;  ///< `client.id`: names the client.
  /// `session.timeout.ms`: how long the member may be unreachable before it is removed.
  Duration session_timeout = std::chrono::seconds(45);
  /// `max.poll.interval.ms`: the longest time between polls before the member is removed.
  Duration max_poll_interval = std::chrono::minutes(5);
  /// The clock for automatic commits and `by_duration`; null selects the system clock.
  const Clock* clock = nullptr;
  /// The schema registry and its settings, for the serdes of typed records.
  std::shared_ptr<const SerdeEnvironment> serde_environment = {};

  /// Parses settings under Kafka's names.
  ///
  /// Errors: `kInvalidConfig`, listing every problem.
  static Result<ConsumerOptions> parse(const std::map<std::string, std::string>& settings);
};

/// Offsets to commit, by partition.
using ConsumerOffsets = std::map<TopicPartition, CommittedOffset>;

/// Receives the offsets and the result of Consumer::commit_async().
using CommitCallback = std::function<void(const ConsumerOffsets&, const Status&)>;

/// The record that a search by timestamp found.
struct OffsetAndTimestamp {
  Offset offset;                              ///< The record's offset.
  Timestamp timestamp = kNoTimestamp;         ///< The record's timestamp.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< Its leader epoch, if known.

  /// Compares all members.
  friend bool operator==(const OffsetAndTimestamp&, const OffsetAndTimestamp&) = default;
};

/// Records of one partition from one poll: a record batch, or part of one if `max.poll.records`
/// applies.
struct ConsumerBatch {
  /// The partition; valid for as long as the consumer lives.
  const TopicPartition* partition = nullptr;
  std::span<const RecordView> records;        ///< The records; never empty.
  Offset next_offset;                         ///< The position after these records.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< Their leader epoch, if known.
  Offset high_watermark;                      ///< The high watermark at the time of the fetch.
  std::shared_ptr<const RecordBlock> block;   ///< Keeps the records' bytes alive.
};

/// A borrowed record and its partition.
struct ConsumerRecord {
  const TopicPartition& partition;  ///< The partition.
  const RecordView& record;         ///< The record.
};

/// The result of one poll. Iterate over its batches or its records:
///
///     for (const auto& [partition, record] : *consumer->poll(timeout)) { use(record.value); }
///
/// Ownership: views are valid for as long as this object, or a copy of their batch, lives.
///
/// Threading: immutable.
class ConsumerRecords {
 public:
  ConsumerRecords() = default;

  /// Takes ownership of `batches`.
  explicit ConsumerRecords(std::vector<ConsumerBatch> batches) : batches_(std::move(batches)) {}

  /// Returns the batches.
  const std::vector<ConsumerBatch>& batches() const& { return batches_; }

  /// Returns a copy of the batches, which outlives this temporary.
  std::vector<ConsumerBatch> batches() && { return batches_; }

  /// Returns whether there are no records.
  bool empty() const { return batches_.empty(); }

  /// Returns the number of records.
  std::size_t count() const;

  /// Iterates over the records of all batches.
  class Iterator {
   public:
    /// The element type.
    using value_type = ConsumerRecord;

    /// The distance type.
    using difference_type = std::ptrdiff_t;

    /// Points to the first record of `batch`.
    explicit Iterator(const ConsumerBatch* batch) : batch_(batch) {}

    /// Returns the current record.
    ConsumerRecord operator*() const { return {*batch_->partition, batch_->records[index_]}; }

    /// Advances to the next record.
    Iterator& operator++() {
      if (++index_ == batch_->records.size()) {
        ++batch_;
        index_ = 0;
      }
      return *this;
    }

    /// Compares positions.
    bool operator==(const Iterator&) const = default;

   private:
    const ConsumerBatch* batch_;
    std::size_t index_ = 0;
  };

  /// Returns an iterator to the first record.
  Iterator begin() const { return Iterator(batches_.data()); }

  /// Returns the past-the-end iterator.
  Iterator end() const { return Iterator(batches_.data() + batches_.size()); }

 private:
  std::vector<ConsumerBatch> batches_;
};

/// Reads partitions in offset order from any Backend. It behaves like Kafka's `KafkaConsumer`,
/// except where noted.
///
/// A partition's position is the offset of the next record that poll() returns. The first poll() or
/// position() sets it to the committed offset or, if there is none, according to
/// `auto.offset.reset`. If the leader epoch of a committed offset ended below that offset, the
/// position moves back to the end of the epoch (KIP-320). A position outside the log is reset
/// according to `auto.offset.reset`. Both corrections are logged.
///
/// A partition that was added to a topic is not read until the earlier records of its keys are
/// finished: poll() has returned them or, if another member owns them, the group has committed
/// them. See `docs/reference/clients.md`.
///
/// Bounds: it buffers at most `fetch.max.bytes` that poll() has not returned, plus
/// `max.partition.fetch.bytes` for each paused partition.
///
/// Threading: confined to one thread at a time, except for wakeup().
class Consumer {
 public:
  /// Creates a consumer. `backend` must outlive it.
  ///
  /// Errors: `kInvalidConfig`.
  static Result<std::unique_ptr<Consumer>> open(Backend& backend, ConsumerOptions options = {});

  /// Destroys the consumer without committing, as a crash would. Call close() first.
  ~Consumer();
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  /// Reads these partitions without joining the group. Partitions that were already assigned keep
  /// their position and pause state. With automatic commit, the current positions are committed
  /// first.
  ///
  /// Errors: `kInvalidArgument` if the consumer is subscribed.
  Status assign(const std::vector<TopicPartition>& partitions);

  /// Assigns all current partitions of a `Topic<K, V>`.
  ///
  /// Errors: `kUnknownTopic`, and those of the other overload.
  template <TypedTopic T>
  Status assign(const T& topic) {
    return assign_topic(std::string(topic.name));
  }

  /// Joins the group, which divides the partitions of its members' topics among them, including
  /// topics that are created later. Partitions are assigned during poll(). A consumer that does not
  /// poll for `max.poll.interval.ms` loses its partitions. When a static member
  /// (`group.instance.id`) closes, its partitions stay reserved for `session.timeout.ms`.
  ///
  /// `listener` may be null, and must otherwise outlive the subscription. It is called from poll(),
  /// unsubscribe() and close(), and may use this consumer:
  /// - In `on_assigned`, seek() overrides the committed offset.
  /// - In `on_revoked`, commit the partitions' offsets. Automatic commit has already done so.
  /// - In `on_lost`, do not commit: the topic was deleted, or another member owns the partitions.
  ///
  /// Errors: `kInvalidArgument` (there is no `group.id`, or assign() was used).
  Status subscribe(std::vector<std::string> topics, GroupListener* listener = nullptr);

  /// Subscribes to one `Topic<K, V>`.
  template <TypedTopic T>
  Status subscribe(const T& topic, GroupListener* listener = nullptr) {
    return subscribe(std::vector<std::string>{std::string(topic.name)}, listener);
  }

  /// Ends the assignment or subscription. With automatic commit, the positions are committed first.
  Status unsubscribe();

  /// Returns the assigned partitions.
  std::vector<TopicPartition> assignment() const;

  /// Returns the subscribed topics.
  const std::vector<std::string>& subscription() const { return topics_; }

  /// Returns this member's identity, for transactions that commit its offsets.
  ///
  /// Errors: `kInvalidArgument` (there is no `group.id`).
  Result<GroupMetadata> group_metadata() const;

  /// Returns at most `max.poll.records` records, waiting up to `timeout` for the first. Later polls
  /// return the rest of a fetch. Records count as processed, and may be committed automatically,
  /// when poll() is called again.
  ///
  /// A partition's error is returned at once, and again by every poll that has no records to
  /// return, until the partition is repositioned, paused or unassigned. No records of other
  /// partitions are lost.
  ///
  /// Errors: `kOffsetOutOfRange` (`auto.offset.reset` is `none`), `kUnknownTopic` (the topic does
  /// not exist or was deleted; not while subscribed), `kCorrupt`, `kIo`, `kInvalidArgument`
  /// (nothing is assigned), `kClosed`. From the group: `kFenced` (another member now has this
  /// `group.instance.id`), `kInvalidConfig` (no common `partition.assignment.strategy`, or
  /// `session.timeout.ms` is out of range), `kLocked` (`group.max.size` is reached), `kNoSpace`.
  Result<ConsumerRecords> poll(Duration timeout);

  /// Polls and decodes records with the serdes of a `Topic<K, V>`. A record that cannot be decoded
  /// is never skipped or committed: the records before it are returned, the next poll fails, and
  /// its partition stays at that record until seek(). After a serde outage, the next poll retries
  /// the record.
  ///
  /// Errors: those of the untyped poll() and of decode().
  template <TypedTopic T>
  Result<std::vector<RecordOf<T>>> poll(const T& topic, Duration timeout) {
    std::vector<RecordOf<T>> records;
    const auto take = [&](const TopicPartition& partition, const RecordView& record) -> Status {
      WEIR_TRY_ASSIGN(RecordOf<T> decoded, decode(topic, partition, record));
      records.push_back(std::move(decoded));
      return {};
    };
    WEIR_TRY(poll_each(timeout, take));
    return records;
  }

  /// Makes the current or next poll() return at once with no records. Thread-safe.
  void wakeup();

  /// Sets the position of a partition.
  ///
  /// Errors: `kInvalidArgument` (the partition is not assigned), `kClosed`.
  Status seek(const TopicPartition& partition, Offset offset);

  ///@{
  /// Moves the partitions, or all assigned ones if the list is empty, to their beginning or end. As
  /// in Kafka, the offset is looked up by the next poll() or position().
  ///
  /// Errors: as for seek().
  Status seek_to_beginning(const std::vector<TopicPartition>& partitions = {});
  Status seek_to_end(const std::vector<TopicPartition>& partitions = {});
  ///@}

  /// Moves to the first record at or after `time`, or to the end if there is none. The offset is
  /// looked up at once.
  ///
  /// Errors: `kUnknownTopic`, and those of seek().
  Status seek_to_time(const TopicPartition& partition, Timestamp time);

  /// Stops returning records of these partitions. Records that were already fetched are kept.
  ///
  /// Errors: as for seek().
  Status pause(const std::vector<TopicPartition>& partitions);

  /// Resumes paused partitions.
  ///
  /// Errors: as for seek().
  Status resume(const std::vector<TopicPartition>& partitions);

  /// Returns the paused partitions.
  std::vector<TopicPartition> paused() const;

  /// Calls log::decode() with this consumer's `serde_environment`.
  template <TypedTopic T>
  Result<RecordOf<T>> decode(const T& topic, const TopicPartition& partition,
                             const RecordView& record) {
    return log::decode(topic, partition, record, &serdes_);
  }

  /// Returns the offset of the next record that poll() returns from the partition.
  ///
  /// Errors: `kInvalidArgument` (it is not assigned); those of poll() if the position must be
  /// looked up.
  Result<Offset> position(const TopicPartition& partition);

  /// Returns all known positions, which are the offsets that commit() would commit.
  ///
  /// Errors: `kUnknownTopic`.
  Result<ConsumerOffsets> positions();

  /// Returns the distance from the position to the offset that end_offsets() reports, not counting
  /// deleted records (Kafka's `currentLag`).
  Result<std::int64_t> current_lag(const TopicPartition& partition);

  /// Returns the group's lag as defined by lag_between(), or `nullopt` if it has no committed
  /// offset.
  Result<std::optional<std::int64_t>> committed_lag(const TopicPartition& partition);

  /// Returns the log start offsets. The partitions need not be assigned.
  ///
  /// Errors: `kUnknownTopic`.
  Result<std::map<TopicPartition, Offset>> beginning_offsets(
      const std::vector<TopicPartition>& partitions);

  /// Returns the high watermarks, or the last stable offsets with `read_committed`. The partitions
  /// need not be assigned.
  ///
  /// Errors: `kUnknownTopic`.
  Result<std::map<TopicPartition, Offset>> end_offsets(
      const std::vector<TopicPartition>& partitions);

  /// Finds and reads the first record of each partition, in offset order, whose timestamp is at or
  /// after the given time. The result is `nullopt` where there is none.
  Result<std::map<TopicPartition, std::optional<OffsetAndTimestamp>>> offsets_for_times(
      const std::map<TopicPartition, Timestamp>& times);

  /// Durably commits the positions, so that every record that poll() returned counts as processed.
  /// It first waits for earlier asynchronous commits.
  ///
  /// Errors: `kInvalidArgument` (there is no `group.id`), `kFenced` (the consumer is not or no
  /// longer a member, or it never subscribed and the group has members), `kTimedOut` (the disk does
  /// not respond, or the group is rebalancing: call poll() and retry), `kUnknownTopic`, `kNoSpace`,
  /// `kIo`.
  Status commit();

  /// Like commit(), for the given offsets. Each is the offset of the next record to read, with at
  /// most 4,096 bytes of metadata.
  Status commit(const ConsumerOffsets& offsets);

  ///@{
  /// Starts a commit of the positions or of `offsets`, and returns without waiting. A consumer's
  /// commits complete in call order. `done` runs in that order on the caller's thread, during a
  /// later poll, commit or close().
  Status commit_async(CommitCallback done = {});
  Status commit_async(ConsumerOffsets offsets, CommitCallback done = {});
  ///@}

  ///@{
  /// Returns committed offsets, after waiting for asynchronous commits. The result is `nullopt` if
  /// there is no offset or no group.
  Result<std::optional<CommittedOffset>> committed(const TopicPartition& partition);
  Result<std::map<TopicPartition, std::optional<CommittedOffset>>> committed(
      const std::vector<TopicPartition>& partitions);
  ///@}

  /// Commits the positions if automatic commit is enabled, waits for asynchronous commits, runs
  /// their callbacks and leaves the group. Later calls return `kClosed`. Idempotent.
  Status close();

 private:
  class Membership;

  Consumer(Backend& backend, ConsumerOptions options, const OffsetReset& reset,
           std::unique_ptr<RecordSource> source, std::unique_ptr<Group> group);
  Status check_open() const;
  Status check_group(const char* action) const;
  Status assign_topic(const std::string& topic);
  // Passes the records of one poll to `take`. A partition stops at the first record it rejects.
  Status poll_each(Duration timeout,
                   const std::function<Status(const TopicPartition&, const RecordView&)>& take);
  Status take_rejection();
  Status poll_group();
  // Returns true if a position was corrected, so that another fetch may return records.
  Result<bool> fetch(Duration timeout);
  Status recover_position(std::uint32_t index, const Error& error);
  Duration wait_limit(Duration left) const;

  // Looks up missing positions. A failure is stored with its partition, and returned if it is new.
  Status find_positions();
  Status find_positions(std::span<const std::uint32_t> indices);
  Status find_position(std::uint32_t index, const std::optional<CommittedOffset>& committed);
  Status start_at_committed(std::uint32_t index, const CommittedOffset& committed);
  Status reset_position(std::uint32_t index, const std::string& why);
  Result<std::optional<OffsetAndTimestamp>> offset_for_time(RecordSource& reader,
                                                            const TopicPartition& partition,
                                                            Timestamp time);

  Status check_topic(const TopicPartition& partition, const Uuid& read_id);
  ConsumerOffsets uncommitted();
  void note_committed(const ConsumerOffsets& offsets);
  bool commits_automatically() const;
  void auto_commit_if_due();
  // Called before partitions are released. A failure is also logged.
  Status auto_commit_now();
  Status stop_reading();

  Backend& backend_;
  const ConsumerOptions options_;
  weir::internal::ClientSerdes serdes_{options_.serde_environment};
  const Clock& clock_;
  const std::unique_ptr<const OffsetReset> reset_;
  std::unique_ptr<RecordSource> source_;
  std::unique_ptr<Group> group_;          // null: no group.id
  std::unique_ptr<CommitQueue> commits_;  // null: no group.id; declared after group_, which it uses
  std::unique_ptr<Fetches> fetches_;
  std::unique_ptr<ConsumerGrowth> growth_;
  std::unique_ptr<Membership> membership_;  // null: not subscribed
  std::vector<std::string> topics_;         // subscribed
  std::set<TopicPartition> rejected_;       // stopped by poll_each() and not yet reported
  MonotonicTime next_auto_commit_{};
  std::atomic<bool> woken_{false};
  bool closed_ = false;
};

}  // namespace weir::log
