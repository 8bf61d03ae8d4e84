#include "log/cluster/replica/fetch_client.h"

#include "log/format/protocol/error_codes.h"

#include <algorithm>

namespace weir::log {

void FetchClient::add(const ReplicaKey& key) {
  members_.insert(key);
  changed_.insert(key);
  has_new_member_ = true;
}

void FetchClient::remove(const ReplicaKey& key) {
  members_.erase(key);
  paused_.erase(key);
  changed_.insert(key);
}

void FetchClient::pause(const ReplicaKey& key, MonotonicTime until) {
  paused_[key] = until;
  changed_.insert(key);
  next_resume_ = std::min(next_resume_, until);
}

void FetchClient::resume(const ReplicaKey& key) {
  paused_.erase(key);
  add(key);
}

void FetchClient::restart() {
  open_.reset();
  changed_.clear();
  next_sequence_ = 0;
}

void FetchClient::resume_due(MonotonicTime now) {
  if (now < next_resume_) {
    return;
  }
  next_resume_ = MonotonicTime::max();
  for (auto paused = paused_.begin(); paused != paused_.end();) {
    if (paused->second <= now) {
      add(paused->first);
      paused = paused_.erase(paused);
    } else {
      next_resume_ = std::min(next_resume_, paused->second);
      ++paused;
    }
  }
}

const protocol::ReplicaFetchRequest* FetchClient::poll(std::int64_t broker_epoch,
                                                       const Locate& locate, MonotonicTime now) {
  if (members_.empty()) {
    restart();
    return nullptr;
  }
  resume_due(now);
  if (open_) {
    // The leader may be holding the request. A new partition must not wait for that.
    const bool hurries = has_new_member_ && !has_hurried_;
    if (!hurries && now - sent_ < timing_.repeat) {
      return nullptr;
    }
    has_hurried_ = has_hurried_ || hurries;
  } else {
    if (next_sequence_ == 0) {
      if (session_started_ && now - *session_started_ < timing_.backoff) {
        return nullptr;
      }
      session_started_ = now;
      ++session_id_;
    }
    open_request(broker_epoch, locate);
  }
  sent_ = now;
  return &*open_;
}

void FetchClient::open_request(std::int64_t broker_epoch, const Locate& locate) {
  open_ = protocol::ReplicaFetchRequest{
      .broker_epoch = broker_epoch, .session_id = session_id_, .sequence = next_sequence_};
  for (const ReplicaKey& key : next_sequence_ == 0 ? members_ : changed_) {
    if (members_.contains(key) && !paused_.contains(key)) {
      open_->partitions.push_back(locate(key));
    } else {
      open_->forgotten.push_back({key.topic_id, key.partition});
    }
  }
  ++next_sequence_;
  changed_.clear();
  has_new_member_ = false;
  has_hurried_ = false;
}

bool FetchClient::accept(const protocol::ReplicaFetchResponse& response) {
  if (!open_ || response.broker_epoch != open_->broker_epoch ||
      response.session_id != open_->session_id || response.sequence != open_->sequence) {
    return false;
  }
  open_.reset();
  if (response.error_code != protocol::error::kNone) {
    restart();
    return false;
  }
  return true;
}

}  // namespace weir::log
