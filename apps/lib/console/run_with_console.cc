#include <weir/console/console.h>
#include <weir/operators/session.h>

#include <iostream>
#include <utility>

namespace weir {
namespace {

Result<std::shared_ptr<void>> start_and_announce(Backend& backend, const ConsoleOptions& options,
                                                 const ConsoleScope& scope) {
  WEIR_TRY_ASSIGN(std::shared_ptr<Console> started, Console::start(backend, options, scope));
  // Not through the logger, whose lines are often collected where others can read them.
  std::cerr << "console on " + started->url() + "\n";
  return std::shared_ptr<void>(std::move(started));
}

}  // namespace

Status run_with_console(Topology topology, AppOptions options, Backend& backend,
                        const ConsoleOptions& console) {
  return run_until_signal(std::move(topology), std::move(options), backend, [&](App& app) {
    return start_and_announce(backend, console, {.apps = {&app}});
  });
}

Status run_with_console(SessionProcessor& processor, Backend& backend,
                        const ConsoleOptions& console) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<void> running,
                  start_and_announce(backend, console, {.processors = {&processor}}));
  return run_until_signal(processor);
}

}  // namespace weir
