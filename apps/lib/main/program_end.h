#pragma once

#include <weir/runtime/result.h>

#include <memory>
#include <string>

// How a program of run_main() ends when a shell ends it.

namespace weir::main_program {

// From now on, a write to a closed stdout or stderr ends the process by SIGPIPE, without a commit.
// A closed socket does not. It has no effect if the signal is ignored or has a handler.
void end_at_closed_pipe();

// Writes what the program's functions have printed, so that their input is not committed before it.
// Errors: kClosed if stdout cannot be written. Threading: any thread.
Status flush_stdout();

// A temporary directory for work that a signal may abandon. While it lives, SIGINT, SIGTERM, SIGHUP
// or a closed pipe removes it and ends the process at once, whatever the other threads are doing.
// A call of exit() also removes it.
//
// Threading: one at a time, and not beside a cli::StopSignal.
class Scratch {
 public:
  struct Options {
    std::string program;          // for the message
    bool prints_results = false;  // the work is useless once the reader of stdout has left
  };
  // Errors: kIo.
  static Result<std::unique_ptr<Scratch>> create(Options options);

  Scratch() = default;
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;
  virtual ~Scratch() = default;

  virtual const std::string& path() const = 0;
};

}  // namespace weir::main_program
