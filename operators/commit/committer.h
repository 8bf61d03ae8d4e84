#pragma once

#include "operators/commit/schema_archive.h"
#include "operators/commit/sent_records.h"
#include "operators/commit/store_lifecycle.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/keyed_sink.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Whether the error says that a newer producer, a newer group generation or the transaction
// timeout has invalidated the writer.
inline bool is_fence(Errc code) {
  return code == Errc::kFenced || code == Errc::kInvalidProducerEpoch;
}

// The commit protocol of tasks, sessions and the test driver (docs/reference/guarantees.md).
//
// It is the sink for everything its owner writes. Topics that join the transaction go to a
// transactional producer, the others to a plain one that is flushed before the offsets commit. A
// transaction begins with its first record or offset, so an idle owner writes nothing. Without a
// transactional producer, offsets are committed through the group. Schemas that the records may
// refer to are recorded before the records are sent.
//
// A rebalance refuses the offsets of a member that has yet to learn the new generation, and an idle
// producer's id expires. If the member still has its partitions, commit() then repeats the
// transaction, so that its owner need not process the input again.
//
// Errors:    after any error, call settle() until it succeeds before sending anything else.
// Threading: confined to one thread at a time.
class Committer final : public RecordSink, public KeyedSink {
 public:
  using TopicFilter = std::function<bool(const std::string& topic)>;
  struct Options {
    SinkOptions producer;    // no transactional id: no transactions
    TopicFilter joins = {};  // the topics that join the transaction; empty: all
    // If false, a backend that does not implement transactions is used without them.
    bool requires_transactions = true;
    bool has_state = true;  // which is not exact then, and so deserves a warning
    // The group was joined: offsets are refused while it has no generation, because Kafka would
    // accept them from anyone.
    bool is_member = false;
    std::string plans_owner = {};  // as for plans_topic_of()
    // Of the plans topic, if a schema has to be recorded before that topic exists.
    std::int32_t replication_factor = -1;
    // A remote transaction is repeated from copies of its records. A larger one fails instead.
    std::size_t repeat_bytes_max = 0;
    // Refuses offsets that the group would accept from this member. It may be empty.
    std::function<Status(const GroupMetadata&)> check_member = {};
  };

  // Fences the previous user of the transactional id and aborts its open transaction. `group`
  // outlives the committer.
  static Result<std::unique_ptr<Committer>> open(Backend& backend, Group& group, Options options);
  // Without transactions and offsets.
  explicit Committer(std::unique_ptr<RecordSink> plain) : plain_(std::move(plain)) {}
  // Aborts an open transaction, so that readers do not wait for its timeout.
  ~Committer() override;
  Committer(const Committer&) = delete;
  Committer& operator=(const Committer&) = delete;

  // Commits the records sent so far, the changes of `stores` and `offsets` together, then promotes
  // the stores. Requires: the stores are attached to this sink.
  // Errors: kTimedOut if the log aborted the transaction or its outcome is unknown; the log's.
  Status commit(std::span<StoreLifecycle* const> stores, std::span<const PartitionOffset> offsets);
  // Ends the transaction that an error left open: resolves a commit with an unknown outcome, and
  // aborts otherwise. Returns whether it committed. Errors: kFenced (final), the log's.
  Result<bool> settle();
  // Whether records outside the transaction were sent since the last flush.
  bool has_plain_records() const { return has_plain_records_; }
  // Delivers those records without a commit.
  Status flush_plain();
  // Whether every record is part of a transaction.
  bool is_atomic() const { return plain_ == nullptr; }
  // The transaction will soon be too large to be repeated.
  bool wants_commit() const { return sent_.has_value() && sent_->is_half_full(); }
  bool is_open() const { return state_ == State::kOpen; }
  bool is_undecided() const { return state_ == State::kUndecided; }
  // A newer producer has the transactional id.
  bool is_fenced() const { return state_ == State::kFenced; }

  Result<SinkTopicInfo> open_topic(const std::string& name) override;
  Result<SinkTopicInfo> open_keyed(const std::string& name) override;
  Result<KeyLayout> layout(SinkTopic topic) override;
  Status check(SinkTopic topic, PartitionId partition, const RecordRef& record) override;
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override;
  Result<std::vector<FlushedPartition>> flush() override;
  // The steps of commit(), for owners that handle their errors separately. begin() is optional.
  Status begin() override;
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& member) override;
  // Returns the requested outcome or an error as commit() does.
  Result<TransactionOutcome> end(bool commit) override;

 private:
  enum class State { kIdle, kOpen, kUndecided, kFenced };
  struct Route {
    RecordSink* producer = nullptr;
    SinkTopicInfo topic;
    std::optional<KeyedTopic> keyed = {};
  };

  RecordSink& producer_of(const std::string& topic) const;
  SinkTopicInfo add_route(const std::string& name, const Route& route);
  Status open_transactional(Backend& backend, const Options& options);
  Status flush_plain(std::vector<FlushedPartition>& flushed);
  Status flush_producer(RecordSink& producer, std::vector<FlushedPartition>& flushed);
  Status try_commit(std::span<const PartitionOffset> offsets, const GroupMetadata& member);
  Status repeat_after(Error error, const GroupMetadata& member);
  bool await_next_generation(const GroupMetadata& refused);
  void forget_sent();
  Result<TransactionOutcome> end_transaction(bool commit);
  Error fenced_error() const;

  std::unique_ptr<RecordSink> plain_;
  std::unique_ptr<RecordSink> transactional_;
  std::unique_ptr<SchemaArchive> schemas_;  // null without a backend
  Group* group_ = nullptr;
  std::string transactional_id_;
  TopicFilter joins_;
  std::function<Status(const GroupMetadata&)> check_member_;
  std::vector<Route> routes_;                                  // by handle
  std::map<std::pair<std::string, bool>, SinkTopic> handles_;  // by name and whether it is keyed
  std::optional<SentRecords> sent_;  // nullopt: no transaction is repeated
  int repeats_ = 0;                  // of this transaction
  State state_ = State::kIdle;
  bool is_member_ = false;
  bool is_remote_ = false;
  bool has_plain_records_ = false;  // since the last flush
};

// False if the sinks of the backend say that they have no transactions. Nothing is written.
bool may_have_transactions(Backend& backend);

// Fences a transactional id, which aborts its open transaction.
Status fence_producer(Backend& backend, const std::string& transactional_id);
// Fences every transactional id that the log lists and `is_stale` selects.
Status fence_producers(Backend& backend,
                       const std::function<Result<bool>(const TransactionListing&)>& is_stale);

}  // namespace weir::internal
