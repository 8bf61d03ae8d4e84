#include "log/server/broker/fetch_session.h"

#include "log/format/protocol/error_codes.h"

#include <weir/runtime/memory_budget.h>

#include <algorithm>

namespace weir::log::broker {

FetchSession::Entered FetchSession::enter(const protocol::FetchRequest& request, bool has_topic_ids,
                                          const std::shared_ptr<FetchSessionBudget>& budget,
                                          std::shared_ptr<FetchSession>& current) {
  const bool names_current = current != nullptr && current->id_ == request.session_id;
  if (request.session_epoch == -1) {
    if (names_current) {
      current.reset();
    }
    return {};
  }
  if (request.session_epoch == 0) {
    current = std::make_shared<FetchSession>(budget, has_topic_ids);
    if (!current->update(request) || current->topics_.empty()) {
      current.reset();
    }
    return {.session = current};
  }
  if (!names_current) {
    return {protocol::error::kFetchSessionIdNotFound};
  }
  if (request.session_epoch != current->next_epoch_) {
    return {protocol::error::kInvalidFetchSessionEpoch};
  }
  if (has_topic_ids != current->has_topic_ids_) {
    return {protocol::error::kFetchSessionTopicIdError};
  }
  if (!current->update(request)) {
    current.reset();
    return {protocol::error::kFetchSessionIdNotFound};
  }
  current->next_epoch_ = current->next_epoch_ % INT32_MAX + 1;
  return {.session = current};
}

FetchSession::FetchSession(std::shared_ptr<FetchSessionBudget> budget, bool has_topic_ids)
    : budget_(std::move(budget)),
      id_(static_cast<std::int32_t>(budget_->sessions_created++ % INT32_MAX) + 1),
      has_topic_ids_(has_topic_ids) {}

bool FetchSession::update(const protocol::FetchRequest& request) {
  constexpr std::size_t kTopicNameBytesMax = 249;
  constexpr std::size_t kBytesPerNode = 160;  // of either map
  for (const protocol::FetchRequest::Topic& topic : request.topics) {
    if (topic.topic.size() > kTopicNameBytesMax) {
      return false;  // topics() may repeat the name for each partition
    }
    Partitions& partitions = topics_[{topic.topic, topic.topic_id}];
    for (const protocol::FetchRequest::Partition& asked : topic.partitions) {
      const auto [entry, is_new] = partitions.try_emplace(asked.partition);
      entry->second.asked = asked;
      if (is_new) {
        entry->second.turn = next_turn_++;
      }
    }
  }
  for (const auto& forgotten : request.forgotten_topics_data) {
    const auto topic = topics_.find({forgotten.topic, forgotten.topic_id});
    if (topic != topics_.end() && !is_full(request)) {
      for (const std::int32_t index : forgotten.partitions) {
        topic->second.erase(index);
      }
    }
  }
  std::erase_if(topics_, [](const auto& topic) { return topic.second.empty(); });

  std::size_t bytes = 0;
  for (const auto& [key, partitions] : topics_) {
    bytes += key.first.size() + kBytesPerNode * (1 + partitions.size());
  }
  if (bytes == bytes_) {
    return true;
  }
  const std::size_t before = std::exchange(bytes_, bytes);
  const std::size_t total = budget_->bytes += bytes - before;  // it wraps around if this shrinks
  const std::size_t total_max =
      std::min(budget_->bytes_max, MemoryBudget::process().share(MemoryUse::kConnections) / 8);
  return bytes < before || (bytes <= budget_->session_bytes_max && total <= total_max);
}

std::vector<protocol::FetchRequest::Topic> FetchSession::topics() const {
  std::vector<std::pair<const Cached*, const TopicKey*>> ordered;
  for (const auto& [key, partitions] : topics_) {
    for (const auto& [index, cached] : partitions) {
      ordered.emplace_back(&cached, &key);
    }
  }
  std::ranges::sort(ordered, {}, [](const auto& entry) { return entry.first->turn; });
  std::vector<protocol::FetchRequest::Topic> runs;
  const TopicKey* previous = nullptr;
  for (const auto& [cached, key] : ordered) {
    if (std::exchange(previous, key) != key) {
      runs.push_back({.topic = key->first, .topic_id = key->second});
    }
    runs.back().partitions.push_back(cached->asked);
  }
  return runs;
}

void FetchSession::finish(protocol::FetchResponse& response, bool is_incremental) {
  response.session_id = id_;
  for (protocol::FetchResponse::Entry& entry : response.responses) {
    const auto topic = topics_.find({entry.topic, entry.topic_id});
    if (topic == topics_.end()) {
      continue;  // a later request has removed it
    }
    std::erase_if(entry.partitions, [&](const protocol::FetchResponse::Partition& result) {
      const auto cached = topic->second.find(result.partition_index);
      return cached != topic->second.end() && !note(result, cached->second) && is_incremental;
    });
  }
  if (is_incremental) {
    std::erase_if(response.responses, [](const auto& entry) { return entry.partitions.empty(); });
  }
}

// Returns whether the result has news.
bool FetchSession::note(const protocol::FetchResponse::Partition& result, Cached& cached) {
  const bool has_records = !result.records.slices.empty();
  const bool has_news = has_records || result.error_code != protocol::error::kNone ||
                        result.high_watermark != cached.high_watermark ||
                        result.last_stable_offset != cached.last_stable_offset ||
                        result.log_start_offset != cached.log_start_offset ||
                        result.preferred_read_replica >= 0 || result.diverging_epoch.epoch >= 0;
  cached.high_watermark = result.high_watermark;
  cached.last_stable_offset = result.last_stable_offset;
  cached.log_start_offset = result.log_start_offset;
  if (has_records) {
    cached.turn = next_turn_++;
  }
  return has_news;
}

}  // namespace weir::log::broker
