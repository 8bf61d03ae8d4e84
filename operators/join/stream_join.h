#pragma once

#include "operators/join/join_operator.h"

#include <weir/operators/join_options.h>

#include <algorithm>
#include <array>
#include <string>

namespace weir::internal {

// For the comparison with the recorded results of Kafka Streams. As kOnWindowClose, but a record that
// arrives after the end of its window is unmatched at once, even within the grace period.
inline constexpr EmitUnmatched kEmitAsInKafkaStreams{2};

// A windowed join of two streams. The arrays are indexed by JoinSide.
struct StreamJoinSpec : JoinSpec {
  // How much later than a record of this side its partner may be.
  std::array<std::int64_t, 2> reach_ms = {};
  std::int64_t grace_ms = 0;
  // A record that arrives up to this long after the end of its window still waits for a partner.
  std::int64_t arrival_grace_ms = 0;
  std::int64_t emit_interval_ms = 0;
  std::array<std::string, 2> window_stores = {};  // equal in a self-join with one store
  std::string unmatched_store = {};               // empty if no record waits for a partner

  // With a negative bound, a record must still wait for the whole of the other one.
  std::int64_t retention_ms() const {
    return std::max({reach_ms[0] + reach_ms[1], reach_ms[0], reach_ms[1]}) + grace_ms;
  }
};

FactoryPtr stream_join_factory(const StreamJoinSpec& spec);

}  // namespace weir::internal
