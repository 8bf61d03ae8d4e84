#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/line_reader.h"
#include "apps/lib/input/text/input_file.h"
#include "apps/samples/orders/pipeline.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace weir::orders {

struct KeyAndTime {
  std::string key;
  Timestamp time = 0;
};

// Sends JSON Lines files to their topics with the right keys. Lines are unchanged, except that times
// in Unix seconds become milliseconds. Invalid lines are reported and skipped.
//
// Customers and regular files are sent before the application starts, so that it can merge them by
// time. Other pipes are read concurrently while it runs.
class EventFeeder final : public cli::Feeder {
 public:
  // An empty path is skipped. Errors: kInvalidArgument (stdin twice), those of InputFile::open().
  static Result<std::unique_ptr<cli::Feeder>> open(const Inputs& paths, const Inputs& topics);

  Status preload(log::Producer& producer) override;
  Status run(log::Producer& producer, const std::string& topic) override;
  void stop() override;
  bool refused() const override;

 private:
  using KeyOf = Result<KeyAndTime> (*)(ByteView line);
  struct Source {
    std::unique_ptr<cli::InputFile> file;
    std::string topic;
    KeyOf key_of = nullptr;
    bool is_preloaded = false;
    std::uint64_t invalid_lines = 0;
    bool has_seconds = false;
    cli::JsonLines json_lines = {};
  };

  Status add(const std::string& path, const std::string& topic, KeyOf key_of, bool is_table);
  static Status send_all(Source& source, log::Producer& producer);
  static Status send(Source& source, const cli::LineReader::Line& line, log::Producer& producer);

  std::vector<Source> sources_;
};

}  // namespace weir::orders
