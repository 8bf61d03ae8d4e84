#pragma once

#include "apps/lib/input/file_records.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/state/schemas/compiled_schema.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

namespace weir::main_program {

// A FileInput of run_main() or run_files().
struct InputSource {
  FileInput file;
  std::string key_member = {};  // what `file.key_of` reads, if that is known

  bool has_own_key() const { return file.key_of && key_member.empty(); }
};

// A line of a file on its way to becoming a record.
struct InputLine {
  std::uint64_t line = 0;
  NullableBytes key;
  ByteView value;
  const void* object = nullptr;  // the decoded value, if the timestamp function has yet to get it
  internal::ExactTime time{0};
  std::uint32_t partition = 0;
  Status problem;     // why it is no record
  Status time_error;  // of the serde or the timestamp function
};

// Divides the packed rows of an input by the key that they will get.
struct Partitioning {
  internal::KeyWriter key_of;
  std::int32_t partitions = 0;  // 0: any number
};

// Gives the lines of one source their keys, times and packed rows. A function of the program may
// carry state from line to line, such as a year, so only finish() calls one. The program's serdes run
// on up to `threads` threads at once.
//
// Threading: the decoders only read it. Ownership: the references outlive it, and it the decoders.
class RowDecoder {
 public:
  struct Options {
    const InputSource& source;
    const internal::UserTopic& topic;
    const SerdeEnvironment& serdes;
    const Partitioning& partitioning;
    std::size_t threads = 1;
  };
  using Take = std::function<Status(std::span<InputLine>)>;

  explicit RowDecoder(const Options& options);

  // What the reader of the file has to supply.
  cli::RecordType record_type() const;
  // `take` gets the lines in order, and calls finish() for each that has no problem.
  cli::Decoding decoding(Take take) const;
  // The line's key is valid until the next call.
  void finish(InputLine& line, Offset offset, Timestamp timestamp);

 private:
  class Batch;
  bool read_key(InputLine& line, std::string& key) const;

  const Options options_;
  const internal::ProbedPartition partition_;
  const std::optional<internal::CompiledSchema> schema_;  // by which a line of JSON becomes a value
  const SerdeEnvironment* const serdes_;  // for the probe; null if the rows get schema ids later
  const bool is_described_;
  const bool reads_rows_;     // Weir alone reads the type
  const bool keeps_objects_;  // for the program's timestamp function
  const bool has_own_key_;
  const internal::RecordProbe probe_;  // empty if any bytes are a value
  const bool probes_in_turn_;
  const internal::TimestampExtractor time_;
  std::string key_;
};

}  // namespace weir::main_program
