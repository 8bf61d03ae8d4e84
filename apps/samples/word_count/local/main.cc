// The program of scripts/demo: word_count's pipeline on the embedded log. It links neither the
// server nor the optional components, which keeps the first build short.
#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/output.h"
#include "apps/lib/cli/program.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/samples/word_count/pipeline.h"
#include "apps/samples/word_count/text_feeder.h"
#include "apps/samples/word_count/word_table.h"

#include <weir/log/embedded_log.h>
#include <weir/operators/app.h>
#include <weir/runtime/logger.h>

namespace weir::word_count {
namespace {

constexpr const char* kProgram = "word_count_local";
// word_count --fold-case has the same defaults, so it can continue on the directory.
constexpr const char* kApplicationId = "word-count-folded";
constexpr const char* kInput = "lines";
constexpr const char* kOutput = "word-counts-folded";
constexpr std::size_t kRowsShown = 20;

Status send_text(log::EmbeddedLog& directory, cli::Feeder& text) {
  WEIR_TRY(directory.admin().create_topic({kInput, 1, cli::history_config()}));
  WEIR_TRY(directory.admin().create_topic({kOutput, 1, {{"cleanup.policy", "compact"}}}));
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(directory, {}));
  return text.run(*producer, kInput);
}

Status wait_until_drained(App& app) {
  WEIR_TRY_ASSIGN(const auto drain, app.watch_drain());
  for (cli::Bell pause;; pause.wait(std::chrono::milliseconds(10))) {
    WEIR_TRY(app.error());
    WEIR_TRY_ASSIGN(const bool is_drained, drain->done());
    if (is_drained) {
      return {};
    }
  }
}

Status count_input(log::EmbeddedLog& directory) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(count_words(kInput, kOutput, Folding::kUnicode),
          {.application_id = kApplicationId, .state_dir = directory.state_directory()}, directory,
          {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY(wait_until_drained(app));
  return app.stop(std::chrono::seconds(60));
}

Status print_counts(log::EmbeddedLog& directory) {
  WordTable table;
  table.select(kRowsShown, cli::Format::kText);
  cli::ResultView view(directory,
                       {directory.state_directory(), kApplicationId, store_name(Folding::kUnicode)},
                       kOutput, table, {});
  WEIR_TRY(view.load());
  cli::Output().write(table.top_text());
  return {};
}

Status count_file(const std::string& data, const std::string& file) {
  WEIR_TRY_ASSIGN(const auto text, TextFeeder::open(file, ""));
  WEIR_TRY_ASSIGN(const auto directory, log::EmbeddedLog::open(data));
  WEIR_TRY(send_text(*directory, *text));
  WEIR_TRY(count_input(*directory));
  WEIR_TRY(print_counts(*directory));
  return directory->close();
}

int run(int argc, char** argv) {
  if (argc != 3) {
    cli::say("usage: {} NEW_DATA_DIRECTORY FILE\n", kProgram);
    return cli::kUsage;
  }
  set_log_level(LogLevel::kWarn);
  const Status counted = count_file(argv[1], argv[2]);
  return counted.ok() ? cli::kOk : cli::report(kProgram, counted.error());
}

}  // namespace
}  // namespace weir::word_count

int main(int argc, char** argv) {
  return weir::cli::run_program(weir::word_count::kProgram, argc, argv, weir::word_count::run);
}
