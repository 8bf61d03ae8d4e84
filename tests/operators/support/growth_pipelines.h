#pragma once

#include <weir/operators/topology.h>

// Pipelines from the topics "in" and "right" to "out", all with text as keys and values. Each result
// shows what a lost, late or reordered record would change.

namespace weir::test {

// The last four values of each key.
Topology recent_values();
// "<key>@<start>" and the final count of each 100 ms, without a grace period.
Topology final_counts();
// The same by the value's last character, after a repartition.
Topology regrouped_counts();
// "<value>+<row>" for each record of "in", with the table "right".
Topology table_lookups();
// A left join of the streams within 100 ms, without a grace period.
Topology stream_pairs();
// The time at which a key has been silent for 150 ms.
Topology silences();

}  // namespace weir::test
