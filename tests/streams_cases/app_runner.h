#pragma once

#include "tests/streams_cases/case_file.h"
#include "tests/streams_cases/runner.h"

namespace weir::streams_cases {

// Whether the case has one input topic and results that do not depend on the test driver.
bool is_comparable_in_app(const Case& c);

// Runs the case through App on an embedded log and compares the records of each output topic.
// Requires: is_comparable_in_app(c).
CaseResult run_case_in_app(const Case& c);

}  // namespace weir::streams_cases
