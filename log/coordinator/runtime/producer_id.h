#pragma once

#include <weir/runtime/types.h>

#include <compare>

namespace weir::log {

struct ProducerIdAndEpoch {
  ProducerId id = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  friend auto operator<=>(const ProducerIdAndEpoch&, const ProducerIdAndEpoch&) = default;
};

}  // namespace weir::log
