#include "log/server/broker/share_exchange.h"

#include <algorithm>
#include <utility>

namespace weir::log::broker {

ShareExchange::ShareExchange(Call& call, std::shared_ptr<ShareSession> session,
                             GroupSettings settings, FetchMemory& memory, Encode encode)
    : clock_(call.session.waits.clock()),
      responder_(std::move(call.responder)),
      session_(std::move(session)),
      settings_(std::move(settings)),
      memory_(memory),
      encode_(std::move(encode)),
      wake_(call.session.waits.waker()),
      commits_(wake_, [] {}) {}

ShareExchange::~ShareExchange() {
  for (const ShareSource& source : sources_) {
    unwatch(source);
  }
}

protocol::ShareFetchResponse::Partition& ShareExchange::result(const TopicIdPartition& partition) {
  const auto [found, is_new] = results_.try_emplace(partition);
  if (is_new) {
    found->second.partition_index = partition.partition.value();
    found->second.current_leader = {-1, -1};  // the client asks for metadata
  }
  return found->second;
}

ShareStateApi::Callback ShareExchange::expect_commit(const TopicIdPartition& partition) {
  return commits_.expect<std::int16_t>([&stored = result(partition)](std::int16_t code) {
    if (code != error::kNone) {
      stored.acknowledge_error_code = code;
    }
  });
}

void ShareExchange::start_fetch(Limits limits) {
  deadline_ = clock_.monotonic() + limits.wait_max;
  fetch_ = std::move(limits);
}

void ShareExchange::fail(const TopicIdPartition& partition, std::int16_t code,
                         ShareSession::Slot& slot) {
  result(partition).error_code = code;
  has_new_error_ = !std::exchange(slot.has_failed, true) || has_new_error_;
}

bool ShareExchange::try_complete(bool /*is_expired*/) {
  bool is_fetched = !fetch_ || try_fetch();
  if (!is_fetched && notifier_ == nullptr) {
    watch();
    is_fetched = try_fetch();  // something may have changed before the registration
  }
  if (is_fetched) {
    fetch_.reset();
    retry_at_ = MonotonicTime::max();
  }
  if (!commits_.try_complete(false) || !is_fetched) {
    return false;
  }
  Reply reply = encode_(responder_, std::move(results_));
  memory_.count(reply.frame.front().owner, bytes_, clock_.monotonic());
  responder_.send(std::move(reply));
  return true;
}

bool ShareExchange::try_fetch() {
  const MutexLock lock(session_->mutex);
  if (session_->is_closed || session_->latest_fetch != fetch_->fetch_number) {
    return true;
  }
  const bool is_expired = clock_.monotonic() >= deadline_;
  ShareReader reader(settings_, clock_, fetch_->records, memory_.grant(fetch_->bytes_max));
  bool has_enough = fetch_->bytes_min <= 1 || is_expired;
  std::size_t backlog = 0;
  for (auto source = sources_.begin(); !has_enough && source != sources_.end(); ++source) {
    backlog += reader.backlog_bytes(*source);
    has_enough = backlog >= fetch_->bytes_min;
  }
  if (has_enough) {
    read_sources(reader);
  }
  bytes_ = reader.bytes();
  retry_at_ = std::min(deadline_, reader.retry_at());
  return bytes_ > 0 || has_new_error_ || is_expired;
}

void ShareExchange::read_sources(ShareReader& reader) {
  for (auto source = sources_.begin(); source != sources_.end() && !reader.is_full();) {
    const TopicIdPartition& partition = source->leader->key().partition;
    ShareSession::Slot& slot = session_->slots[partition];
    ShareReader::Fetched fetched;
    if (const std::int16_t code = reader.read(*source, fetched); code != error::kNone) {
      fail(partition, code, slot);
      unwatch(*source);
      source = sources_.erase(source);
      continue;
    }
    slot.has_failed = false;
    if (!fetched.acquired_records.empty()) {
      result(partition).records = std::move(fetched.records);
      result(partition).acquired_records = std::move(fetched.acquired_records);
    }
    ++source;
  }
}

void ShareExchange::watch() {
  notifier_ = std::make_shared<Notifier>(wake_);
  for (const ShareSource& source : sources_) {
    source.replica.log->add_waiter(notifier_);
    source.leader->add_waiter(notifier_);
  }
}

void ShareExchange::unwatch(const ShareSource& source) const {
  if (notifier_ != nullptr) {
    source.replica.log->remove_waiter(notifier_);
    source.leader->remove_waiter(notifier_);
  }
}

}  // namespace weir::log::broker
