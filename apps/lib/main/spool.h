#pragma once

#include "apps/lib/main/file_extents.h"

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/record.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

namespace weir::main_program {

// The memory and the file that several spools share.
struct SpoolSpace {
  std::size_t memory_bytes = 0;
  std::shared_ptr<File> file;  // null until the memory is full
  FileExtents extents;
};

// Records at consecutive offsets from 0, for the time of one run.
//
// Bounds:    a chunk of 64 KiB, and cli::sort_buffer_bytes() for all spools of a space. Further chunks
//            go to an unlinked file under TMPDIR, where they replace those that were dropped.
// Errors:    those of that file.
// Threading: the spools of a space are used by one thread at a time.
class Spool {
 public:
  explicit Spool(std::shared_ptr<SpoolSpace> space = std::make_shared<SpoolSpace>())
      : space_(std::move(space)) {}

  Offset start() const { return Offset(chunks_.empty() ? sealed_end_ : chunks_.front().first); }
  Offset end() const { return Offset(end_); }
  // Whether no record has a smaller timestamp than the one before it.
  bool has_ordered_timestamps() const { return has_ordered_timestamps_; }

  Status append(const RecordRef& record, internal::ExactTime event_time = {});
  // Takes offsets without records. Requires: there are no others.
  void skip(std::size_t count) { sealed_end_ = end_ += static_cast<std::int64_t>(count); }
  // Fills `block` with the records of one chunk, and `event_times` with theirs unless it is null.
  // Returns their size in bytes. Requires: start() <= from < end().
  Result<std::size_t> read(Offset from, RecordBlock& block,
                           std::vector<internal::ExactTime>* event_times = nullptr);
  // Frees the chunks that end before `offset`.
  void drop_before(Offset offset);

 private:
  // A record has the distances of its times from those of the record before it.
  struct Times {
    Timestamp timestamp = 0;
    Timestamp event_time = 0;
  };
  struct Chunk {
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::size_t size = 0;
    Times before = {};
    std::shared_ptr<const char[]> bytes = {};  // null if they are in the file
    std::uint64_t position = 0;
  };

  Status seal();
  Result<std::shared_ptr<const char[]>> load(const Chunk& chunk) const;

  std::shared_ptr<SpoolSpace> space_;
  std::deque<Chunk> chunks_;
  std::string tail_;  // the records from sealed_end_ on, in its first tail_bytes_
  std::size_t tail_bytes_ = 0;
  std::int64_t sealed_end_ = 0;
  std::int64_t end_ = 0;
  Times sealed_times_;  // of the record before sealed_end_
  Times times_;         // of the last record
  bool has_ordered_timestamps_ = true;
};

}  // namespace weir::main_program
