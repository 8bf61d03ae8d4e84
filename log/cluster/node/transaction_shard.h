#pragma once

#include "log/cluster/node/marker_sender.h"
#include "log/cluster/node/producer_id_pool.h"
#include "log/coordinator/api/transaction_api.h"
#include "log/coordinator/runtime/shard_log.h"

#include <map>
#include <memory>
#include <variant>

namespace weir::log {

// The driver of TransactionCoordinator for one partition of `__transaction_state`.
//
// The core learns of a record only when it is committed, however long that takes, so its state never
// differs from the log; only requests time out. An answer that needs no record is given after
// ShardLog::confirm_leadership(). Otherwise a deposed coordinator would take an EndTxn for a retry
// of the last one that it saw, and acknowledge a commit that never happens.
class TransactionShard : public std::enable_shared_from_this<TransactionShard> {
 public:
  TransactionShard(const ShardContext& context, std::shared_ptr<PartitionView> view,
                   MarkerSender& markers, ProducerIdPool& producer_ids);

  using Request = std::variant<InitProducerId, AddPartitions, EndTransaction>;
  // Requires: log().status() is NONE.
  void submit(Request request, Done<ProducerIdAndEpoch> done);
  std::vector<ListedTransaction> list() const { return core_.list(); }
  std::optional<ListedTransaction> describe(const std::string& id) const {
    return core_.describe(id);
  }

  ShardLog& log() { return log_; }
  void tick();
  void close();

 private:
  struct Waiting {
    Request request;
    MonotonicTime received_at;
    Done<ProducerIdAndEpoch> done;
    bool is_parked = false;
  };
  Status replay(const BatchHeader& batch, const RecordView& record);
  void on_loaded();
  void ask(TransactionRequestId id);
  // `is_confirmed`: the effects follow from a record of this epoch.
  void carry_out(const TransactionEffects& effects, bool is_confirmed);
  void write(const AppendTransactionState& record);
  void write(const WriteTransactionMarkers& markers);
  void on_answer(const TransactionAnswer& answer, bool is_confirmed);
  void fetch_producer_id(TransactionRequestId id);
  void resume(const std::string& transactional_id);
  void finish(TransactionRequestId id, ErrorCode code, ProducerIdAndEpoch producer = {});

  const ShardContext& context_;
  MarkerSender& markers_;
  ProducerIdPool& producer_ids_;
  ShardLog log_;
  TransactionCoordinator core_;
  std::map<TransactionRequestId, Waiting> waiting_;
  std::set<std::pair<std::string, TransactionRequestId>> parked_;
  TransactionRequestId next_request_ = 1;
  Timestamp checked_at_;  // for timeouts
};

}  // namespace weir::log
