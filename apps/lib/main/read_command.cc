#include "apps/lib/main/read_command.h"

#include "apps/lib/main/program_end.h"
#include "apps/lib/main/result_printer.h"
#include "apps/lib/main/run_console.h"
#include "apps/lib/main/run_files.h"

#include <fmt/format.h>
#include <oneapi/tbb/global_control.h>

#include <optional>
#include <utility>

namespace weir::main_program {

Result<int> run_read_command(const std::string& program, const Topology& topology,
                             AppOptions defaults, const cli::StreamOptions& options,
                             const FileOptions& files, const Selection& selection) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(std::move(defaults), options));
  WEIR_TRY_ASSIGN(const std::vector<InputSource> sources, input_sources(files, topics));
  WEIR_TRY_ASSIGN(const auto web, RunConsole::prepare(program, topology, options));
  cli::Notices notices = notices_of(program, topics, options.common);
  std::vector<std::string> given = files.empty_topics;
  for (const InputSource& source : sources) {
    given.push_back(source.file.topic);
  }
  if (const std::optional<std::string> topic = find_input_without_file(topics, given)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the program also reads topic {0}, which has no file; add --read "
                             "{0}=FILE, or --empty-topic {0} to run without its records",
                             *topic));
  }
  // With --threads, as many threads decode the files.
  std::optional<oneapi::tbb::global_control> decoders;
  if (settings.num_stream_threads > 1) {
    decoders.emplace(oneapi::tbb::global_control::max_allowed_parallelism,
                     static_cast<std::size_t>(settings.num_stream_threads));
  }
  WEIR_TRY_ASSIGN(std::unique_ptr<Scratch> scratch,
                  Scratch::create({program, !topics.outputs.empty()}));
  std::optional<FileProgress> progress(std::in_place, program, options.common);
  WEIR_TRY_ASSIGN(OrderedRun run,
                  run_files_in(scratch->path(), topology, sources, settings, selection,
                               {notices, progress->is_shown() ? &*progress : nullptr}));
  progress.reset();
  scratch.reset();
  WEIR_TRY(web->copy(run));
  return web->serve(ResultPrinter(program, settings, options.common, files).print(run, topology));
}

}  // namespace weir::main_program
