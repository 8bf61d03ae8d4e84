#pragma once

#include <weir/runtime/backend.h>

namespace weir::cli {

// Settings of a topic for historical records: old timestamps neither expire records nor roll
// segments.
inline TopicConfig history_config() {
  return {{"retention.ms", "-1"}, {"segment.ms", "3155760000000000"}};
}

}  // namespace weir::cli
