#pragma once

#include "apps/lib/cli/saved_value.h"
#include "apps/lib/input/followed_file.h"

#include <weir/log/producer.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace weir::cli {

// Remembers which lines of a file are in a topic, exactly, across crashes.
//
// A checkpoint in a compacted topic holds the last line handled and the topic's end offsets at that
// moment. Each record carries its line number in a header, so the records after those offsets show
// which later lines arrived before a crash. Unlike a transaction, this leaves no aborted duplicates
// for read_uncommitted consumers.
//
// Threading: confined to its owner. Ownership: the log and the producer outlive it.
// Bounds:    keeps the numbers of the lines that were sent between two checkpoints.
class FollowPosition {
 public:
  static constexpr std::string_view kHeader = "weir.source";

  struct Options {
    std::string positions;  // the topic of the checkpoints
    std::string topic;
    std::string path;
    std::string records;      // what messages call them
    std::string fresh_start;  // the options that make the program start over
  };

  // Returns the position at the start of the file.
  static Result<FollowPosition> open(Backend& log, log::Producer& producer, Options options);
  // Moves to the saved position, if there is one. Errors: kCorrupt, the log's.
  Status restore();
  // Flushes the producer and writes a checkpoint. Lines may only be sent from the part of the file
  // that a saved mark covers.
  Status save(const FileMark& mark);
  // Moves to the start of a new file.
  void reset();

  const FileMark& mark() const { return mark_; }
  // The CSV header line that save() keeps for a later file without one. It survives reset().
  const std::string& columns() const { return columns_; }
  void set_columns(const std::string& columns) { columns_ = columns; }
  bool is_handled(std::uint64_t line) const { return line <= line_ || ahead_.contains(line); }
  void advance(std::uint64_t line);
  // The value of kHeader for the record of a line.
  std::string header(std::uint64_t line) const { return tag_ + std::to_string(line); }

 private:
  FollowPosition(Backend& log, log::Producer& producer, Options options, TopicDescription topic,
                 SavedValue saved, std::string tag);
  Status find_sent_lines(PartitionId partition, Offset from);

  Backend& log_;
  log::Producer& producer_;
  Options options_;
  TopicDescription topic_;
  SavedValue saved_;
  std::string tag_;
  FileMark mark_;
  std::string columns_;
  std::uint64_t line_ = 0;
  std::set<std::uint64_t> ahead_;  // lines after line_ that are in the topic
  std::vector<std::int64_t> offsets_;
};

}  // namespace weir::cli
