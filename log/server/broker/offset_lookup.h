#pragma once

#include "log/format/protocol/requests.h"
#include "log/server/broker/mode.h"

#include <optional>

namespace weir::log::broker {

// One partition of a ListOffsets request.
struct OffsetLookup {
  Replica leader;
  protocol::ListOffsetsRequest::Partition asked;
  bool is_committed = false;
  std::int16_t version = 0;
};

// Fills the offset, timestamp and leader epoch of `result`, and returns the error code.
// nullopt: it waits for a download, after which the partition notifies its waiters.
std::optional<std::int16_t> look_up_offset(const OffsetLookup& lookup,
                                           protocol::ListOffsetsResponse::Partition& result);

}  // namespace weir::log::broker
