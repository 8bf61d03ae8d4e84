#pragma once

#include "apps/lib/cli/follow_position.h"
#include "apps/lib/cli/output.h"
#include "apps/lib/cli/stream_program.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/text/input_file.h"
#include "apps/samples/averages/quote_reader.h"
#include "apps/samples/averages/symbol_spellings.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace weir::averages {

// What happens to invalid rows. They are always counted.
enum class BadLines {
  kReport,  // each is reported, and the exit code is 1
  kSkip,    // only their number is reported
  kStop,    // the first one ends the program
};

// Sends the rows of a price file to a topic: the symbol as key, the price as value and the date as
// timestamp. A regular file that is not followed is checked before any of it is sent.
//
// Threading: run() on one thread; stop() from any.
// Bounds:    reports as many invalid rows as cli::Notices allows, and only counts the rest.
class QuoteFeeder : public cli::Feeder {
 public:
  struct Options {
    std::string path;  // or "-"
    BadLines bad_lines = BadLines::kReport;
    bool follow = false;  // resume at the saved position and wait for more rows
    bool quiet = false;
    CsvOptions csv;
  };
  // `log` outlives the feeder. Errors: kNotFound, kInvalidArgument, kIo.
  static Result<std::unique_ptr<cli::Feeder>> open(Backend& log, const Options& options);
  QuoteFeeder(Backend& log, Options options, std::unique_ptr<cli::InputFile> file);

  // Errors: kInvalidArgument (the format), kInvalidRecord (BadLines::kStop), kIo, the log's.
  Status run(log::Producer& producer, const std::string& topic) override;
  void stop() override { file_->stop(); }
  bool refused() const override { return bad_ > 0 && options_.bad_lines == BadLines::kReport; }

 private:
  bool is_named_file() const { return options_.path != "-" && file_->can_rewind(); }
  QuoteReader create_reader();
  Status read_limits();
  Status send_once(log::Producer& producer);
  Result<cli::FileMark> read_all();
  Status follow(log::Producer& producer);
  Result<bool> follow_until_replaced(cli::FollowedFile& file);
  Status check_stalled(const QuoteReader& reader);
  Status report_unrecognized(const QuoteReader& reader);
  Status report_unsent(const QuoteReader& reader);
  Status take(const Quote& quote);
  std::string check_time(const Quote& quote) const;
  Status send(const Quote& quote);
  Status refuse(const Quote& quote, const std::string& why);
  void notice(const std::string& text) const;
  void warn(const std::string& text) const;

  Backend& log_;
  const Options options_;
  const std::unique_ptr<cli::InputFile> file_;
  log::Producer* producer_ = nullptr;            // null: the quotes are only checked
  std::optional<cli::FollowPosition> position_;  // while a file is followed
  std::string topic_;
  cli::Notices notices_{[](const std::string& text) { cli::say("averages: {}\n", text); }};
  SymbolSpellings spellings_;
  std::string columns_;  // the header line that read_all() found
  // The topic's message.timestamp.{before,after}.max.ms, checked here to name the line.
  std::int64_t before_max_ms_ = INT64_MAX;
  std::int64_t after_max_ms_ = INT64_MAX;
  std::uint64_t sent_ = 0;
  std::uint64_t line_ = 0;  // of the last row that was handled
  bool reported_date_format_ = false;
  std::uint64_t bad_ = 0;
  // Lines that were reported before the layout was known: as invalid, and the last of any kind.
  std::set<std::uint64_t> refused_early_;
  std::uint64_t unrecognized_line_ = 0;
  std::uint64_t blocked_line_ = 0;  // the last one reported
};

}  // namespace weir::averages
