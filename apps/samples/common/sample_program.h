#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/samples/common/result_view.h"

#include <memory>
#include <string>

// What samples such as word_count and averages share: an input is fed to a topic, an application
// works on it, and its store is shown as a table.

namespace weir::cli {

// Adds all of StreamOptions, whose present values are the defaults. `rows`: what --top counts.
void add_stream_options(CLI::App& app, StreamOptions& options, const std::string& rows);

struct SampleResults {
  std::string store = {};                   // the store that the table shows
  std::unique_ptr<ResultTable> table = {};  // null: results go only to the output topic
  ResultView::WindowEnd window_end = {};
  // The default keeps the last value of each key, however old it is.
  TopicConfig output_config = {{"cleanup.policy", "compact"}};
};

// As run_stream_program(), and prints the table at the end. On a terminal, the table is also drawn
// while the program works.
int run_sample(StreamProgram program, SampleResults results, StreamOptions options);

}  // namespace weir::cli
