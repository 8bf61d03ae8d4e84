#pragma once

#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/main/file_progress.h"
#include "apps/lib/main/row_decoder.h"
#include "apps/lib/main/sorting_spool.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::main_program {

// Reads files into records of a topology's input topics, checks them with the topology's serdes and
// timestamp functions, and sorts them stably by event time. Records of topics without payload time
// come first, in the order of their files.
//
// Bounds:    those of SortingSpool, and an entry for each run of records on consecutive
//            lines, up to kOriginsMax.
// Threading: confined to its owner, which keeps the references alive. See RowDecoder for the
//            program's functions.
class SortedInput {
 public:
  struct Record {
    const std::string& topic;
    NullableBytes key;
    ByteView value;
    Timestamp timestamp = kNoTimestamp;
    internal::ExactTime event_time = {};  // by which it was sorted, if it has one
    PartitionId partition{0};             // see divide()
    std::uint64_t line = 0;               // only from follow()
  };

  // A record's timestamp is `first_timestamp` plus `step_ms` times its number in the files.
  struct Timestamps {
    Timestamp first_timestamp = 0;
    std::int64_t step_ms = 0;
  };

  SortedInput(internal::UserTopics topics, const AppOptions& options, Timestamps timestamps,
              cli::Notices& notices, Partitioning partitioning = {});

  // Before read(): each partition of this topic is sorted by itself. The key of a record decides its
  // partition, or else the Partitioning. All other topics are sorted together.
  void divide(const std::string& topic, std::int32_t partitions);
  // Before read(): a line whose key and value have more bytes is invalid.
  void limit_records(std::size_t bytes_max) { record_bytes_max_ = bytes_max; }
  // Errors: kInvalidArgument (a topic or an option), kInvalidRecord with the file and the line,
  // unless the error policies skip such records, kNotFound, kIo.
  Status read(const std::vector<InputSource>& sources, FileProgress* progress = nullptr);
  // Instead of read(): reads one source, and does not judge its records as a whole.
  // Requires: check_source() accepts it.
  Status read_source(const InputSource& source, FileProgress* progress);
  using Visitor = std::function<Status(const Record&)>;
  // Instead of read(): visits each record of an open file as soon as its line is complete. Lines
  // for which `wants` returns false are ignored. Errors: as read(), and those of the functions.
  Status follow(const InputSource& source, cli::InputFile& file,
                const std::function<Result<bool>(std::uint64_t line)>& wants, const Visitor& visit);
  // Errors: kInvalidArgument if read() or follow() would refuse it without opening a file.
  Status check_source(const InputSource& source) const;
  // Visits the records and forgets them. Errors: those of `visit`, kIo.
  Status drain(const Visitor& visit);
  // Before drain(): takes the partitions of a divided topic, if all were in order already. Otherwise,
  // it returns none.
  std::vector<Spool> take_unchanged(const std::string& topic);

  struct Totals {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;
    std::uint64_t readable = 0;    // of the lines
    std::uint64_t irrelevant = 0;  // of the lines: the parser returned kSkip
    bool has_keys = false;
    std::size_t largest_bytes = 0;  // of a key and its value
    std::string largest_origin = {};
    Timestamp earliest = INT64_MAX;  // of a topic with payload time
    Timestamp latest = kNoTimestamp;
  };
  const std::map<std::string, Totals>& totals() const { return totals_; }  // by topic
  // The lines that became no record under deserialization.exception.handler=continue.
  std::uint64_t skipped() const { return skipped_; }
  // "FILE:LINE" of a record; empty if it is not known.
  std::string origin_of(std::int64_t number) const;

 private:
  static constexpr std::size_t kOriginsMax = 1U << 16U;
  struct Origin {
    std::size_t file = SIZE_MAX;
    std::uint64_t line = 0;
  };

  struct Target {
    const std::string& topic;
    Totals& totals;
    std::span<SortingSpool> partitions;
    bool has_payload_time = false;
    bool keeps_order = false;
  };

  Status check(const Target& target, RowDecoder& decoder, InputLine& line, Timestamp timestamp);
  Status add(const Target& target, RowDecoder& decoder, InputLine& line);
  Status skip(const Error& problem, std::uint64_t line);
  Status follow_time(const Target& target, const InputLine& line);
  void note_origin(std::uint64_t line);
  Status check_readable(const std::string& topic) const;
  Status check_times(const std::string& topic, const FileFormat& format) const;

  internal::UserTopics topics_;
  const ErrorPolicies policies_;
  const SerdeEnvironment serdes_;
  const Timestamps timestamps_;
  const std::size_t threads_;
  Timestamp now_ = system_clock().now();  // read again when a row seems to be in the future
  const std::int64_t ahead_max_ms_;
  std::size_t record_bytes_max_ = SIZE_MAX;
  cli::Notices& notices_;
  const Partitioning partitioning_;
  const std::shared_ptr<SpoolSpace> space_ = std::make_shared<SpoolSpace>();
  std::map<std::string, std::vector<SortingSpool>> divided_;  // by topic and partition
  SortingSpool undivided_{space_};
  std::map<Offset, const std::string*> topics_at_;  // by the offset of the first record in it
  std::map<std::string, Totals> totals_;
  std::map<std::string, cli::InputPaths> paths_;  // by topic
  std::vector<std::string> files_;
  std::map<std::int64_t, Origin> origins_;  // by the number of the first record
  std::int64_t count_ = 0;
  std::uint64_t skipped_ = 0;
  internal::ExactTime previous_time_;  // in this file
};

}  // namespace weir::main_program
