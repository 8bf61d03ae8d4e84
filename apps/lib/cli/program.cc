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
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <new>
#include <string_view>
#include <system_error>
#include <unistd.h>
#include <utility>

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

// A thread cannot start if there is no room for its stack.
bool is_lack_of_memory(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::bad_alloc&) {
    return true;
  } catch (const std::system_error& error) {
    return error.code() == std::errc::not_enough_memory ||
           error.code() == std::errc::resource_unavailable_try_again;
  } catch (const std::exception& error) {
    return std::string_view(error.what()).starts_with("pthread_create");  // as TBB reports it
  } catch (...) {
    return false;
  }
}

// Nothing is flushed or committed, so the next start recovers as after a crash.
[[noreturn]] void end_for_lack_of_memory() {
  static std::atomic<bool> is_ending{false};
  static thread_local bool is_ending_here = false;
  if (std::exchange(is_ending_here, true)) {
    std::_Exit(kRuntimeFailure);  // the cleanup has needed memory too
  }
  while (is_ending.exchange(true)) {
    ::pause();
  }
  std::fputs(g_program, stderr);
  std::fputs(
      ": out of memory: an allocation or the start of a thread has failed; raise the limits of the "
      "process, such as ulimit -v, or lower weir.memory.max.bytes\n",
      stderr);
  std::quick_exit(kRuntimeFailure);
}

// Allocations whose failure is handled, such as those of a user's function, are not affected.
void report_lack_of_memory() {
  static const std::terminate_handler next = std::get_terminate();
  std::set_terminate([] {
    if (const std::exception_ptr thrown = std::current_exception();
        thrown != nullptr && is_lack_of_memory(thrown)) {
      end_for_lack_of_memory();
    }
    next();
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
  report_lack_of_memory();
  put_log_lines_above();
  escape_log_messages();
  const int code = run(argc, argv);
  if (!std::cout.flush()) {  // where --help goes
    fail_for_stdout(errno);
  }
  return code == kOk && g_stdout_failed ? static_cast<int>(kRuntimeFailure) : code;
}

}  // namespace weir::cli
