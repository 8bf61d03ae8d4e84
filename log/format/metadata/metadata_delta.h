#pragma once

#include "log/format/metadata/metadata_image.h"

#include <map>
#include <optional>
#include <vector>

namespace weir::log {

// The effect of some committed metadata records. It is a value, so that another thread can apply
// the deltas in order while the image moves on.
struct MetadataDelta {
  struct Changed {
    TopicPartition name;
    Uuid topic_id;
    PartitionImage state;
    std::size_t min_isr = 1;
  };
  struct Removed {
    std::string name;
    Uuid topic_id;
  };

  Offset end;                    // the image now holds all records below it
  std::vector<Removed> removed;  // apply these first: a name may be in use again
  // Each partition that is new or whose state or topic settings changed, hosted here or not.
  std::vector<Changed> changed;
  std::optional<std::map<NodeId, BrokerImage>> brokers;  // all of them, if one changed
};

}  // namespace weir::log
