#include "apps/lib/main/file_progress.h"

#include <fmt/format.h>

namespace weir::main_program {

void FileProgress::set(const char* verb, std::uint64_t done, std::uint64_t total) {
  const MutexLock lock(mutex_);
  verb_ = verb;
  done_ = done;
  total_ = total;
}

std::string FileProgress::text() const {
  constexpr std::uint64_t kLinesMin = 1000;  // fewer may be typed into this terminal
  const MutexLock lock(mutex_);
  if (total_ > 0) {
    return fmt::format("{}: {} {} of {} records ({}%)", program_, verb_, done_, total_,
                       100 * done_ / total_);
  }
  return done_ < kLinesMin ? "" : fmt::format("{}: {} {} lines", program_, verb_, done_);
}

}  // namespace weir::main_program
