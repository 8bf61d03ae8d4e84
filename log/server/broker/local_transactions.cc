#include "log/server/broker/local_transactions.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/directory_coordinators.h"
#include "log/directory/directory_groups.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/wire_errors.h"

#include <array>
#include <utility>

namespace weir::log::broker {
namespace {

ErrorCode transaction_code(const Status& status, TransactionCode code) {
  if (status.ok()) {
    return error::kNone;
  }
  return code == TransactionCode::kNone ? error::kCoordinatorNotAvailable : code_of(code);
}

// Keep EndTxn from coming between the verification and the append of a TxnOffsetCommit, which would
// leave a transaction open forever.
using TransactionLocks = std::array<Mutex, 256>;

class TransactionSyncWait final : public Wait {
 public:
  TransactionSyncWait(Transactions::Writes writes, Done<> done)
      : writes_(std::move(writes)), done_(std::move(done)) {}

  bool try_complete(bool is_expired) override {
    for (; !writes_.empty(); writes_.erase(writes_.begin())) {
      const auto& [partition, end] = writes_.begin()->second;
      if (partition->offsets().high_watermark >= end) {
        continue;
      }
      if (is_expired || !partition->health().ok()) {
        break;
      }
      return false;
    }
    done_(writes_.empty() ? error::kNone : error::kCoordinatorNotAvailable);
    return true;
  }

 private:
  Transactions::Writes writes_;  // those not known to be durable
  const Done<> done_;
};

class LocalTransactions final : public TransactionApi {
 public:
  LocalTransactions(LogDirectory& directory, TransactionLocks& locks, WaitList& waits)
      : directory_(directory), locks_(locks), waits_(waits) {}

  void new_producer(Done<ProducerIdAndEpoch> done) override {
    if (const Result<ProducerId> id = directory_.next_producer_id(); id.ok()) {
      done(error::kNone, {*id, ProducerEpoch(0)});
    } else {
      done(error::kCoordinatorNotAvailable, {});
    }
  }

  void init(const std::string& id, std::int32_t timeout_ms, std::optional<ProducerIdAndEpoch> known,
            Done<ProducerIdAndEpoch> done) override {
    TransactionCode code = TransactionCode::kNone;
    auto begun = directory_.transactions().init_unsynced(id, timeout_ms, known, &code);
    answer(std::move(begun), code, std::move(done));
  }

  void add_partitions(const TransactionalClient& client, std::vector<TopicPartition> partitions,
                      Done<> done) override {
    const ErrorCode code = add({.transactional_id = client.transactional_id,
                                .producer = client.producer,
                                .partitions = std::move(partitions),
                                .client_version = 0,
                                .connection = client.connection});
    answer(code, kTransactionTopic, client.transactional_id, std::move(done));
  }

  void add_offsets(const TransactionalClient& client, const std::string& group,
                   Done<> done) override {
    if (const auto partition = directory_.groups().partition_of(group); partition.ok()) {
      add_partitions(client, {*partition}, std::move(done));
    } else {
      done(error::kCoordinatorNotAvailable);
    }
  }

  void commit_offsets(TransactionalCommit commit, Done<> done) override {
    answer(append_offsets(commit), kOffsetsTopic, commit.who.group, std::move(done));
  }

  void end(const TransactionalClient& client, bool commit, std::int16_t client_version,
           Done<ProducerIdAndEpoch> done) override {
    const MutexLock lock(mutex_of(client.transactional_id));
    TransactionCode code = TransactionCode::kNone;
    auto next =
        directory_.transactions().end_unsynced({0, client.transactional_id, client.producer, commit,
                                                client_version, std::nullopt, client.connection},
                                               &code);
    answer(std::move(next), code, std::move(done));
  }

  void describe(const std::string& id, Done<ListedTransaction> done) override {
    if (!directory_.transactions().start().ok()) {
      done(error::kCoordinatorNotAvailable, {});
    } else if (std::optional<ListedTransaction> found = directory_.transactions().describe(id)) {
      done(error::kNone, *std::move(found));
    } else {
      done(error::kTransactionalIdNotFound, {});
    }
  }

