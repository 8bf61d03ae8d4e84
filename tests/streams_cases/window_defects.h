#pragma once

#include "tests/streams_cases/case_file.h"

namespace weir::streams_cases {

// Returns the case as Weir must run it. Stores lose the expired rows that some of Kafka's still
// list. If a known defect of Kafka's windows affects the case, and the reference model with the
// defects reproduces every recorded output and drop, the expected values become those of the model
// without them and Case::difference is set.
Case without_window_defects(Case recorded);

}  // namespace weir::streams_cases
