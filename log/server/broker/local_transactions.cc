#include "log/server/broker/local_transactions.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/directory_coordinators.h"
#include "log/directory/directory_groups.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/wire_errors.h"
#include "log/storage/partition/await.h"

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

  void add_partitions(const TransactionalClient& client, std::vector<TopicPartition> partitions,
                      Done<> done) override {
    const ErrorCode code = add({.transactional_id = client.transactional_id,
                                .producer = client.producer,
                                .partitions = std::move(partitions),
                                .client_version = 0,
                                .connection = client.connection});
    done(code == error::kNone ? await_durable(kTransactionTopic, client.transactional_id) : code);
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
    const ErrorCode code = append_offsets(commit);
    done(code == error::kNone ? await_durable(kOffsetsTopic, commit.who.group) : code);
  }

  void end(const TransactionalClient& client, bool commit, std::int16_t client_version,
           Done<ProducerIdAndEpoch> done) override {
    const MutexLock lock(mutex_of(client.transactional_id));
    TransactionCode code = TransactionCode::kNone;
    const auto next =
        directory_.transactions().end({0, client.transactional_id, client.producer, commit,
                                       client_version, std::nullopt, client.connection},
                                      &code);
    done(transaction_code(next.status(), code), next.ok() ? *next : ProducerIdAndEpoch());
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
  ErrorCode await_durable(std::string_view topic, const std::string& key) {
    const auto partition =
        directory_.partition(directory_.coordinators().host().partition_for(topic, key).value());
    const bool is_durable =
        partition.ok() &&
        await_high_watermark(*partition, (*partition)->offsets().log_end, kLocalWriteTimeout).ok();
    return is_durable ? error::kNone : error::kCoordinatorNotAvailable;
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
