#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/main/sorted_input.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::main_program {

// The options of --read, --load and --follow.
struct FileOptions {
  std::vector<std::string> read;
  std::vector<std::string> load;
  std::vector<std::string> follow;  // at most one
  std::vector<std::string> keys;
  std::vector<std::string> columns;
  std::vector<std::string> records;
  std::vector<std::string> allowed_losses;
  std::vector<std::string> empty_topics;
  FileFormat format;
  exporting::CsvText csv_text = exporting::CsvText::kGuarded;
  double speed = 0;  // of --load, relative to the event times; 0: at once
  bool keeps_order = false;
  std::string table_format;  // "csv", "parquet" or empty
  bool prints_readably = false;
};

// Call it between cli::add_application_options() and add_replay_options(). `options` outlives `app`.
void add_file_options(CLI::App& app, FileOptions& options);

// Whether the parsed command line has --data or --bootstrap-server.
bool names_log(const CLI::App& app);

// The files of --read, --load or --follow. Errors: kInvalidArgument.
Result<std::vector<InputSource>> input_sources(const FileOptions& options,
                                               const internal::UserTopics& topics);

// An input topic that the program does not write itself, and that is not among `given`.
std::optional<std::string> find_input_without_file(const internal::UserTopics& topics,
                                                   const std::vector<std::string>& given);

// Returns `defaults` with the application's settings from the command line.
// Errors: as AppOptions::parse().
Result<AppOptions> given_settings(AppOptions defaults, const cli::StreamOptions& options);

// Warnings of this program on stderr.
cli::Notices notices_of(const std::string& program, const internal::UserTopics& topics,
                        const cli::CommonOptions& common);

}  // namespace weir::main_program
