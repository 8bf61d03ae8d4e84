#pragma once

#include <weir/runtime/backend.h>

namespace weir::cli {

// Settings of a topic for historical records: old timestamps neither expire records nor roll
// segments, and the broker's log.retention.bytes does not apply.
inline TopicConfig history_config() {
  return {{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"segment.ms", "3155760000000000"}};
}

}  // namespace weir::cli
