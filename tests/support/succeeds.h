#pragma once

#include <weir/runtime/result.h>

#include <gtest/gtest.h>

namespace weir::testing {

// For ASSERT_TRUE: prints the error.
inline ::testing::AssertionResult succeeds(const Status& status) {
  return status.ok() ? ::testing::AssertionSuccess()
                     : ::testing::AssertionFailure() << status.error().to_string();
}

}  // namespace weir::testing
