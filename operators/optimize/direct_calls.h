#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/operators/topology.h>

#include <optional>
#include <string>

namespace weir::internal {

// For a topic `input` of one partition: the topology in which each repartition that
// follows only stateless operators is a call within the task. It has the same results. Returns
// nullopt if there is no such repartition, or if tasks could matter to an operator.
// Unless `is_sorted`, it requires that no error policy skips records.
std::optional<Topology> with_handovers(const Topology& topology, const std::string& input,
                                       bool is_sorted);

// Whether each repartition leads only to a count without windows. Counting a key costs less than
// sending it to another thread.
bool repartitions_only_to_count(const Topology& topology);

// A topology for an input that is sorted by time, and partitioned by the key of `key_of`.
struct KeyedInput {
  Topology topology;
  KeyWriter key_of;
};
// Like with_handovers(), for any number of partitions. Returns nullopt unless the topology begins by
// grouping `input` by a member, and no result depends on the order between those keys.
std::optional<KeyedInput> with_keyed_input(const Topology& topology, const std::string& input);

}  // namespace weir::internal
