#pragma once

#include <string_view>

// The terminal that stdout and stderr are. Below what was written there stand a picture and, on the
// last line, a status; text that is written later goes above them. Threading: any thread.

namespace weir::cli {

// Lines that are drawn over the former ones, as many and as much of each as there is room for.
// Empty: nothing is left of them. Requires: stdout is a terminal.
void show_picture(std::string_view lines);
// One line, cut as well. Requires: stderr is a terminal.
void show_status(std::string_view line);

// Writes to stdout or stderr, above picture and status. Returns 0, or errno when it could not.
int write_above(int descriptor, std::string_view text);
// Lines of the log go above them, too.
void put_log_lines_above();

// Writes all of it; returns 0 or errno.
int write_all(int descriptor, std::string_view text);

}  // namespace weir::cli
