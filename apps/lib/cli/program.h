#pragma once

#include <functional>

namespace weir::cli {

// What main() of every program does: `run` returns the exit code, which becomes kRuntimeFailure
// when it is kOk but stdout could not be written. `name` is that of messages.
int run_program(const char* name, int argc, char** argv,
                const std::function<int(int, char**)>& run);

// Says once why stdout could not be written, by errno; run_program() then fails. Any thread.
void fail_for_stdout(int error);

}  // namespace weir::cli
