#include "log/client/kafka/transaction.h"

#include <weir/runtime/internal/pause.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <future>

namespace weir::log::kafka {
namespace {

// A longer transaction was ended by a commit interval, beside which a back-off does not matter.
constexpr Duration kBriefTransactionMax = std::chrono::milliseconds(50);
constexpr Duration kMarkerWaitMax = std::chrono::milliseconds(10);
constexpr Duration kLookupWaitMin = std::chrono::seconds(1);
constexpr Duration kLookupWaitMax = std::chrono::seconds(16);

}  // namespace

Transaction::~Transaction() {
  if (state_ == State::kOpen) {
    const ErrorPtr unused(
        rd_kafka_abort_transaction(client_.get(), to_ms(std::chrono::seconds(1))));
  }
}

// Whatever made the producer unusable, the remedy is a new sink, unless its settings are the cause.
Status Transaction::check_alive() {
  if (expiries_ > 1) {
    return Error(Errc::kFenced, fmt::format("transactional id {} has expired after "
                                            "transactional.id.expiration.ms; open a new producer",
                                            id_));
  }
  Status fatal = client_.check_fatal("use transactional.id " + id_);
  if (fatal.ok() || fatal.error().code() == Errc::kUnauthorized ||
      fatal.error().code() == Errc::kInvalidConfig) {
    return fatal;
  }
  return Error(Errc::kFenced, fatal.error().message());
}

Status Transaction::check(const ErrorPtr& error, std::string_view verb) {
  if (!error) {
    return {};
  }
  const Status status =
      client_.check(error.get(), fmt::format("{} a transaction of {}", verb, id_));
  WEIR_TRY(check_alive());
  Errc code = status.error().code();
  if (rd_kafka_error_txn_requires_abort(error.get()) != 0) {
    // Repeating the call cannot succeed, so the code must not invite it.
    code = is_retriable(code) || code == Errc::kInternal ? Errc::kInvalidTxnState : code;
  } else if (rd_kafka_error_is_retriable(error.get()) != 0 && !is_retriable(code) &&
             code != Errc::kUnauthorized) {
    code = Errc::kUnavailable;
  }
  return Error(code, status.error().message());
}

Status Transaction::init() {
  // Without a connection, librdkafka delays the coordinator lookup by half a second.
  WEIR_TRY(client_.connect(client_.config().api_timeout));
  Status status =
      check(ErrorPtr(rd_kafka_init_transactions(client_.get(), to_ms(timeout_))), "initialize");
  needs_new_client_ = !status.ok();
  if (!status.ok() && status.error().code() == Errc::kTimedOut) {
    return Error(Errc::kTimedOut,
                 status.error().message() +
                     "; a cluster of fewer than three brokers also needs a lower "
                     "transaction.state.log.replication.factor and transaction.state.log.min.isr");
  }
  return status;
}

Status Transaction::check_open() const {
  if (state_ != State::kOpen) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} has no open transaction; call begin() first", id_));
  }
  return failure_;
}

bool Transaction::requires_abort() const {
  if (state_ != State::kOpen) {
    return false;
  }
  // This call always fails inside a transaction, with the pending abortable error if there is one.
  const ErrorPtr pending(rd_kafka_begin_transaction(client_.get()));
  return pending && rd_kafka_error_txn_requires_abort(pending.get()) != 0;
}

Error Transaction::fail(Error error) {
  if (Status alive = check_alive(); !alive.ok()) {
    failure_ = std::move(alive);
  } else if (state_ != State::kOpen) {
    return error;
  } else if (failure_.ok()) {
    // This call always fails inside a transaction, with the pending abortable error if there is one.
    const ErrorPtr pending(rd_kafka_begin_transaction(client_.get()));
    const bool has_cause = pending && rd_kafka_error_txn_requires_abort(pending.get()) != 0;
    failure_ = has_cause ? check(pending, "continue") : Status(std::move(error));
  }
  return failure_.error();
}

// The coordinator answers EndTxn after one write, and refuses the next transaction with
// CONCURRENT_TRANSACTIONS until it has made two more: the markers and the completion. librdkafka
// then backs off for a fixed 20 ms, after which more records wait and the next one is refused too.
void Transaction::await_markers() const {
  if (const Duration left = completion_.left(); left > Duration::zero()) {
    weir::internal::pause_for(left);
  }
}

