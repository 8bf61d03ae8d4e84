#include "log/server/broker/local_transactions.h"

#include "log/cluster/node/cluster_node.h"
#include "log/server/broker/local_groups.h"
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

class LocalTransactions final : public TransactionApi {
 public:
  explicit LocalTransactions(LogDirectory& directory) : directory_(directory) {}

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
    const auto producer = directory_.transactions().init(id, timeout_ms, known, &code);
    done(transaction_code(producer.status(), code),
         producer.ok() ? *producer : ProducerIdAndEpoch());
  }

  void add_partitions(const std::string& id, ProducerIdAndEpoch producer,
                      std::vector<TopicPartition> partitions, Done<> done) override {
    TransactionCode code = TransactionCode::kNone;
    const Status added = directory_.transactions().add_partitions(
        id, producer, std::move(partitions), kClientTransactionVersion, &code);
    done(transaction_code(added, code));
  }

  void add_offsets(const std::string& id, ProducerIdAndEpoch producer, const std::string& group,
                   Done<> done) override {
    if (const auto partition = directory_.offsets().partition_of(group); partition.ok()) {
      add_partitions(id, producer, {*partition}, std::move(done));
    } else {
      done(error::kCoordinatorNotAvailable);
    }
  }

  void commit_offsets(TransactionalCommit commit, Done<> done) override {
    done(append_offsets(commit));
  }

  void end(const std::string& id, ProducerIdAndEpoch producer, bool commit, Done<> done) override {
    const MutexLock lock(mutex_of(id));
    TransactionCode code = TransactionCode::kNone;
    const auto ended =
        directory_.transactions().end(id, producer, commit, kClientTransactionVersion, &code);
    done(transaction_code(ended.status(), code));
  }

  void list(Done<std::vector<ListedTransaction>> done) override {
    if (directory_.transactions().start().ok()) {
      done(error::kNone, directory_.transactions().list());
    } else {
      done(error::kCoordinatorNotAvailable, {});
    }
  }

 private:
  ErrorCode append_offsets(const TransactionalCommit& commit) {
    const Result<TopicPartition> partition = directory_.offsets().partition_of(commit.who.group);
    if (!partition.ok()) {
      return error::kCoordinatorNotAvailable;
    }
    const MutexLock lock(mutex_of(commit.transactional_id));
    TransactionCode code = TransactionCode::kNone;
    const Status verified = directory_.transactions().verify(
        commit.transactional_id, commit.producer, {*partition}, kClientTransactionVersion, &code);
    if (!verified.ok()) {
      return transaction_code(verified, code);
    }
    return commit_if_permitted(
        directory_, commit.who, GroupService::CommitKind::kTransactional, [&] {
          return directory_.offsets().commit_in_transaction(commit.who.group, commit.producer.id,
                                                            commit.producer.epoch, commit.offsets);
        });
  }

  Mutex& mutex_of(const std::string& id) {
    return mutexes_[std::hash<std::string>()(id) % mutexes_.size()];
  }

  LogDirectory& directory_;
  // Keep EndTxn from coming between the verification and the append of a TxnOffsetCommit, which
  // would leave a transaction open forever.
  std::array<Mutex, 256> mutexes_;
};

}  // namespace

std::shared_ptr<TransactionApi> transaction_api(LogDirectory& directory,
                                                const BrokerOptions& options) {
  if (options.cluster != nullptr) {
    return options.cluster->coordinators().transactions();
  }
  return std::make_shared<LocalTransactions>(directory);
}

}  // namespace weir::log::broker
