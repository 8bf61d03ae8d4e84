#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/input/text/input_file.h"

#include <weir/log/producer.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <memory>
#include <string>

namespace weir::word_count {

// Sends a text to a topic, a record a line. A byte-order mark at the very start is left out. A line
// that is longer than a record may be is cut between words, so that no count changes. A file is
// checked before anything of it is sent; of stdin an error says how much was sent before it. Where
// stop() cuts a line, its beginning is not sent.
//
// Threading: run() on one thread; stop() from any.
// Bounds:    keeps at most about kLineBytesMax of the text in memory.
class TextFeeder : public cli::Feeder {
 public:
  static constexpr std::size_t kLineBytesMax = 512U << 10U;
  static constexpr std::size_t kWordBytesMax = 256U << 10U;

  // `path`: a file, or "-" for stdin. `encoding`: see cli::TextDecoder.
  // Errors: kNotFound, kInvalidArgument, kIo.
  static Result<std::unique_ptr<cli::Feeder>> open(const std::string& path,
                                                   const std::string& encoding);
  TextFeeder(std::unique_ptr<cli::InputFile> file, std::string encoding)
      : file_(std::move(file)), encoding_(std::move(encoding)) {}

  // Errors: kRecordTooLarge (a word of more than kWordBytesMax), kIo, the log's.
  Status run(log::Producer& producer, const std::string& topic) override;
  void stop() override { file_->stop(); }

 private:
  Status read_all();
  Status take(std::string_view chunk);
  Status send_long_part();
  Status send(std::string_view line);
  Status check_words(std::string_view line) const;

  const std::unique_ptr<cli::InputFile> file_;
  const std::string encoding_;
  log::Producer* producer_ = nullptr;  // null: the text is only checked
  std::string topic_;
  std::string line_;         // begun, not sent
  std::uint64_t lines_ = 0;  // whole ones
  std::uint64_t bytes_ = 0;  // of the text, behind which line_ begins
  bool at_start_ = true;
};

}  // namespace weir::word_count
