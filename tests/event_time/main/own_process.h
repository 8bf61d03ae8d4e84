#pragma once

#include <weir/main.h>

#include <gtest/gtest.h>

#include <functional>
#include <iostream>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace weir::test::event_time {

// Runs `check` in a new process, because a process may call run_main() only once. That process
// repeats the test up to this call, but skips earlier checks. A failure shows its stderr.
// NOLINTNEXTLINE(readability-function-size): the nesting is that of EXPECT_EXIT
inline void expect_in_own_process(const std::function<Status()>& check) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto exit_code = [&check] {
    const Status outcome = check();
    std::cerr << (outcome.ok() ? "" : outcome.error().message());
    return outcome.ok() ? 0 : 1;
  };
  EXPECT_EXIT(::_exit(exit_code()), ::testing::ExitedWithCode(0), "");
}

// Fails unless run_main() returns 0.
inline Status call_run_main(Topology topology, AppOptions options,
                            std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "program");
  std::vector<char*> argv(arguments.size() + 1);
  for (std::size_t index = 0; index < arguments.size(); ++index) {
    argv[index] = arguments[index].data();
  }
  const int code = run_main(static_cast<int>(arguments.size()), argv.data(), std::move(topology),
                            std::move(options));
  return code == 0 ? Status() : Error(Errc::kInvalidArgument, "exit code " + std::to_string(code));
}

}  // namespace weir::test::event_time
