#include "apps/lib/cli/output.h"

#include "apps/lib/cli/program.h"
#include "apps/lib/cli/terminal.h"
#include "apps/lib/input/text/escape.h"

#include <cerrno>
#include <poll.h>
#include <unistd.h>

namespace weir::cli {

bool Output::flush() {
  if (!broken_ && !buffer_.empty()) {
    const int error = stdout_is_terminal() ? write_above(STDOUT_FILENO, buffer_)
                                           : write_all(STDOUT_FILENO, buffer_);
    broken_ = error != 0;
    if (broken_ && error != EPIPE) {
      fail_for_stdout(error);
    }
  }
  buffer_.clear();
  return !broken_;
}

void Output::check_reader() {
  pollfd out{.fd = STDOUT_FILENO, .events = 0, .revents = 0};  // errors are always reported
  broken_ = broken_ || ::poll(&out, 1, 0) > 0;
}

void say_text(std::string_view text) {
  if (!text.empty()) {
    write_above(STDERR_FILENO, escaped_lines(text));
  }
}

std::string count_with_noun(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

bool stdout_is_terminal() {
  return ::isatty(STDOUT_FILENO) != 0;
}
bool stderr_is_terminal() {
  return ::isatty(STDERR_FILENO) != 0;
}

}  // namespace weir::cli
