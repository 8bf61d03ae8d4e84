#pragma once

#include "tests/event_time/model/scenario.h"

#include <weir/operators/session.h>
#include <weir/operators/topology.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace weir::test::event_time {

// A version of a scenario's program. Apart from copies and changes, all give the same results.
struct Program {
  bool omits_pre_aggregation = false;
  bool has_filters = false;      // a filter that passes everything precedes each step
  bool has_extra_store = false;  // named kExtraStore
  bool has_new_names = false;    // see renames()
  bool has_new_types = false;    // the state of a fold is a double, with an upgrade function
  // Another operator reads the input of lanes, and copies it to their results; see kCopyPrefix.
  bool shares_lanes_input = false;
  // The event time of an input's value. Empty if records keep their timestamps.
  std::function<Timestamp(std::int64_t)> time_of = {};
  bool changes_results = false;  // the last step writes changed_result() of its values
};
inline std::int64_t changed_result(std::int64_t value) {
  return value % 3 == 0 ? value + 5'000'000 : value;
}
inline constexpr const char* kExtraStore = "extra";
inline constexpr const char* kCopyPrefix = "copy of ";  // precedes the key

// Each step also writes its output to the results topic, with the key "<step> <key>".
Topology build_topology(const Scenario& scenario, const Program& program = {});
// The entries of weir.upgrade.accept for the change to Program::has_new_names.
std::vector<std::string> renames(const Scenario& scenario);

// Writes the results of session_scenario() to output 0.
SessionHandler session_handler();

}  // namespace weir::test::event_time
