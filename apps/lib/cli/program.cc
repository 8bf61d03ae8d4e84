#include "apps/lib/cli/program.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/output.h"
#include "apps/lib/cli/terminal.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/allocator.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/logger.h>

#include <atomic>
#include <cerrno>
#include <iostream>
#include <system_error>

namespace weir::cli {
namespace {

const char* g_program = "";  // set before there are threads
std::atomic<bool> g_stdout_failed{false};

// Log messages quote keys and group ids.
void escape_log_messages() {
  set_log_sink([next = set_log_sink(nullptr)](LogLevel level, std::string_view line) {
    next(level, escaped_lines(line));
  });
}

}  // namespace

void fail_for_stdout(int error) {
  if (!g_stdout_failed.exchange(true)) {
    say("{}: stdout cannot be written, so the output is incomplete: {}\n", g_program,
        std::generic_category().message(error));
  }
}

int run_program(const char* name, int argc, char** argv,
                const std::function<int(int, char**)>& run) {
  g_program = name;
  weir::internal::keep_standard_descriptors();
  allow_allocator_tuning();
  put_log_lines_above();
  escape_log_messages();
  const int code = run(argc, argv);
  if (!std::cout.flush()) {  // where --help goes
    fail_for_stdout(errno);
  }
  return code == kOk && g_stdout_failed ? static_cast<int>(kRuntimeFailure) : code;
}

}  // namespace weir::cli