  void list(Done<std::vector<ListedTransaction>> done) override {
    if (directory_.transactions().start().ok()) {
      done(error::kNone, directory_.transactions().list());
    } else {
      done(error::kCoordinatorNotAvailable, {});
    }
  }

  void verify(const std::string& id, ProducerIdAndEpoch producer,
              std::vector<TopicPartition> partitions, std::int16_t client_version,
              Done<> done) override {
    done(verify_or_add(id, producer, std::move(partitions), client_version));
  }

 private:
  // Waits for the partition of `topic` that holds `key`. An in-process producer need not, because
  // a crash ends its transaction. A remote one commits it after the recovery, and repeats no
  // request that was acknowledged.
  void answer(ErrorCode code, std::string_view topic, const std::string& key, Done<> done) {
    if (code != error::kNone) {
      done(code);
      return;
    }
    const TopicPartition name = directory_.coordinators().host().partition_for(topic, key).value();
    if (const auto partition = directory_.partition(name); partition.ok()) {
      park({{name, {*partition, (*partition)->offsets().log_end}}}, std::move(done));
    } else {
      done(error::kCoordinatorNotAvailable);
    }
  }

  void answer(Result<Transactions::Unsynced> result, TransactionCode code,
              Done<ProducerIdAndEpoch> done) {
    if (!result.ok()) {
      done(transaction_code(result.status(), code), {});
      return;
    }
    const ProducerIdAndEpoch producer = result->producer;
    park(std::move(result->written), [producer, reply = std::move(done)](ErrorCode synced) {
      reply(synced, synced == error::kNone ? producer : ProducerIdAndEpoch());
    });
  }

  void park(Transactions::Writes writes, Done<> done) {
    std::vector<std::shared_ptr<PartitionView>> partitions;
    for (const auto& [name, written] : writes) {
      if (written.partition->offsets().high_watermark < written.end) {
        written.partition->start_deferred_sync();
        partitions.push_back(written.partition);
      }
    }
    waits_.add(std::make_unique<TransactionSyncWait>(std::move(writes), std::move(done)),
               std::move(partitions), kLocalWriteTimeout);
  }

  ErrorCode add(const AddPartitions& request) {
    TransactionCode code = TransactionCode::kNone;
    const Status added = directory_.transactions().add_partitions(request, &code);
    return transaction_code(added, code);
  }

  ErrorCode verify_or_add(const std::string& id, ProducerIdAndEpoch producer,
                          std::vector<TopicPartition> partitions, std::int16_t client_version) {
    if (client_version >= 2) {
      return add({0, id, producer, std::move(partitions), client_version});
    }
    TransactionCode code = TransactionCode::kNone;
    const Status verified =
        directory_.transactions().verify(id, producer, std::move(partitions), 0, &code);
    return transaction_code(verified, code);
  }

  ErrorCode append_offsets(const TransactionalCommit& commit) {
    const Result<TopicPartition> partition = directory_.groups().partition_of(commit.who.group);
    if (!partition.ok()) {
      return error::kCoordinatorNotAvailable;
    }
    const MutexLock lock(mutex_of(commit.transactional_id));
    ErrorCode code = verify_or_add(commit.transactional_id, commit.producer, {*partition},
                                   commit.client_version);
    if (code != error::kNone) {
      return code;
    }
    const Status appended = directory_.groups().commit_in_transaction(commit, &code);
    return appended.ok() || code != error::kNone ? code : error::kCoordinatorNotAvailable;
  }

  Mutex& mutex_of(const std::string& id) {
    return locks_[std::hash<std::string>()(id) % locks_.size()];
  }

  LogDirectory& directory_;
  TransactionLocks& locks_;
  WaitList& waits_;
};

}  // namespace

TransactionAccess transaction_access(LogDirectory& directory, const BrokerOptions& options) {
  if (options.cluster != nullptr) {
    return
        [api = options.cluster->coordinators().transactions()](WaitList& /*waits*/) { return api; };
  }
  return [&directory, locks = std::make_shared<TransactionLocks>()](WaitList& waits) {
    return std::make_shared<LocalTransactions>(directory, *locks, waits);
  };
}

}  // namespace weir::log::broker
