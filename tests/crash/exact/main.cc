// crash_exact DIRECTORY WORKLOAD GUARANTEE: runs a workload to the end of its input. Reports
// "commit" whenever the committed offsets have advanced, and "drained" at the end.

#include "tests/crash/exact/workload.h"
#include "tests/crash/pipeline/kill_switch.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

namespace weir::crash {
namespace {

Status run_workload(const std::string& directory, const std::string& name,
                    const std::string& guarantee) {
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(directory));
  const auto executor = make_asio_executor(1);
  App app(make_workload(name, 1).topology, workload_options(log->state_directory(), guarantee),
          *log, {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY_ASSIGN(const auto watch, app.watch_drain());
  std::map<TopicPartition, Offset> committed;
  Mutex mutex;
  CondVar pause;
  const MutexLock lock(mutex);
  for (bool done = false; !done;) {
    pause.wait_for(mutex, std::chrono::milliseconds(2));
    if (const auto before = std::exchange(committed, app.committed_offsets());
        before != committed) {
      report("commit");
    }
    WEIR_TRY_ASSIGN(done, watch->done());
  }
  report("drained");
  WEIR_TRY(app.stop(std::chrono::minutes(5)));
  return log->close();
}

}  // namespace
}  // namespace weir::crash

int main(int argc, char** argv) {
  if (argc != 4) {
    fmt::print(stderr, "usage: crash_exact DIRECTORY WORKLOAD GUARANTEE\n");
    return 2;
  }
  const weir::Status done = weir::crash::run_workload(argv[1], argv[2], argv[3]);
  if (!done.ok()) {
    fmt::print(stderr, "crash_exact: {}\n", done.error().to_string());
  }
  return done.ok() ? 0 : 1;
}
