#pragma once

#include "apps/lib/cli/progress.h"

#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <string>
#include <utility>

namespace weir::main_program {

// Shows on a terminal how far --read or --load has come. Threading: thread-safe.
class FileProgress {
 public:
  FileProgress(std::string program, const cli::CommonOptions& common)
      : program_(std::move(program)), line_(common, [this] { return text(); }) {}

  bool is_shown() const { return line_.is_shown(); }
  // "processed 5 of 10 records (50%)". `verb` is a literal. Without a total: "read 5 lines".
  void set(const char* verb, std::uint64_t done, std::uint64_t total = 0);

 private:
  std::string text() const;

  const std::string program_;
  mutable Mutex mutex_;
  const char* verb_ WEIR_GUARDED_BY(mutex_) = "";
  std::uint64_t done_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t total_ WEIR_GUARDED_BY(mutex_) = 0;
  cli::Progress line_;  // last, because its thread reads the others
};

}  // namespace weir::main_program
