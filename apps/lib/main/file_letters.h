#pragma once

#include "apps/lib/cli/sorted_rows.h"

#include <weir/main.h>
#include <weir/operators/dead_letters.h>

#include <cstdint>
#include <functional>
#include <string>

namespace weir::main_program {

// Sorts the dead letters of a run on files by their rows. Bounds and errors: those of SortedRows.
class FileLetters {
 public:
  Status add(std::int64_t row, const std::string& origin, const StoredDeadLetter& letter);
  // Visits the letters and forgets them.
  Status drain(const std::function<void(FileRun::DeadLetter)>& visit);

 private:
  cli::SortedRows rows_;
  std::uint64_t count_ = 0;
};

// One line for people. Long fields are cut.
std::string dead_letter_line(const FileRun::DeadLetter& letter);

}  // namespace weir::main_program
