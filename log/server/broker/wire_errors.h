#pragma once

#include "log/coordinator/group/group_messages.h"
#include "log/format/protocol/error_codes.h"

#include <weir/runtime/result.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

// Translates the library's errors into Kafka's error codes.

namespace weir::log::broker {

namespace error = protocol::error;

// The result for one item of a request. The default is success.
struct Outcome {
  std::int16_t code = error::kNone;
  std::optional<std::string> message = std::nullopt;

  bool ok() const { return code == error::kNone; }
  template <class Item>
  void store_in(Item& item) && {
    item.error_code = code;
    item.error_message = std::move(message);
  }
};

// For an admin request to a node that has just started. Clients repeat it at another node.
inline Outcome catching_up() {
  return {error::kNotController,
          "this node has not caught up with the cluster yet; retry, or use another node"};
}

// For operations on topics and partitions. Never UNKNOWN_SERVER_ERROR, which makes some producers
// write duplicates.
std::int16_t storage_code(const Error& failure);
Outcome outcome_of(const Status& status);
// Compares the leader epoch that a client knows with the partition's. -1 passes.
std::int16_t check_leader_epoch(std::int32_t known, LeaderEpoch current);

}  // namespace weir::log::broker
