// Counts words: a text goes to a topic, is split and counted in a store, and the counts go to a
// topic.
#include "apps/lib/cli/program.h"
#include "apps/samples/common/sample_program.h"
#include "apps/samples/word_count/pipeline.h"
#include "apps/samples/word_count/text_feeder.h"
#include "apps/samples/word_count/word_table.h"

#include <weir/runtime/internal/cgroup_limits.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cmath>
#include <thread>

namespace weir::word_count {
namespace {

constexpr const char* kProgram = "word_count";

// Each partition has a task that splits and one that counts. Further threads would only shrink the
// share of the cache that each gets. A run that stays, or that is on a cluster, may share its
// tasks with other instances.
std::int64_t default_threads(const cli::StreamOptions& options) {
  if (!options.until_end || options.common.is_cluster() || options.common.node.is_set()) {
    return 1;
  }
  const auto cores = static_cast<std::int64_t>(std::ceil(
      internal::processors_within_quota(posix_file_system(), std::thread::hardware_concurrency())));
  return std::max<std::int64_t>(1,
                                std::min(cores, std::int64_t{2} * options.partitions.value_or(1)));
}

int run(int argc, char** argv) {
  cli::StreamOptions options;
  options.application_id = "word-count";
  options.input = "lines";
  options.output = "word-counts";
  std::string text;
  std::string encoding;
  CLI::App app("Counts the words in a text file or a topic", kProgram);
  cli::add_stream_options(app, options, "words");
  app.get_option("--threads")->default_str("1; more with --until-end");
  app.set_version_flag("--version", "word_count " WEIR_VERSION);
  app.add_option("file,--text", text, "File to send to the input topic, or - for stdin")
      ->type_name("FILE|-")
      ->excludes("--from-dir");
  app.add_option("--encoding", encoding,
                 "Character encoding, such as windows-1252 (default: UTF-8 or UTF-16)")
      ->type_name("NAME")
      ->needs("--text");
  bool folds_case = false;
  app.add_flag("--fold-case", folds_case,
               "Convert the letters of every script to lower case, not only ASCII; the default "
               "application id and output topic then end in -folded");
  app.footer(
      "Examples:\n  word_count /usr/share/common-licenses/GPL-3 --until-end --top 10\n"
      "  tail -f access.log | word_count -");
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  const Folding folding = folds_case ? Folding::kUnicode : Folding::kAscii;
  if (folds_case) {
    options.application_id += app.count("--application-id") == 0 ? "-folded" : "";
    options.output += app.count("--output") == 0 ? "-folded" : "";
  }
  const auto topology = [&](Admin&, const ApplicationFolder&) -> Result<Topology> {
    return count_words(options.input, options.output, folding);
  };
  cli::StreamProgram program{.name = kProgram, .topology = topology};
  if (app.count("--threads") == 0) {
    options.threads = program.defaults.num_stream_threads = default_threads(options);
  }
  if (!text.empty()) {
    program.open_feeder = [&](Backend&) { return TextFeeder::open(text, encoding); };
  }
  return cli::run_sample(std::move(program),
                         {.store = store_name(folding), .table = std::make_unique<WordTable>()},
                         options);
}

}  // namespace
}  // namespace weir::word_count

int main(int argc, char** argv) {
  return weir::cli::run_program("word_count", argc, argv, weir::word_count::run);
}
