#include "log/cluster/replica/fetch_session.h"

#include <compare>
#include <tuple>
#include <utility>

namespace weir::log {

FetchSession::Admission FetchSession::admit(const protocol::ReplicaFetchRequest& request) {
  const auto order =
      std::tie(request.broker_epoch, request.session_id) <=> std::tie(broker_epoch_, id_);
  if (std::is_lt(order) || (std::is_eq(order) && request.sequence < sequence_)) {
    return Admission::kStale;
  }
  if (std::is_eq(order) && is_expired_) {
    return Admission::kBroken;
  }
  if (std::is_eq(order) && request.sequence == sequence_) {
    return is_open_ ? Admission::kRepeated : Admission::kBroken;  // the response may be lost
  }
  if (std::is_gt(order) && request.sequence == 0) {
    *this = FetchSession();
    broker_epoch_ = request.broker_epoch;
    id_ = request.session_id;
  } else if (std::is_gt(order) || request.sequence != sequence_ + 1) {
    return Admission::kBroken;
  }
  if (entries_.size() + request.partitions.size() > kPartitionsMax) {
    return Admission::kBroken;
  }
  sequence_ = request.sequence;
  is_open_ = true;
  for (const auto& forgotten : request.forgotten) {
    entries_.erase(ReplicaKey::of(forgotten));
  }
  for (const FetchPosition& position : request.partitions) {
    Entry& entry = entries_[ReplicaKey::of(position)];
    entry.position = position;
    entry.is_counted = false;
  }
  return Admission::kAccepted;
}

void FetchSession::expire() {
  is_expired_ = true;
  entries_.clear();
  data_.clear();
  news_.clear();
}

protocol::ReplicaFetchResponse FetchSession::close_request() {
  is_open_ = false;
  return {.broker_epoch = broker_epoch_, .session_id = id_, .sequence = sequence_};
}

FetchSession::Entry* FetchSession::find(const ReplicaKey& key) {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : &found->second;
}

void FetchSession::queue_data(Entry& entry) {
  if (!std::exchange(entry.has_data, true)) {
    data_.push_back(ReplicaKey::of(entry.position));
  }
}

void FetchSession::queue_news(Entry& entry) {
  if (!std::exchange(entry.has_news, true)) {
    news_.push_back(ReplicaKey::of(entry.position));
  }
}

FetchSession::Entry* FetchSession::next_data() {
  return next_of(data_, &Entry::has_data);
}

FetchSession::Entry* FetchSession::next_news() {
  return next_of(news_, &Entry::has_news);
}

FetchSession::Entry* FetchSession::next_of(std::deque<ReplicaKey>& queue, bool Entry::* is_queued) {
  while (!queue.empty()) {
    Entry* const entry = find(queue.front());
    queue.pop_front();
    if (entry != nullptr && std::exchange(entry->*is_queued, false)) {
      return entry;
    }
  }
  return nullptr;
}

}  // namespace weir::log
