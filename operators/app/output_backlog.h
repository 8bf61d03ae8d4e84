#pragma once

#include "operators/task/stamp.h"

#include <cstddef>
#include <cstdint>
#include <map>

namespace weir::internal {

// The output of some writers of ordered topics that its readers may still hold in memory, and the
// stamp above which these writers pause. Pure.
//
// Only output below a writer's next stamp counts against it. The readers can process that as soon
// as every other writer has come as far, so the oldest writer always continues.
// Bounds: about 256 entries for each `bytes_max` of output.
class OutputBacklog {
 public:
  explicit OutputBacklog(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Records with stamps of at most `highest` were written.
  void add(Stamp highest, std::size_t bytes);
  // An earlier run has written up to `highest`, and may have used the whole allowance. Of several
  // such stamps, writers pause only at the lowest and the highest, because a pause costs two commits.
  void inherit(Stamp highest);
  // Everything that was added is in the log.
  void committed() { ++commits_; }
  // Read this before the readers' offsets, and pass it to acknowledge().
  std::uint64_t commits() const { return commits_; }
  // The readers have processed what these commits wrote below `next`. Returns whether that was any.
  bool acknowledge(Stamp next, std::uint64_t commits);

  std::size_t bytes_max() const { return bytes_max_; }
  // Whether it is time to ask how far the readers are.
  bool needs_readers() const { return bytes_ > bytes_max_ / 2; }
  // A writer whose next stamp is higher must pause.
  Stamp limit() const;

 private:
  struct Entry {
    std::size_t bytes = 0;
    std::uint64_t commits = 0;  // it is in the log after this many
    bool is_inherited = false;
  };

  std::size_t bytes_max_;
  std::multimap<Stamp, Entry> entries_;
  std::size_t bytes_ = 0;  // of entries_
  // Small writes are collected into one entry.
  Stamp open_highest_;
  std::size_t open_bytes_ = 0;
  std::uint64_t commits_ = 0;
};

}  // namespace weir::internal
