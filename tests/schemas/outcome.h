#pragma once

#include <weir/runtime/result.h>

#include <gmock/gmock.h>

#include <string>

namespace weir::testing {

// "OK", or the code and the message.
inline std::string outcome(const Status& status) {
  return status.ok() ? "OK" : status.error().to_string();
}

inline ::testing::Matcher<std::string> is_error(Errc code, const std::string& part) {
  return ::testing::AllOf(::testing::StartsWith(std::string(errc_name(code))),
                          ::testing::HasSubstr(part));
}

}  // namespace weir::testing