Status Transaction::begin() {
  if (state_ == State::kCommitting || state_ == State::kAborting) {
    WEIR_TRY_ASSIGN(const TransactionOutcome outcome, end(state_ == State::kCommitting));
    if (outcome == TransactionOutcome::kUnknown) {
      return client_.describe(RD_KAFKA_RESP_ERR__TIMED_OUT,
                              "end the previous transaction of " + id_);
    }
  }
  WEIR_TRY(check_alive());
  if (state_ == State::kOpen) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} already has an open transaction; end it first", id_));
  }
  const ErrorPtr error(rd_kafka_begin_transaction(client_.get()));
  if (error && rd_kafka_error_txn_requires_abort(error.get()) != 0) {
    // A late response to an aborted transaction. The next call aborts again.
    state_ = State::kAborting;
    return Error(Errc::kConcurrentTransactions, check(error, "begin").error().message());
  }
  WEIR_TRY(check(error, "begin"));
  state_ = State::kOpen;
  began_at_ = system_clock().monotonic();
  failure_ = Status();
  unsent_offsets_ = Status();
  return {};
}

// librdkafka gets a new producer id only if a transaction's first request is for its partitions.
void Transaction::note_expiry(const ErrorPtr& error, const GroupMetadata& group) {
  if (!error || rd_kafka_error_code(error.get()) != RD_KAFKA_RESP_ERR_INVALID_PRODUCER_ID_MAPPING) {
    expiries_ = 0;
  } else if (group.member_id.empty()) {
    ++expiries_;
  } else {
    needs_new_client_ = true;
  }
}

Status Transaction::send_offsets(std::span<const PartitionOffset> offsets,
                                 const GroupMetadata& group) {
  if (group.generation < 0 && !group.member_id.empty()) {
    // The broker does not check a negative generation.
    return fail(Error(
        Errc::kFenced,
        fmt::format(
            "cannot commit the offsets of group {}: this client is not in the current generation",
            group.group_id)));
  }
  const GroupMetadataPtr member(rd_kafka_consumer_group_metadata_new_with_genid(
      group.group_id.c_str(), group.generation, group.member_id.c_str(),
      group.instance_id.empty() ? nullptr : group.instance_id.c_str()));
  // While it looks for the group's coordinator, librdkafka ignores the timeout, and nothing can
  // interrupt the call. So it runs on another thread, and this one keeps the lookup going. If no
  // thread can be started, it is deferred to get().
  client_.forget_coordinator_lookup();
  std::future<ErrorPtr> outcome = std::async(std::launch::async | std::launch::deferred, [&] {
    return ErrorPtr(rd_kafka_send_offsets_to_transaction(client_.get(), offset_list(offsets).get(),
                                                         member.get(), to_ms(timeout_)));
  });
  // The wait doubles, so that a slow lookup gets to finish.
  for (Duration wait = kLookupWaitMin; outcome.wait_for(wait) == std::future_status::timeout;
       wait = std::min(2 * wait, kLookupWaitMax)) {
    if (wait == kLookupWaitMax) {
      WEIR_WARN("a transaction is waiting for a coordinator transactional_id={} group={}", id_,
                group.group_id);
    }
    client_.restart_coordinator_lookup();
  }
  const ErrorPtr error = outcome.get();
  note_expiry(error, group);
  Status sent = check(error, fmt::format("add the offsets of group {} to", group.group_id));
  unsent_offsets_ = sent;
  if (!sent.ok() && !is_retriable(sent.error().code())) {
    failure_ = sent;
  }
  return sent;
}

Status Transaction::check_can_end(bool commit) const {
  if (state_ == State::kIdle) {
    return check_open();
  }
  if (state_ != State::kOpen) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the {} of the transaction of {} is in progress; repeat that call",
                             commit ? "abort" : "commit", id_));
  }
  if (const Status& missing = failure_.ok() ? unsent_offsets_ : failure_; commit && !missing.ok()) {
    return Error(missing.error())
        .with_context(fmt::format("the transaction of {} must be aborted", id_));
  }
  return {};
}

Result<TransactionOutcome> Transaction::end(bool commit) {
  const State ending = commit ? State::kCommitting : State::kAborting;
  const MonotonicTime ending_at = system_clock().monotonic();
  Status status = check_alive();
  if (status.ok()) {
    WEIR_TRY(state_ == ending ? Status() : check_can_end(commit));
    const ErrorPtr error((commit ? rd_kafka_commit_transaction : rd_kafka_abort_transaction)(
        client_.get(), to_ms(timeout_)));
    status = check(error, commit ? "commit" : "abort");
  }
  if (status.ok()) {
    state_ = State::kIdle;
    expiries_ = commit ? 0 : expiries_;
    if (const MonotonicTime now = system_clock().monotonic();
        commit && now - began_at_ <= kBriefTransactionMax) {
      completion_ = Deadline(std::min<Duration>(2 * (now - ending_at), kMarkerWaitMax));
    }
    return commit ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
  }
  if (is_retriable(status.error().code())) {
    state_ = ending;
    return TransactionOutcome::kUnknown;
  }
  state_ = State::kOpen;
  failure_ = status;
  if (status.error().code() == Errc::kFenced && !check_alive().ok()) {
    return TransactionOutcome::kFenced;
  }
  return status.error();
}

}  // namespace weir::log::kafka
