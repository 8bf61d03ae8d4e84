#pragma once

#include "tests/event_time/model/scenario.h"

#include <cstdint>
#include <istream>
#include <string>

namespace weir::test::simulation {

// From this number on, the branches of a pipeline rejoin. plan.py has the same constant.
inline constexpr std::uint64_t kFirstRejoiningPipeline = 1'000'000'000;

// A generated pipeline whose results the manual determines while its input arrives.
event_time::Scenario pipeline_of(std::uint64_t number);

// Its topics and its input, as JSON.
std::string describe(const event_time::Scenario& scenario);

// Compares the lines "TIMESTAMP STEP KEY VALUE" of the results topic with the serial reference.
// Returns nothing, or the first difference as "wrong: ...", "order: ..." or "repeat: ...".
std::string judge(const event_time::Scenario& scenario, std::istream& lines);

}  // namespace weir::test::simulation
