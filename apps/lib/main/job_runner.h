#pragma once

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/stream_program.h"
#include "apps/lib/main/steps.h"

#include <weir/main/jobs.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <stop_token>
#include <thread>

namespace weir::main_program {

// Runs the imports and exports of a program. The first failure stops all of them.
class JobRunner final : public cli::ProgramJobs {
 public:
  struct Options {
    bool follows = true;
    bool resyncs = false;
    std::optional<std::int32_t> partitions = {};
  };

  JobRunner(std::vector<Job> jobs, const Topology& topology, const Options& options);

  Status start_inputs(Backend& log, const std::vector<std::string>& inputs) override;
  std::jthread start_outputs(Backend& log, App& app) override;
  void collect_metrics(std::vector<MetricSample>& samples) override;
  Status failure() override;
  void stop() override;
  Status finish(Backend& log, bool has_ended) override;

 private:
  void launch(std::function<Status()> work);
  void launch_exports(Backend& log);
  Status export_in_turn(Backend& log, const Job& job);
  bool have_imports_started();

  std::vector<Job> jobs_;
  const bool follows_;
  Steps steps_;
  std::stop_source stop_;
  cli::Bell bell_;
  Mutex mutex_;
  std::map<std::string, ImportProgress> imports_ WEIR_GUARDED_BY(mutex_);
  Status failure_ WEIR_GUARDED_BY(mutex_);
  std::vector<std::jthread> threads_;
};

}  // namespace weir::main_program
