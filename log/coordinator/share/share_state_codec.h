#pragma once

#include "log/coordinator/share/share_state.h"

#include <algorithm>
#include <optional>
#include <utility>

// Converts between the state of a share-partition and the generated structs of records and node
// messages, which have the same field names.

namespace weir::log {

template <class Message>
void store_progress(const ShareProgress& progress, Message& message) {
  message.start_offset = progress.start.value();
  message.state_batches.reserve(progress.ranges.size());
  for (const DeliveryRange& range : progress.ranges) {
    message.state_batches.push_back({range.first.value(), range.last.value(),
                                     static_cast<std::int8_t>(range.state), range.deliveries});
  }
}

// Kafka also writes ranges that overlap or do not ascend. nullopt: a range is invalid.
template <class Message>
std::optional<ShareProgress> progress_in(const Message& message) {
  ShareProgress progress{.start = std::max(Offset(message.start_offset), kNoOffset)};
  for (const auto& batch : message.state_batches) {
    if (batch.first_offset < 0 || batch.first_offset > batch.last_offset ||
        batch.last_offset == INT64_MAX || batch.delivery_count < 0) {
      return std::nullopt;
    }
    const auto state = static_cast<DeliveryState>(batch.delivery_state);
    const DeliveryRange range{Offset(batch.first_offset), Offset(batch.last_offset),
                              is_finished(state) ? state : DeliveryState::kAvailable,
                              batch.delivery_count};
    if (progress.ranges.empty() || progress.ranges.back().last < range.first) {
      progress.ranges.push_back(range);
    } else {
      progress.merge({.ranges = {range}});
    }
  }
  return progress;
}

template <class Message>
void store_share_state(const ShareState& state, Message& message) {
  message.state_epoch = state.generation.state_epoch;
  message.created = state.generation.created;
  message.leader_epoch = state.leader_epoch.value();
  store_progress(state.progress, message);
}

template <class Message>
std::optional<ShareState> share_state_in(const Message& message) {
  std::optional<ShareProgress> progress = progress_in(message);
  if (!progress) {
    return std::nullopt;
  }
  return ShareState{{message.state_epoch, message.created},
                    LeaderEpoch(message.leader_epoch),
                    *std::move(progress)};
}

}  // namespace weir::log
