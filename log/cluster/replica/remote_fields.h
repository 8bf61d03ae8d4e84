#pragma once

#include "log/storage/remote/remote_offsets.h"

#include <optional>

// The fields `remote_start` and `tiered_end` of the messages between replicas.

namespace weir::log {

template <class Message>
std::optional<RemoteOffsets> remote_fields_of(const Message& message) {
  if (message.remote_start < 0 || message.tiered_end < 0) {
    return std::nullopt;
  }
  return RemoteOffsets{Offset(message.remote_start), Offset(message.tiered_end)};
}

template <class Message>
void set_remote_fields(Message& message, const std::optional<RemoteOffsets>& offsets) {
  message.remote_start = offsets ? offsets->log_start.value() : -1;
  message.tiered_end = offsets ? offsets->tiered_end.value() : -1;
}

}  // namespace weir::log
